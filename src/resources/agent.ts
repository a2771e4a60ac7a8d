/**
 * Port: a resource agent. All actions are idempotent and have deadlines (the signal); answers are
 * OCF exit statuses (OCF Resource Agent API 1.1 §"exit status codes").
 */
import type { Reason } from '../cluster/command.ts';
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { DiskUse } from '../cluster/disk-names.ts';
import type { DiskPast } from '../cluster/disk-past.ts';
import type { ImagePin } from '../cluster/image-pin.ts';
import type { MirrorName } from '../cluster/mirror.ts';
import type { DataRecord, DataStamp, ExpectedData } from '../cluster/service-data.ts';
import type { DiskKeys } from '../cluster/state.ts';
import type { Clock } from '../lib/clock.ts';
import type { DiskIdentity } from '../lib/disk-identity.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';
import type { Teardown } from '../linux/teardown.ts';
import type { ReplicaPort } from '../replica/port.ts';
import type { Problem } from '../replica/situation.ts';

export type ActionContext = {
  readonly group: GroupId;
  readonly node: NodeId;
  readonly nodeNumber: number;
  /** The name of the cluster. Another cluster may have the same. */
  readonly clusterId: string;
  /** For all that other machines see (`cluster/identity.ts`). Missing: it is `clusterId`. */
  readonly uniqueName?: string | undefined;
  readonly epoch: Epoch;
  readonly reason: Reason;
  readonly previousOwner: NodeId | null;
  /** Whether the last owner that served has left the data consistent; null or absent: unknown. */
  readonly clean?: boolean | null;
  /** The other resources of the group: a file system finds its disk here. */
  readonly resources: readonly ResourceDefinition[];
  /** The floating-ip resources whose address the group had not served when this epoch began. Missing: none. */
  readonly newAddresses?: readonly string[];
  /** Where each volume of the group is mounted. */
  readonly volumeDirectories?: Readonly<Record<string, string>> | undefined;
  /** For the disk agent: the takeover of this disk was verified and committed in every earlier epoch. */
  readonly predecessorFenced: boolean;
  /** The epoch of the last such takeover; undefined: unknown. */
  readonly predecessor?: Epoch | undefined;
  /** For each disk, by its name: the epochs that may have written to it. */
  readonly diskPasts?: Readonly<Record<string, DiskPast>>;
  /** The keys that the log has issued (`cluster/issued-keys.ts`). Missing: the cluster keeps no such record. */
  readonly issuedKeys?: readonly DiskKeys[] | undefined;
  /** Highest epoch the cluster has ever committed: a newer key on the disk is STATE_ROLLED_BACK. */
  readonly lastEpoch: Epoch;
  /**
   * The machines that a power fence must switch off now. Null: there are some, but this epoch has no valid lease, so
   * its knowledge may be old. The executor gives it to every action.
   */
  readonly powerTargets?: () => readonly NodeId[] | null;
  /** Whether the node belongs to the cluster now. The executor gives it to every action. */
  readonly isMember?: (node: NodeId) => boolean;
  /** Why the group must not take a disk that has two names. The executor and the preflight check give it. */
  readonly faultOfDiskUse?: (use: DiskUse, disk: DiskIdentity) => string | null;
  /** Whether this node has lost contact with all other nodes, which may still run. The executor gives it too. */
  readonly isCutOff?: () => boolean;
  /**
   * Whether the epoch has a lease that no pause of this machine has put in doubt. After a pause, the packet filter may
   * still be open although another node serves. The executor gives it too, and it stays valid after the action.
   */
  readonly isLeaseChecked?: () => boolean;
  /** For services and containers. The daemon gives it to `preflight`, `start`, `adopt`, `monitor` and `stop`. */
  readonly dataRecords?: DataRecords | undefined;
  readonly signal: AbortSignal;
  /** Moves the deadline of a start or a stop. It has no effect in `kill` and `suspend`. */
  readonly progress?: (progress: Progress) => void;
  /**
   * The clock for the timeout of a start or a stop. It stalls during a pause of the group's storage, and while a
   * start is frozen. So its times mean nothing on another clock. Missing: the action gets no such time.
   */
  readonly storageClock?: Clock | undefined;
  /** `start` only: it is frozen now and its addresses are gone, so a probe would tell nothing. */
  readonly isHeld?: (() => boolean) | undefined;
  /** `start` only: it is an early start, and its addresses are not up yet. It must not succeed until they are. */
  readonly awaitsAddresses?: (() => boolean) | undefined;
};

