/**
 * What the contract suite must know about a type of service.
 *
 * A script is text for `sh -e`, and runs as root. It gets `$ip`, the mount point `$disk`, the service's directory
 * `$data`, its `$port`, the directory of its sockets `$run`, and `$home`, a directory on the local disk.
 */
import type { Service } from '../../../../src/resources/services/port.ts';
import type { Build } from '../../sandbox/builds.ts';
import type { Needs } from '../../sandbox/packages.ts';

export type ServiceFixture = {
  readonly service: Service;
  /** Default: the name of the fixture. */
  readonly type?: string;
  readonly needs: Needs;
  readonly build?: Build;
  /** More parameters of the resource. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The size of its disk, for truncate(1). */
  readonly diskSize?: string;
  /** A directory that the program dictates. The disk is mounted on its parent. */
  readonly fixedDirectory?: string;
  /** Lets the client in, while the service runs on new data. */
  readonly admit: string;
  /** Stores `$word` through a real client. Status 0 is the acknowledgement. */
  readonly write: string;
  /** Prints all stored words. */
  readonly read: string;
  /** The usual hardening, applied while the service runs. The client must still get in after a restart. */
  readonly harden: string;
  /** Sets a limit of about ten clients for the next start. Without it, the test limits the file descriptors. */
  readonly limitClients?: string;
  /** Paths without which the program would serve empty data, or none. */
  readonly essentials: readonly string[];
  /** Gives the running service a place for data below `$home`. */
  readonly localPlace: string;
  /** Parties outside the group for which the program itself would wait at its stop. */
  readonly outsiders: Readonly<Record<string, Outsider>>;
  /** Creates the local file `$file`, and makes the next start use it. Missing: the type tracks no needs. */
  readonly needFile?: string;
  /** Adds a setting that Holdfast overrides. Missing: it overrides none. */
  readonly override?: string;
  /** Required for a type that has `Service.localAccess`. These scripts also get the directory `$sockets`. */
  readonly localClients?: {
    /** Makes the next start put a socket into that directory. */
    readonly settings: string;
    /** The name of that socket. */
    readonly socket: string;
    /** Prints all stored words through it. */
    readonly read: string;
  };
  /** Required for a type that has `Service.saving`. Each script acts on the running server. */
  readonly saving?: {
    readonly turnOff: string;
    /** Ends when a start would load all writes again. */
    readonly turnOn: string;
    /** Writes all data to a file that a start would ignore. */
    readonly dump: string;
    /** Ends the server with its own tool. */
    readonly shutDown: string;
  };
  readonly existing: {
    /**
     * Stores the word "old" with the distribution's own instance, and copies its data and settings to the disk.
     * It runs in namespaces of its own. There, `private DIRECTORY…` keeps its changes from the machine.
     */
    readonly make: string;
    /** If the type cannot serve that copy: its error, a part of its advice, and the script that follows the advice. */
    readonly refusal?: { readonly code: string; readonly advice: string; readonly convert: string };
  };
};

export type Outsider = {
  /** Runs before a restart of the service. */
  readonly settings?: string;
  /** Runs in the background. All its processes are stopped by a signal once `isReady` succeeds. */
  readonly begin: string;
  readonly isReady: string;
};

/** Writes a key and its certificate into `$file`. */
export const NEW_CERTIFICATE =
  'openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -keyout $file -out $file.crt; cat $file.crt >> $file';

/** Succeeds when the server has sent a client more than that client has read. */
export const HAS_BACKLOG = `ss -Htn src $ip:$port | awk '$3 > 10000' | grep .`;

export const CURL = "curl -sSf --noproxy '*'";
