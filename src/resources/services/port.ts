/**
 * Port: a server that Holdfast knows, such as PostgreSQL. It says how to set up, run and probe the program.
 * `service-agent.ts` supervises it like any application.
 */
import type { Parameter } from '../../cluster/definition.ts';
import type {
  CollationUse,
  DataRecord,
  ExpectedData,
  Need,
  Sorting,
} from '../../cluster/service-data.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { Login } from '../../linux/host/accounts.ts';
import type { UserAndGroup } from '../../linux/process/user.ts';
import type { Outcome } from '../agent.ts';
import type { StoppingServer } from '../programs/outside-waits.ts';
import type { ProbeOptions } from '../programs/readiness.ts';
import type { Leg, LegTools } from './legs.ts';
import type { RestartVerdict } from './restart-finding.ts';
import type { NamedPath } from './setting-paths.ts';
import type { Setup } from './setup.ts';
import type { Stream } from './stream-watch.ts';
import type { WarmCacheOptions, Warming } from './warm-cache.ts';

/** `program` tells forks apart, such as Redis and Valkey. `version` is empty if every version reads the same data. */
export type Release = { readonly program?: string; readonly version: string };

/** An installed server program. `path` is absolute, or a name in PATH. */
export type Server = Release & { readonly path: string };

/** The owner of a service's data. Its ids are empty if this node lacks it. */
export type Account = Login & UserAndGroup;

/** Where a service runs. No value needs quotes in a file of settings. */
export type Site = {
  readonly group: string;
  /** Its data and settings, on the shared disk. */
  readonly directory: string;
  /** The directory of the `replicated` resource around `directory`. Missing: the data are on a mount of the group. */
  readonly copied?: string;
  /** Its resource has `role: read-replica`. */
  readonly isReadReplica?: true;
  /** A directory of the owner for sockets and PID files. A reboot empties it. */
  readonly run: string;
  /** For large temporary files, on the local disk. A type that needs it creates it. */
  readonly cache: string;
  /** The floating addresses that it needs: with prefix length, without it, and as `host:port`. */
  readonly addresses: readonly string[];
  readonly ips: readonly string[];
  readonly endpoints: readonly string[];
  readonly port: number;
  /** The first of `servers` that fits the record of the data. */
  readonly server: Server;
  /** All that this node has. */
  readonly servers: readonly Server[];
  readonly account: Account;
};

/** A file or directory that holds data of a service. */
export type Place = {
  /** Absolute. It may lead through links. */
  readonly path: string;
  /** The setting that names it, for a message. Default: the path. */
  readonly origin?: string;
  /**
   * - `essential`: a start is refused if it is missing, or if it would not move with the group.
   * - `written`: a start is refused if it would not move with the group.
   * - `read`: no write can get lost there, so the monitor only warns if it would not move.
   * - `keys`: the same, but also below /usr, because the server adds keys there.
   * - `of-node`: each node has its own, so a standby only needs one too.
   */
  readonly use: 'essential' | 'written' | 'read' | 'keys' | 'of-node';
};

/** Users and groups, each by its name or its number. */
export type FileOwners = { readonly users: readonly string[]; readonly groups: readonly string[] };

/** What a running server uses on its node. `unread` lists each `Need.of` that could not be asked this time. */
export type Usage = {
  readonly needs?: readonly Need[];
  /** From all settings that have an effect, and from links (`setting-paths.ts`). */
  readonly paths?: readonly NamedPath[];
  readonly collations?: readonly CollationInUse[];
  readonly unread?: readonly string[];
};

/** With the version that the server has stored for it, and the one that it finds now. Null: it has no version. */
export type CollationInUse = CollationUse & {
  readonly stored: string | null;
  readonly actual: string | null;
};

/** As in `DataOptions` of `data-directory.ts`. */
export type SortOptions = {
  readonly node: NodeId;
  readonly site: Site;
  readonly setup: Setup;
  readonly names: { readonly service: string };
  readonly expected: ExpectedData;
  readonly record: () => DataRecord | null;
  readonly commit: (record: DataRecord) => Promise<void>;
};

