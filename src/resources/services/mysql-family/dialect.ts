/** What differs between MariaDB and MySQL in the code that the two types share. */
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';

export type Dialect = {
  readonly clientName: string;
  /** The options with which that client uses no TLS on a Unix socket, where a handshake only costs time. */
  readonly clientWithoutTls: readonly string[];
  /**
   * The options with which a start is refused if they name a local path, because the server would create an empty log
   * or tablespace there. `kept-files.ts` finds any other such option, but only once the server has opened its files.
   */
  readonly dataOptions: readonly string[];
  /** The options whose paths have no effect, because one of `enforced` replaces them. */
  readonly replacedOptions: readonly string[];
  /** The files and directories of the system's own tables, apart from InnoDB's first data file. */
  readonly essentials: readonly string[];
  /** A query for the file name of each plugin that SQL has installed. */
  readonly pluginsQuery: string;
  /** Both give a line `USER@HOST` for each account that is not locked, and that admits a client without any proof. */
  readonly accountsWithoutPassword: {
    readonly query: string;
    /** Changes nothing. Empty if only a running server can read these data. */
    readonly beforeStart: (site: Site, setup: Setup) => Promise<string>;
  };
  /** With these options, the server checks its settings and exits. `directory` stands in for that of the data. */
  checkOptions(directory: string): readonly string[];
  /** With `skip-grant-tables`, the server still opens its TCP port. */
  readonly listensWithoutGrants: boolean;
  /** If it cannot use its TLS key, the server starts without TLS. */
  readonly startsWithoutKey: boolean;
  /** The options that Holdfast overrides for this server alone, with their values. */
  readonly enforced: Readonly<Record<string, string>>;
  /** Whether this version's `bind-address` takes a list. */
  takesAddressList(version: string): boolean;
};
