/** The configuration that a daemon starts with: this node, its cluster, and the timing. */

import type { GroupDefinition, Member, VolumeDefinition } from '../cluster/definition.ts';
import type { Timeouts } from '../cluster/timing.ts';
import type { Interconnect, Millis, NodeId } from '../lib/ids.ts';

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
  /** The first leader commits them. From then on, the committed timeouts count. */
  readonly timeouts: Timeouts;
  readonly interconnects: readonly Interconnect[];
  /** The bootstrap list: counts only until a membership is committed. */
  readonly members: readonly Member[];
  /** This node joined later. `members` then only says where to connect, and makes no node a voter. */
  readonly invited?: boolean | undefined;
  /** Counts only until a witness was committed. `holdfast witness use` changes it later. */
  readonly witness?: string | undefined;
  /** Defined by the first leader when the cluster does not know them yet. */
  readonly groups: readonly GroupDefinition[];
  readonly volumes?: readonly VolumeDefinition[] | undefined;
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