/** For a server that sorts its data with the collations of its node. Each failure is SERVICE_COLLATION_DIFFERS. */
export type SortGuard = {
  /** Needs no disk. Without `recorded`, it only reads the node's rules, so that no start has to wait for them. */
  judgeNode(site: Site, recorded: Sorting | undefined): Promise<Outcome>;
  /** Changes nothing, and throws if the node is known to differ. The last step before the launch is its result. */
  checkStart(options: SortOptions): Promise<(launchOptions: readonly string[]) => Promise<void>>;
  /** Each monitor calls it. It changes nothing: `save` brings the disk up to date, and is null if that is so. */
  follow(
    options: SortOptions,
    usage: Usage | null,
  ): Promise<{
    readonly recorded: Sorting;
    readonly finding: Outcome;
    readonly save: (() => Promise<void>) | null;
  }>;
};

/** Where a server's settings, or its defaults, tell it to listen. */
export type WantedPlaces = {
  /** Addresses, wildcards or host names. */
  readonly hosts: readonly string[];
  /** The settings name no host. */
  readonly isDefault?: boolean;
  /** Absolute paths of Unix sockets. */
  readonly sockets: readonly string[];
};

/** How clients on the owner reach a server (`local-clients.ts`). */
export type LocalAccess = {
  wanted(site: Site, setup: Setup): Promise<WantedPlaces>;
  /** The arguments that make the server listen on exactly these addresses. */
  listenOn(ips: readonly string[]): readonly string[];
  /** The directories in /run that this type's packages make only while their units run. Root creates no others. */
  readonly packageDirectories: readonly string[];
  /** The server's own socket. */
  socket(site: Site): string;
  /** For a server that starts as long as it gets any one of its addresses: whether it has got the first. */
  hasFirstAddress?(site: Site): Promise<boolean>;
};

/** A directory with content that has no record yet. */
export type Brought = {
  /** Whether the directory has an entry of this name. Clients may have made too many for a list of all. */
  has(name: string): Promise<boolean>;
  /** Whether the service may begin without data, if the directory holds only settings. */
  readonly mayBeEmpty: boolean;
};

export type Launch = {
  /** The last server had stopped saving. A repair or `holdfast data accept` has allowed this start. */
  readonly followsLoss: boolean;
};

/** What is left of the writes that a start would not load. */
export type Loss = {
  /** Names the file that has those writes, or says that none has them. */
  readonly cause: string;
  /** The shell command after which a start loads that file. Null: there is no such file. */
  readonly rescue: string | null;
};

/** A setting with which a start would discard acknowledged writes (`replacing.ts`). */
export type ReplacingSetting = {
  /** Names the setting and its effect. It quotes no value, which may be a secret. */
  readonly cause: string;
  /** The server removes it before it accepts a write, so it cannot be left over from an earlier start. */
  readonly isRemovedAfterUse?: true;
};

/** How a server admits clients without a login at an address that only Holdfast has given it (`opening.ts`). */
export type Opening = {
  /** Names the setting or the account, and the remedy. */
  readonly cause: string;
  /** For `openBySettings`: whether the running server is open in this way too. Default: no. */
  isInEffect?(): Promise<boolean>;
};

/** The setting for a server's port (`own-port.ts`). */
export type OwnPort = {
  readonly setting: string;
  /** The ports that it gives to the floating addresses. */
  values(): Promise<readonly number[]>;
  /** Holdfast cannot override it, so a start fails unless it has the resource's port. */
  readonly isObeyed?: true;
};

/** One reading of a server's settings, for the comparison with those of its start (`changed-settings.ts`). */
export type Settings = {
  /** In their order, also those of included files. A comment is no change. */
  lines(): Promise<readonly (readonly [name: string, value: string])[]>;
  /**
   * The complaints of the server's own check, each of which would make a start fail. They have no time, process id or
   * value that may be a secret. Missing: `inspect` or `checkRestart` runs that check already.
   */
  check?(changed: readonly string[]): Promise<readonly string[]>;
  /** The changed settings that the running server lacks. It may add others. Null: it does not tell. Default: all. */
  untaken?(changed: readonly string[], setup: Setup): Promise<readonly string[] | null>;
  readonly port?: OwnPort;
};

/**
 * What one reading of a service's settings has shown, and the steps that go on from it. Each start and each audit
 * makes a new one.
 */
