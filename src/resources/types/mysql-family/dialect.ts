/** What differs between MariaDB and MySQL in the code that the two types share. */
export type Dialect = {
  readonly clientName: string;
  /** The options that name a file or directory with data, unless the command line overrides them. */
  readonly pathOptions: readonly string[];
  /** The files and directories of the system's own tables, apart from InnoDB's first data file. */
  readonly essentials: readonly string[];
  /** A query for the file name of each plugin that SQL has installed. */
  readonly pluginsQuery: string;
  /** The options that Holdfast overrides for this server alone, with their values. */
  readonly enforced: Readonly<Record<string, string>>;
  /** Whether this version's `bind-address` takes a list. */
  takesAddressList(version: string): boolean;
};