/** Port: the committed records of the data of this group's services, by the name of the resource. */
export type DataRecords = {
  /** As this node has applied the log now. */
  expected(resource: string): ExpectedData;
  /**
   * Resolves when the record is committed and applied here. It replaces a record only if the identity is the same.
   *
   * @throws HoldfastError if the cluster refuses the record; the signal's reason if it aborts
   */
  commit(resource: string, record: DataRecord, signal: AbortSignal): Promise<void>;
  /** Proposes a stamp once, and does not wait. A lost proposal is harmless, because newer data are never refused. */
  stamp(resource: string, identity: string, stamp: DataStamp): void;
  /**
   * Says why the running service would not start again with all its data; null: it would. The cluster keeps that until
   * the next call or epoch. It proposes only a change, and does not wait, so repeat the call after each check.
   */
  judgeRestart(resource: string, unsafe: string | null): void;
  /** What the cluster keeps of `judgeRestart`, as this node has applied the log now. A long text is cut short. */
  restartFinding(resource: string): string | null;
  /** The mount points of the groups that this one runs `with`. Data on them move with this group too. */
  mountsBeside?(): readonly string[];
  /** For a container. Null: it has no access to the data, or a member's release knows no pins. */
  imageRecord?(resource: string, image: string): ImageRecord | null;
};

/** Port: the pin of one name of an image (`cluster/image-pin.ts`). */
export type ImageRecord = {
  /** As this node had applied the log when it handed out the record. Null: no image has had the data yet. */
  readonly pin: ImagePin | null;
  /** Replaces `pin`, unless it says the same. It resolves and throws as `DataRecords.commit` does. */
  commit(
    launch: Omit<ImagePin, 'parameters' | 'node' | 'mayRenew'>,
    signal: AbortSignal,
  ): Promise<void>;
};

/** The database on a `replicated` resource, as the log defines it now. */
export type ReplicaSubject = {
  readonly definition: ResourceDefinition;
  readonly context: Omit<ActionContext, 'signal'>;
  /** The addresses of this node on the interconnects. */
  readonly ownHosts: readonly string[];
};

/** Port: the daemon's side of one replicated database (src/replica/README.md). */
export type ReplicaHost = {
  readonly name: MirrorName;
  readonly place: Pick<ActionContext, 'clusterId' | 'node'>;
  /** Null: the group no longer has the resource, or no database on it. */
  subject(): ReplicaSubject | null;
  /**
   * Checks the leg, and resolves when the log says that it serves alone. Each launch or promotion of the primary
   * follows a call, unless its commits wait for a standby. @throws HoldfastError; the signal's reason
   */
  take(signal: AbortSignal): Promise<void>;
  /** Checks the leg, and tells whether both legs are still current through this pairing. */
  isPaired(pairing: number): Promise<boolean>;
  /** Resolves when the standby has the present settings, or with the reason why it has not. */
  updateStandby(): Promise<Problem | null>;
  /** Whether the other leg would take the group at once. */
  mayFailOver(): boolean;
};

export type Progress = {
  /** The action ends, or reports again, within this time from now. */
  readonly withinMs: Millis;
  /** For `status`, such as "recovering, 62 %". */
  readonly detail?: string;
};

/** `device` is on the clients' network. For an address on a virtual MAC, that is the parent. */
export type ClientPlace = {
  readonly device: string;
  readonly address: string;
  /** The device of that virtual MAC. */
  readonly virtualDevice?: string;
};

/** 0 ok, 1 generic, 2 args, 3 unimplemented, 4 permission, 5 not installed, 6 not configured, 7 not running. */
export type OcfStatus = 0 | 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8 | 9 | 190 | 191;

export type Outcome = {
  readonly status: OcfStatus;
  /** A code of lib/problems.ts when status ≠ 0 and ≠ 7. With status 0, it is a warning of `preflight`. */
  readonly code: string | null;
  readonly detail: string;
  /** Application only: monotonic time at which its process ran, before it answered. */
  readonly spawnedMs?: Millis;
  /** `start` only: the longest time without progress. Default: the whole start. */
  readonly quietMs?: Millis;
  /** `start` only: the application has recovered from a crash, between `spawnedMs` and its answer. */
  readonly hasRecovered?: true;
  /** `monitor` only: how long the application would recover if it crashed now. Missing: unknown. */
  readonly recoveryMs?: Millis;
  /** `monitor` only: names the changed settings that the running program lacks. That is no complaint. */
  readonly pendingRestart?: string;
  /** `stop` only: it is down, but a process was killed, and its data may be half-written. */
  readonly byForce?: boolean;
  /** `stop` only: it has killed processes that are no part of the resource. `detail` names them. */
  readonly hasKilled?: true;
  /** The user or program that this node lacks. A standby's verdict has it in place of `detail`. */
  readonly missing?: string;
};

export const OK: Outcome = { status: 0, code: null, detail: '' };
export const NOT_RUNNING: Outcome = { status: 7, code: null, detail: 'not running' };