export type Inspection = {
  /** Where the data are. */
  readonly places: readonly Place[];
  readonly settings: Settings;
  /**
   * Why no other machine can get into the running server, with the remedy. Null: one can, perhaps only with a password
   * or from certain addresses. It must leave no line in the server's log, and no failed login (`notices.ts`).
   */
  lockout?(setup: Setup): Promise<string | null>;
  /** Names a setting with which the server acknowledges writes that it has not synced (`sync-mount.ts`). */
  readonly unsyncedSetting?: UnsyncedSetting | null;
  /** More places that hold no data, if finding them would delay a start. Only the monitor asks. */
  readPlaces?(): Promise<readonly Place[]>;
  /** More files or directories whose change needs an audit at once (`audit-pace.ts`). */
  watched?(): Promise<readonly string[]>;
  /** Each start calls it, so it must be quick if there is no such setting. */
  replacing?(): Promise<ReplacingSetting | null>;
  /** For settings that the server reads only at its start. Each start may call it. */
  readonly openBySettings?: () => Promise<Opening | null>;
  /** For accounts and rules that a running server obeys too. Only the monitor and the start of new data call it. */
  readonly openByAccounts?: () => Promise<Opening | null>;
  /** The last step of a start, after all checks have passed. It also clears away what a crash has left. */
  prepareLaunch?(launch: Launch): Promise<void>;
  /**
   * The monitor calls it if the places are in order. It finds the faults that make the program itself refuse to start.
   * A fault with which it would start, but without some writes, belongs into `Service.saving`. Default: safe.
   */
  checkRestart?(): Promise<RestartVerdict>;
  /** For a server whose clients have files of their own. The monitor calls it with the places that are written. */
  fileOwners?(written: readonly Place[]): Promise<FileOwners>;
  /** The monitor calls it if the service would start again. What this throws becomes a warning. */
  audit?(): Promise<void>;
  /** Each monitor calls it (`needs.ts`), also after the audit that made it. Null: the server does not tell now. */
  usage?(setup: Setup): Promise<Usage | null>;
  /** The monitor calls it. Remarks about the user's settings that have no effect (`remarks.ts`). */
  overrides?(): Promise<readonly string[]>;
};

/**
 * A start calls `create` or `vet`, and then `adopt`, if the data have no record. It always goes on with `configure`
 * and `inspect` (`data-directory.ts`). Each step may be repeated after a power loss, and throws HoldfastError.
 */
