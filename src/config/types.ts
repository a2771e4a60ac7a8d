/** The configuration that a daemon starts with: this node, its cluster, and the timing. */
import type { GroupDefinition, Member } from '../cluster/definition.ts';
import type { Interconnect, Millis, NodeId } from '../lib/ids.ts';

/**
 * The times of one cluster. `times.ts` checks them against each other. Formulas use these letters: H heartbeatMs, D
 * detectionMs, L leaseMs, R leaseRenewMs, W teardownMs.
 */
export type Times = {
  readonly heartbeatMs: Millis;
  readonly detectionMs: Millis;
  readonly electionTimeoutMs: Millis;
  readonly electionGapMs: Millis;
  readonly checkQuorumMs: Millis;
  readonly leaseMs: Millis;
  readonly leaseRenewMs: Millis;
  /** Budget for bringing addresses and application down. */
  readonly teardownMs: Millis;
  /** From soft to hard expiry. */
  readonly quorumLossGraceMs: Millis;
  /** How often the owner reads the keys of its disks. */
  readonly defendIntervalMs: Millis;
  /** How often a node checks whether it could take a group. */
  readonly fitnessIntervalMs: Millis;
  /** ρ: two clocks of the cluster never drift apart faster than this. */
  readonly clockDrift: number;
};

/** `fast`: a LAN and real-time scheduling. `safe`: slow machines, guests, wide networks. */
export const PROFILES = ['fast', 'safe'] as const;
export type Profile = (typeof PROFILES)[number];

/** The 99th percentiles that the times rest on. The operator vouches for them. */
export type Assumptions = {
  /** How long the scheduler may delay the sending or the reading of a heartbeat. */
  readonly latenessMs: Millis;
  readonly roundTripMs: Millis;
  /** One synced write to the disk of the log. */
  readonly syncMs: Millis;
};

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error'] as const;

export type LogConfig = {
  readonly level: (typeof LOG_LEVELS)[number];
  /** null: stderr. */
  readonly file: string | null;
  /** The directory of the trace, or `off`. Null: `trace` in the data directory. */
  readonly trace: string | null;
};

/** Groups of the machine whose members may order, or only ask; null: not configured. */
export type OperatorsConfig = {
  readonly adminGroup: string | null;
  readonly readOnlyGroup: string | null;
};

export const SEVERITIES = ['info', 'warning', 'critical'] as const;

/** One receiver of notifications. */
export type NotificationConfig = {
  /** The lowest severity that this receiver gets. */
  readonly least: (typeof SEVERITIES)[number];
  readonly target:
    | { readonly kind: 'webhook'; readonly url: string; readonly tokenFile: string | null }
    | { readonly kind: 'command'; readonly argv: readonly string[] }
    | { readonly kind: 'syslog' };
};

export type NodeConfig = {
  readonly clusterId: string;
  readonly node: NodeId;
  readonly dataDirectory: string;
  readonly socketPath: string;
  readonly profile: Profile;
  readonly times: Times;
  readonly interconnects: readonly Interconnect[];
  /** The bootstrap list: counts only until a membership is committed. */
  readonly members: readonly Member[];
  /** This node joined later. `members` then only says where to connect, and makes no node a voter. */
  readonly invited?: boolean | undefined;
  /** Defined by the first leader when the cluster does not know them yet. */
  readonly groups: readonly GroupDefinition[];
  /** The guardian stops feeding it if it cannot tear a group down. The machine is then reset. */
  readonly watchdog?: { readonly device: string; readonly timeoutMs: Millis } | undefined;
  /** Missing: level `info` to stderr, and the trace in the data directory. */
  readonly log?: LogConfig | undefined;
  /** Missing: every user who can open the socket may do everything. */
  readonly operators?: OperatorsConfig | undefined;
  /** Where Prometheus reads the metrics; missing: no port is open for it. */
  readonly metrics?: { readonly host: string; readonly port: number } | undefined;
  readonly notifications?: readonly NotificationConfig[] | undefined;
};