export type ResourceAgent = {
  /**
   * Could this node take the resource now, and does it hold no part of it? Nodes that do not own the group ask
   * regularly. `code` says why not.
   */
  preflight(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /**
   * Stops gracefully what another program has started on a node that does not own the group. The node calls it after
   * `preflight` has answered UNIT_STRAY, and for a file system while a disk of the group is in use. It never does so in
   * maintenance.
   */
  stopStray?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /**
   * The local files that the resource depends on, beyond those that its parameters name (`local-files/README.md`).
   * Every node is asked every few seconds, also the owner. May reject.
   */
  localFiles?(definition: ResourceDefinition, context: ActionContext): Promise<readonly string[]>;
  /** Disks only: the names under which the storage knows this node now, sorted. */
  initiators?(definition: ResourceDefinition): readonly string[];
  /** Addresses only: whether another running machine answers for it. The timeout is for one question. May reject. */
  isAnswered?(
    definition: ResourceDefinition,
    context: Omit<ActionContext, 'signal'>,
    timeoutMs: Millis,
  ): Promise<boolean>;
  /** Addresses only: announces all that this node serves again, because clients may have heard another machine. */
  announceAgain?(): void;
  /**
   * Addresses only: where clients reach it on this node, whether or not it runs here. Null: it is routed, so they may
   * arrive on any device. May reject.
   */
  clientPlace?(
    definition: ResourceDefinition,
    context: Omit<ActionContext, 'signal'>,
  ): Promise<ClientPlace | null>;
  /** Addresses only, before `apply` stops a group: ADDRESS_TAKEN if any machine has it. Changes nothing. */
  checkUnused?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /** PostgreSQL only: the daemon calls it once for each `replicated` resource, before any action of the database. */
  openReplica?(host: ReplicaHost): ReplicaPort;
  /** Does the work that is invisible outside, such as making a device that stays down. Needs no lease. */
  prepare(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  start(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /**
   * Applications and mounts only, before a planned stop: writes cached data to the disk while clients are still served.
   * It may be called a few times in a row. The stop follows whatever it answers, and does not wait for it after the
   * signal has aborted.
   */
  flush?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /**
   * Whether this node has the program, unit or device of the resource. The definition may be one that is not committed,
   * and an older one may run here. So unlike `preflight`, it changes and remembers nothing about the resource.
   */
  checkPresent?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /**
   * Services and containers: whether it would start again. RESTART_UNSAFE: it would not, and the log is told.
   * SERVICE_PORT_DIFFERS: it would ignore a new port in its settings.
   * SERVICE_NEEDS_SYNC: it would accept uploads that a power loss can undo.
   */
  checkNextStart?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /** Makes the running resource read its settings again, as an operator has asked. It must not end the resource. */
  reload?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  stop(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /** As fast and as hard as possible; used when the lease or the storage is lost, or a stop failed. */
  kill(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /** Soft expiry: the resource falls silent or freezes. `resume` undoes that at once. */
  suspend(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  resume(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /**
   * Whether `suspend` and `resume` work now, beside the `start` that is under way. Otherwise that start runs on without
   * a lease, and so does its timeout.
   */
  suspendsStart?(definition: ResourceDefinition, context: Omit<ActionContext, 'signal'>): boolean;
  /** Its commands may set something up outside their cgroup, such as a virtual machine. No freeze reaches that. */
  readonly mayActOutside?: true;
  /** Class `address` only: restores what has vanished, while the group serves. Default: `start`. */
  repair?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  monitor(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /** File systems only: what `monitor` says about free space, without a wait. FILESYSTEM_FULL: there is none. */
  checkFreeSpace?(definition: ResourceDefinition, context: ActionContext): Promise<Outcome>;
  /** Reports a change at once (a process exit, a lost key), until the context's signal aborts. */
  watch(
    definition: ResourceDefinition,
    context: ActionContext,
    changed: (outcome: Outcome) => void,
  ): void;
  /** What a later daemon needs for `adopt` and cannot read from the machine. Plain data; the guardian keeps it. */
  note?(definition: ResourceDefinition, context: Omit<ActionContext, 'signal'>): unknown;
  /**
   * Takes over a resource that an earlier daemon started in this epoch. It fails if the resource does not run, and
   * clients must notice nothing. Default: `monitor`, then `start` (`adopt.ts`).
   */
  adopt?(definition: ResourceDefinition, context: ActionContext, note: unknown): Promise<Outcome>;
  /**
   * Applications only: how the guardian freezes the running resource if the daemon cannot. Then `adopt` must succeed
   * while the resource is frozen, and `resume` must thaw it. Missing or null: the guardian tears the group down.
   */
  freezeSteps?(
    definition: ResourceDefinition,
    context: Omit<ActionContext, 'signal'>,
  ): readonly Teardown[] | null;
  /** What the guardian must undo when the daemon cannot: plain data, in the order to do it. */
  teardown(
    definition: ResourceDefinition,
    context: Omit<ActionContext, 'signal'>,
  ): readonly Teardown[];
};

/** The steps of a freeze that reaches all of the resource. Null: a part of it may stay active without a lease. */
export function completeFreezeOf(
  agent: ResourceAgent | undefined,
  definition: ResourceDefinition,
  context: Omit<ActionContext, 'signal'>,
): readonly Teardown[] | null {
  const steps = agent?.mayActOutside ? null : agent?.freezeSteps?.(definition, context);
  return steps?.some(({ kind }) => kind === 'freeze-cgroup') ? steps : null;
}