export type Service = {
  /** The server and its set-up run as root. Otherwise they run as `Site.account`, which owns the directory. */
  readonly needsRoot: boolean;
  /** The names that the owner of its data has in the distributions. It needs the same ids on all nodes. */
  readonly accounts: readonly string[];
  /** The usual name of the server's program. */
  readonly programName: string;
  /** Where the common systems install that program, unless the parameter `program` names it. A path need not exist. */
  servers(): Promise<readonly string[]>;
  /** The other programs that a node needs for this server. `toolOf` of `installation.ts` finds them. */
  tools?(server: string): readonly string[];
  /**
   * `ask` gives the output of `--version`, after its options. Null: the program is a server of another type.
   * Missing: every version reads the same data.
   */
  identify?(
    server: string,
    ask: (...options: string[]) => Promise<string>,
  ): Promise<Release | null>;
  /** Sorts the installed servers, the first choice first. Default: the order of `servers`. */
  preferred?(servers: readonly Server[]): readonly Server[];
  /** Whether a version can take over what another has written, even after a crash. Default: only the same can. */
  canRead?(installed: string, written: string): boolean;
  /** For data that name their own version. Of other data, the record learns it when a server has started on them. */
  dataVersion?(site: Site, setup: Setup): Promise<string>;
  /** Where the common systems keep a `Need` of the kind `library`, relative to the directory of the server. */
  readonly libraryPlaces?: readonly string[];
  readonly sortGuard?: SortGuard;
  /** Any stranger can make an account the owner of a file. That changes which standbys fit (`file-owners.ts`). */
  readonly strangersAddFileOwners?: true;
  /** A subdirectory that the program creates once. If it was replaced, the data are different. */
  readonly anchor?: string;
  /** A few files that only the server writes, and that any restore replaces (`stamp.ts`). They need not exist. */
  controlFiles?(site: Site, setup: Setup): Promise<readonly string[]>;
  /**
   * For a server that can be told to stop saving its writes where a start loads them. An `unsafe` verdict stops every
   * later start (`loss.ts`), so it needs proof. A repair must change one of the `controlFiles`.
   */
  readonly saving?: {
    /** Each audit and each graceful stop asks it about the running server. */
    check(site: Site, setup: Setup): Promise<RestartVerdict>;
    describeLoss(site: Site, setup: Setup): Promise<Loss>;
    /** Whether the output of a server that has ended by itself proves that it was saving until its end. */
    savedUntilEnd(output: string): boolean;
  };
  /** What the program itself uses to tell its instances apart. */
  identifier?(site: Site, setup: Setup): Promise<string>;
  /** The parameters of its `application`. */
  application(site: Site): Readonly<Record<string, Parameter> & { command: readonly string[] }>;
  /**
   * A file in `site.run` that begins with the server's process id, and that only a crash leaves behind. It tells how a
   * server has ended that is no child of the daemon.
   */
  pidFile?(site: Site): string;
  /**
   * For a server that works in its data directory (`outside-servers.ts`): the names of its processes, and that of
   * the tool with which operators restart it.
   */
  readonly byHand?: {
    readonly servers: readonly string[];
    /** Nothing keeps a second server from writing to the same data. */
    readonly lacksLock?: true;
    readonly tool?: string;
    /** Where both may be installed, besides PATH and the directory of `Site.server`. */
    readonly directories?: () => Promise<readonly string[]>;
  };
  /** Whether the running server has begun to shut down. It is asked only after the server has turned a probe away. */
  isShuttingDown?(site: Site): Promise<boolean>;
  /** Fills the empty directory `draft` with new data. */
  create(draft: string, site: Site, setup: Setup): Promise<void>;
  /** Refuses content that the server would ignore or harm, and says how to convert it. Changes nothing. */
  vet(site: Site, setup: Setup, brought: Brought): Promise<void>;
  /** Adds what new or vetted data still lack. */
  adopt?(site: Site, setup: Setup): Promise<void>;
  /** Prepares `site.run`. Changes nothing on the shared disk. */
  configure(site: Site, setup: Setup): Promise<void>;
  /**
   * Reads the settings, and asks where the data are. The monitor also calls it while the server runs. For a server that
   * needs root, it refuses settings through which another user could direct root, and a reload calls it too.
   */
  inspect(site: Site, setup: Setup): Promise<Inspection>;
  /**
   * More arguments of the server's command, from its data and settings. It changes nothing. The arguments must keep the
   * log that a recovery replays below `logLimitBytes`, which is Infinity without a `recovery-time`.
   */
  launchOptions?(site: Site, setup: Setup, logLimitBytes: number): Promise<readonly string[]>;
  /** A command that prints how many bytes of log the running server would replay after a crash now. */
  pendingLogQuery?(site: Site): Promise<readonly string[]>;
  /** The signal or the command that makes the running server read its settings again. Missing: it has neither. */
  reload?(site: Site, setup: Setup): Promise<string | readonly string[]>;
  /** After each start: reads the data in `Site.directory` into the page cache, while the server already serves. */
  warmCache?(directory: string, options: WarmCacheOptions): Promise<Warming>;
  /** Of a server that has removed its PID file, and whose exit status is not known. Missing: that proves it. */
  wasShutDown?(site: Site): Promise<boolean>;
  /** Before a planned stop: makes the running server write what its shutdown would have to write. */
  flush?(site: Site, setup: Setup): Promise<void>;
  /** As `EndWaits` of `programs/outside-waits.ts`. Missing: the server's stop waits for nobody outside. */
  endWaits?(server: StoppingServer, site: Site, setup: Setup): Promise<string | null>;
  /** Missing: the user's settings can add addresses themselves, and the server has no usual socket. */
  readonly localAccess?: LocalAccess | undefined;
  /** Removes what a start has left outside the server's processes. Each stop calls it after they have ended. */
  cleanUp?(site: Site): Promise<void>;
  /**
   * Tells without a program whether the starting server with this process id admits clients. Null: only `probe` can.
   */
  readiness?(site: Site, pid: number): Promise<Outcome | null>;
  /** Each monitor of a read replica calls it. `output` reads the end of what the server has printed. */
  readStream?(site: Site, setup: Setup, output: () => Promise<string>): Promise<Stream>;
  /** For a server that can run on a `replicated` resource. */
  openLeg?(tools: LegTools): Leg;
  /** Make it with `probeOf` of `probe.ts`. */
  probe(site: Site, bound: ProbeOptions): Promise<Outcome>;
};

/** The user of the probes of a server that needs root. */
export const UNPRIVILEGED: UserAndGroup = { name: 'daemon', group: 'daemon' };

/** A probe's command that runs as this user. It has no supplementary groups, because their look-up can hang. */
export function as({ name, group }: UserAndGroup, ...argv: readonly string[]): readonly string[] {
  return ['setpriv', `--reuid=${name}`, `--regid=${group}`, '--clear-groups', ...argv];
}

/** A directive is known to store what clients send. Of a module, that is only a guess. */
export type UnsyncedSetting = { readonly kind: 'directive' | 'module'; readonly name: string };
