/** The events and effects of a `GroupRun`. They are plain data, so a trace can record and replay them. */
import type { Command, ResourceFailure } from '../../cluster/command.ts';
import type { ResourceClass, ResourceDefinition } from '../../cluster/definition.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../../lib/ids.ts';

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
  /** An adoption only: the application may be frozen, so it needs a `resume`. */
  readonly isFrozen?: true;
};

/** What an earlier daemon or epoch knew of the spared resources. Missing: there are none. */
export type Inheritance = {
  readonly dispensable?: readonly string[] | undefined;
  /** Those of them that were down. */
  readonly idle?: readonly string[] | undefined;
  /** The required resources that have not worked since an edit changed them. Their failure spares the rest. */
  readonly changed?: readonly string[] | undefined;
};

/** By resource: the node on which an optional resource could not be stopped, and may still run. */
export type Abandoned = Readonly<Record<string, { readonly node: NodeId }>>;

/** How far an edit or a restart has come. */
export type RunOutcome =
  | { readonly kind: 'pending' | 'done' }
  | { readonly kind: 'failed'; readonly failure: ResourceFailure };

export type RunEvent =
  /**
   * `adopts`: an earlier daemon has started the resources. None needs preparation, and a kill covers all.
   * Without it, `dispensable` names the resources that an edit has added, and that have never worked.
   */
  | ({ readonly kind: 'begin'; readonly adopts?: true } & Inheritance)
  /** The group has a new definition with the same storage. */
  | {
      readonly kind: 'edit';
      readonly resources: readonly ResourceDefinition[];
      readonly restarts: RunOptions['restarts'];
    }
  /** The daemon is about to restart. It leaves the next try of a failing resource on trial to its successor. */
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
    }
  | { readonly kind: 'lease'; readonly state: 'serve' | 'resume' }
  // With `adoptionFailure`, the lease is still valid, but a new daemon could not adopt the group.
  | { readonly kind: 'lease'; readonly state: 'lost'; readonly adoptionFailure?: string }
  /** `isDiskFenced`: only a successor kills this group, so it may also wait in a start, and stop gracefully. */
  | { readonly kind: 'lease'; readonly state: 'suspend'; readonly isDiskFenced?: boolean }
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
  /** The log has another list of abandoned resources. */
  | { readonly kind: 'abandoned'; readonly resources: Abandoned }
  | { readonly kind: 'deadline' };

export type RunEffect =
  | {
      readonly kind: 'act';
      readonly resource: string;
      readonly verb: ActionVerb;
      readonly timeoutMs: Millis;
      /** `prepare` only: it first waits until the application's file systems have free space. */
      readonly awaitsFreeSpace?: true;
      /** `suspend` only: see `ActionContext`. */
      readonly isDiskFenced?: true;
    }
  /**
   * Stops the timeout of the start or stop that is under way, or lets it go on. A start is frozen too.
   * A hold ends with its action.
   */
  | { readonly kind: 'hold-action'; readonly resource: string; readonly isHeld: boolean }
  /** Syncs the mounts before this application starts again. It takes as long as the disk does, and changes nothing. */
  | { readonly kind: 'check-writes'; readonly resource: string }
  /** `GroupRun.definitions` has changed. It comes before the first action that relies on the change. */
  | { readonly kind: 'redefined'; readonly resources: readonly ResourceDefinition[] }
  /** Each resource of the earlier daemon is adopted or down. From here on, a `start` is a real one. */
  | { readonly kind: 'adopted' }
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
  readonly classOf: (resource: ResourceDefinition) => ResourceClass;
  /** Nothing visible outside before this time on the local clock, or an earlier one that is told later. */
  readonly visibleFromMs: Millis;
  /** How often a broken resource is repaired here before the group is given away. */
  readonly restarts: { readonly count: number; readonly windowMs: Millis };
  readonly killTimeoutMs: Millis;
  /** Missing: none. Null: a new daemon has not read the log yet, so only a required resource may start. */
  readonly abandoned?: Abandoned | null;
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
  /** The group serves without it. */
  readonly isDispensable?: true;
  /** Why it is down and waits for its next try. */
  readonly failure?: ResourceFailure;
};
