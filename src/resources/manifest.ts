/** All that the rest of Holdfast knows about a type of resource. `docs/contributing.md` shows how to add one. */

import type { z } from 'zod';
import type { ClaimRule } from '../cluster/claims/kinds.ts';
import type { Parameter, ResourceClass, ResourceDefinition } from '../cluster/definition.ts';
import type { Clock } from '../lib/clock.ts';
import type { PacketFilter } from '../linux/network/packet-filter.ts';
import type { ActionContext, ResourceAgent } from './agent.ts';
import type { Prerequisites } from './prerequisites/prerequisites.ts';
import type { MountPointLocks } from './storage/mount-point-locks.ts';

export type ActionTimeouts = Pick<
  ResourceDefinition,
  'startTimeoutMs' | 'stopTimeoutMs' | 'monitorIntervalMs' | 'monitorTimeoutMs'
>;

/** A type's default timeouts, given in seconds. `interval` is the time between two monitors. */
export function seconds(
  times: Readonly<Record<'start' | 'stop' | 'interval' | 'monitor', number>>,
): ActionTimeouts {
  return {
    startTimeoutMs: times.start * 1_000,
    stopTimeoutMs: times.stop * 1_000,
    monitorIntervalMs: times.interval * 1_000,
    monitorTimeoutMs: times.monitor * 1_000,
  };
}

/** How a file defines such a resource. */
export type Form = {
  /**
   * Its output is committed, and the agent reads that with the same schema. So the output holds only scalars and lists
   * of words. The schema asks nothing of the machine, so a file can be checked anywhere.
   */
  readonly schema: z.ZodType<Readonly<Record<string, Parameter | undefined>>>;
  /** Parameters that may be written as `{per-node: {…}}`. What they name is local to a machine. */
  readonly perNode?: readonly string[];
  /** Parameter → the types of resource that it may name in its group. Default: the last such one before it. */
  readonly refersTo?: Readonly<Record<string, string | readonly string[]>>;
  readonly timeouts: ActionTimeouts;
};

export type Manifest = Form & {
  readonly summary: string;
  readonly class: ResourceClass;
  /** What no other group may use. The state machine enforces it, so read `cluster/claims/README.md` before a change. */
  readonly claims: readonly ClaimRule[];
  /** The meaning of each parameter, unless `COMMON_DESCRIPTIONS` has it. `parent.key` wins over `key`. */
  readonly descriptions: Readonly<Record<string, string>>;
  /**
   * The preflight check asks the machine, and not the daemon's memory, whether the resource still runs.
   * Default: true, except for the class `application`.
   */
  readonly provesStop?: boolean;
  /** Set for the types of `services/`. */
  readonly service?: {
    /** The default of `port`. */
    readonly port: number;
    /** Some programs lose acknowledged data without the mount option `sync`. */
    readonly needsSyncMount: boolean;
    /** Only some of its settings need that option, so the owner adds it (`services/sync-mount.ts`). */
    readonly mayNeedSyncMount?: true;
    /** It is a database, whose start may begin before its addresses are up (`owner/README.md`, "An early start"). */
    readonly startsEarly: boolean;
    /** For a database: the default of `recovery-rate`. */
    readonly recoveryRate?: number;
  };
  /** Loads the agent's code, which only a daemon needs. Null: the runtime makes this agent. */
  readonly createAgent: ((tools: AgentTools) => Promise<ResourceAgent>) | null;
};

export type AgentTools = {
  readonly clock: Clock;
  readonly log: (line: string) => void;
  /** Where the output of applications goes. */
  readonly logDirectory: string;
  /** This node's name on emulated disks. */
  readonly initiator: string;
  readonly filter: PacketFilter;
  readonly prerequisites: Prerequisites;
  readonly mountPoints?: MountPointLocks;
  /** The device under which this node may write to a disk that it has taken. */
  readonly deviceOf: (disk: ResourceDefinition, context: ActionContext) => Promise<string>;
};

/** The parameters that several types have. */
export const COMMON_DESCRIPTIONS: Manifest['descriptions'] = {
  disk: 'The resource that provides the underlying device. Default: the nearest one before it.',
  volume: 'The logical volume, if `disk` names a volume group.',
  size: 'For `holdfast disk prepare`: the size of the partition or volume. Default: the rest.',
  uuid: 'A start refuses a partition or file system with another UUID.',
  address: 'The address that clients use. It moves with the group.',
  device: 'The network interface. Set either this or `on`.',
  on: 'The virtual-mac resource to use instead of `device`. Default: the nearest one before it.',
  recover: 'A command that runs before each start, and must succeed.',
  user: 'All commands of the application run as this user.',
  environment: 'Environment variables. Put passwords into `environment-file`.',
  'environment-file': 'A file with NAME=VALUE lines on each node, owned by root, mode 0600.',
  progress: 'Where to look for startup progress. Progress resets `start-timeout`.',
  readiness: 'The start is complete when this probe succeeds.',
  monitor: 'The health check after the start. Default: the same as `readiness`.',
  tcp: 'The probe connects to this port.',
  http: 'The probe requests this URL.',
  command: 'The probe runs this program, and expects exit status 0.',
  parameters: 'The parameters of the agent.',
  table: 'The number of the routing table.',
  'link-grace': 'How long another node must have a link while the owner has none. Default: 5s.',
};
