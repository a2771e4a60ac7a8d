/** The events and effects of `GroupResources`. They are plain data, so a trace can record and replay them. */
import type { Command, ResourceFailure } from '../cluster/command.ts';
import type { ResourceDefinition } from '../cluster/definition.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';

export type ActionVerb = 'prepare' | 'start' | 'stop' | 'kill' | 'suspend' | 'resume' | 'repair';

export type RunResourceState =
  | 'stopped'
  | 'preparing'
  | 'prepared'
  | 'starting'
  | 'started'
  | 'suspending'
  | 'suspended'
  | 'resuming'
  | 'repairing'
  | 'stopping'
  | 'killing'
  | 'failed';

export type RunPhase = 'starting' | 'serving' | 'stopping' | 'killing' | 'down';

/** The answer of an adopted mount that has lost no write since its adoption. */
export const MOUNT_ADOPTED = 'MOUNT_ADOPTED';

export type ActionEnd = {
  readonly ok: boolean;
  readonly code: string | null;
  readonly detail: string;
  readonly startedMs: Millis;
  readonly endedMs: Millis;
  /** Application only: when its process ran, before it answered. */
  readonly spawnedMs: Millis | null;
  /** `start` only: the longest time without progress. Default: the whole start. */
  readonly quietMs?: Millis;
  /** `start` only: the application has recovered from a crash. */
  readonly hasRecovered?: boolean;
  /** `stop` only: it ended by force, and not gracefully. */
  readonly byForce?: boolean;
  /** `stop` only: it has killed processes that are no part of the resource. `detail` names them. */
  readonly hasKilled?: true;
  /** `suspend` of an application only: it is not a process in a cgroup, so only its stop takes it away. */
  readonly staysActive?: true;
};

/** What an earlier daemon has left unfinished. Each list has names of resources. Missing: it is empty. */
export type Inheritance = {
  /** The group serves without these: they are optional, or a change only adds or removes them. */
  readonly dispensable?: readonly string[] | undefined;
  /** The other resources of an open change. */
  readonly changed?: readonly string[] | undefined;
  /** Those of both lists that are down, and need no adoption. */
  readonly idle?: readonly string[] | undefined;
};

/**
 * What the run means for an optional resource.
 *
 * - `not-yet`, `adopting`, `ready`: it may stay as it is, be adopted, or start.
 * - `stopping`, `failed`: it must stop, because its needs are about to, as planned or after a failure.
 * - `lost`: it must be killed, because the lease or its storage is gone.
 */
export type Outlook = 'not-yet' | 'adopting' | 'ready' | 'stopping' | 'failed' | 'lost';

/**
 * What the optional resources mean for the run. `supervised.ts` says what a hazard is.
 *
 * - `in-the-way`: one is using its short time to end. The run stops nothing, and kills no storage.
 * - `ending`: a hazard is not down. The run goes on, but does not end.
 * - `unsafe`: a hazard has outlived its kills. The run ends, but does not report `stopped`.
 */
export type Clearance = 'in-the-way' | 'ending' | 'unsafe' | 'clear';

/** How far an edit or a restart has come. */
export type RunOutcome =
  | { readonly kind: 'pending' | 'done' }
  | { readonly kind: 'failed'; readonly failure: ResourceFailure };

export type RunEvent =
  /** `adopts`: an earlier daemon has started the resources. `canFreeze`: its guardian can freeze them. */
  | ({ readonly kind: 'begin'; readonly adopts?: { readonly canFreeze: boolean } } & Inheritance)
  /** The group has a new definition with the same storage. `isProven`: no rollback would lead away from it. */
  | {
      readonly kind: 'edit';
      readonly resources: readonly ResourceDefinition[];
      readonly restarts: RunOptions['restarts'];
      readonly isProven: boolean;
    }
  /** The daemon is about to restart. It leaves an edit, and the next try of a failed change, to its successor. */
  | { readonly kind: 'daemon-restarts' }
  /** An operator wants this resource restarted, with all that needs it. */
  | { readonly kind: 'restart-resource'; readonly resource: string }
  | {
      readonly kind: 'action-done';
      readonly resource: string;
      readonly verb: ActionVerb;
      readonly end: ActionEnd;
    }
  /** The answer to `check-writes`. `code` null: every write has arrived. */
  | {
      readonly kind: 'writes-checked';
      readonly resource: string;
      readonly code: string | null;
      readonly detail: string;
    }
  /** The start or stop that a `hold-action` has held is frozen. `staysActive`: as in `ActionEnd`. */
  | { readonly kind: 'action-frozen'; readonly resource: string; readonly staysActive?: true }
  /** The running action of a resource has advanced. */
  | { readonly kind: 'progress'; readonly resource: string; readonly detail: string }
  /** A monitor or watch found the resource not running or broken. */
  | {
      readonly kind: 'broken';
      readonly resource: string;
      readonly code: string;
      readonly detail: string;
      /** For a suspicion: the time since the resource was last found well. Default: 0. */
      readonly lastedMs?: Millis;
      /** The same for a proof that only a periodic check has found. No decision reads it. */
      readonly uncheckedMs?: Millis;
    }
  | { readonly kind: 'lease'; readonly state: 'serve' | 'resume' | 'lost' }
  | {
      readonly kind: 'lease';
      readonly state: 'suspend';
      /** The group may stop gracefully without a lease, and go on with a start that cannot be frozen. */
      readonly isDiskFenced?: boolean;
      /** All nodes may be shutting down, so no renewal would thaw a stop. It runs until it ends or is killed. */
      readonly isLeaving?: boolean;
    }
  /** A committed `release`, or the daemon is asked to stop. */
  | { readonly kind: 'stop' }
  /** Under maintenance now, by name: not watched, and what is found broken changes nothing. */
  | { readonly kind: 'unmanaged'; readonly resources: readonly string[] }
  /** A newer epoch of the group exists. */
  | { readonly kind: 'superseded' }
  /** From then on nothing of an earlier epoch can be seen; of several moments the earliest is in force. */
  | { readonly kind: 'predecessors'; readonly untilMs: Millis }
  /** The report `power-fenced` of this epoch is committed. */
  | { readonly kind: 'power-fenced' }
  | { readonly kind: 'deadline' };

export type RunEffect =
  | {
      readonly kind: 'act';
      readonly resource: string;
      readonly verb: ActionVerb;
      readonly timeoutMs: Millis;
      /** `prepare` only: it first waits until the application's file systems have free space. */
      readonly awaitsFreeSpace?: true;
    }
  /**
   * Stops the timeout of the start or stop that is under way, or lets it go on. A start is frozen too, and so is a
   * stop with `mustFreeze`, which asks for an `action-frozen`. A hold ends with its action.
   */
  | {
      readonly kind: 'hold-action';
      readonly resource: string;
      readonly isHeld: boolean;
      readonly mustFreeze?: true;
    }
  /** Syncs the mounts before this optional application starts again. It has no timeout, and changes nothing. */
  | { readonly kind: 'check-writes'; readonly resource: string }
  /** `GroupResources.definitions` has changed. It comes before the first action that relies on the change. */
  | { readonly kind: 'redefined'; readonly resources: readonly ResourceDefinition[] }
  /** The agent takes over what an earlier daemon has started. It answers as it does to a `start`. */
  | { readonly kind: 'adopt'; readonly resource: string; readonly timeoutMs: Millis }
  /** The guardian must freeze the group, because the agents have not adopted all of it. */
  | { readonly kind: 'freeze' }
  /** Each critical resource of the earlier daemon is adopted or down. */
  | { readonly kind: 'adopted' }
  /** The guardian must tear the group down. */
  | { readonly kind: 'adoption-failed'; readonly detail: string }
  /** For the log: something has happened that leaves the phase as it is. */
  | { readonly kind: 'notice'; readonly detail: string }
  | { readonly kind: 'watch'; readonly resource: string }
  | { readonly kind: 'unwatch'; readonly resource: string }
  | { readonly kind: 'propose'; readonly command: Command }
  | { readonly kind: 'lease'; readonly verb: 'begin' | 'end' }
  /** A thing that must not stay up cannot be brought down: reset the machine. */
  | { readonly kind: 'self-fence'; readonly cause: string }
  | { readonly kind: 'state'; readonly phase: RunPhase; readonly detail: string };

export type RunOptions = {
  readonly group: GroupId;
  readonly epoch: Epoch;
  readonly node: NodeId;
  readonly incarnation: number;
  /** Of this machine. Missing: unknown. */
  readonly bootId?: string;
  readonly resources: readonly ResourceDefinition[];
  /** Nothing visible outside before this time on the local clock, or an earlier one that is told later. */
  readonly visibleFromMs: Millis;
  /** The predecessor is dark, and the group's own disk fences it. So a database may start during the wait. */
  readonly allowsEarlyStart?: boolean;
  /** How often a broken resource is repaired here before the group is given away. */
  readonly restarts: { readonly count: number; readonly windowMs: Millis };
  readonly killTimeoutMs: Millis;
};

export type RunResource = {
  readonly name: string;
  readonly type: string;
  readonly state: RunResourceState;
  /** How the last action on it failed; null: it did not. */
  readonly code: string | null;
  /** The last progress of its running action. */
  readonly detail?: string;
  /** Under maintenance. */
  readonly unmanaged: boolean;
  readonly isOptional?: true;
  /** Why it is down and waits for its next try. */
  readonly failure?: ResourceFailure;
};
