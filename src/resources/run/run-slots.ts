/** The resources of one run: their states, their dependencies, and the order in which they end. */
import type { ResourceFailure } from '../../cluster/command.ts';
import type { ResourceClass, ResourceDefinition } from '../../cluster/definition.ts';
import { needsFencedStorage } from '../../cluster/dependencies.ts';
import { optionalIn } from '../../cluster/edit.ts';
import { isPowerFence } from '../../cluster/power-duty.ts';
import { lookup } from '../../cluster/queries.ts';
import { assert } from '../../lib/assert.ts';
import type { Millis } from '../../lib/ids.ts';
import { MAX_KILLS } from '../../planner/stop-budget.ts';
import type {
  Abandoned,
  ActionEnd,
  ActionVerb,
  Inheritance,
  RunOptions,
  RunResourceState,
} from './run-types.ts';

export type Slot = {
  /** It starts and stops by this one. */
  definition: ResourceDefinition;
  class: ResourceClass;
  /** What an edit wants of it, once it has stopped. */
  next: ResourceDefinition | 'removed' | null;
  /** The edit that removes it adds another resource in its place, so the group needs one of the two. */
  isReplaced: boolean;
  /** It has `critical: false`, and no critical resource needs it. */
  isOptional: boolean;
  /** An edit has brought it or an operator has restarted it, and it has not run for `TRIAL_MS` yet (`setbacks.ts`). */
  trial: 'added' | 'changed' | 'restarted' | null;
  /** Its last failure that has spared the rest of the group. A start ends it. */
  failure: ResourceFailure | null;
  /** Such failures in a row. */
  setbacks: number;
  /** The next try waits until then. Null: it waits for no pause. Infinity: it waits for an operator. */
  retryMs: Millis | null;
  /** Null: it has ended since, or never started. */
  startedMs: Millis | null;
  /** `adopting`, then `adopted`: an earlier daemon has started it. `own`: this one starts it. */
  origin: 'own' | 'adopting' | 'adopted';
  /** Applications only: the storage must give its proof when this one has ended. */
  wantsProof: boolean;
  /** That proof, for an application that the group can do without (`GroupRun.askForProof`). */
  writeCheck: 'none' | 'asked' | 'failed';
  state: RunResourceState;
  /** Already prepared, or in need of no preparation. */
  prepared: boolean;
  /** Something was done to it once: even when it counts as stopped, something half-made may be left. */
  touched: boolean;
  /** It has failed or was killed, and was not started since. So its data may be half-written. */
  unclean: boolean;
  /** Its stop has failed, or a kill has begun. Until it is made again, only a kill ends it. */
  forced: boolean;
  /** Kills in a row that failed. */
  failures: number;
  /** How the last action on it failed; null: it did not. */
  code: string | null;
  /** The last progress of the running action; null: it has reported none. */
  detail: string | null;
  unmanaged: boolean;
  /** It has failed on a full file system, so its next `prepare` waits for free space. */
  awaitsFreeSpace: boolean;
  /** Of the start or stop that is under way. `held`: it waits for the lease, and a start is frozen. */
  hold: 'never' | 'held' | 'released';
  /** The action that a repair in place still owes this resource. */
  owed: 'repair' | 'stop' | null;
  /**
   * Disks and mounts only: before an application starts again they are asked whether what it would
   * read is on a disk that is ours. `due` until everything that is being ended has ended, then `asked`
   * until the answer is there.
   */
  proof: 'given' | 'due' | 'asked';
};

/** What a slot is while it waits for the answer to a verb. */
export const WAITING_FOR: Readonly<Record<ActionVerb, RunResourceState>> = {
  prepare: 'preparing',
  start: 'starting',
  stop: 'stopping',
  kill: 'killing',
  suspend: 'suspending',
  resume: 'resuming',
  repair: 'repairing',
};

const REACHED_BY: Readonly<Record<ActionVerb, RunResourceState>> = {
  prepare: 'prepared',
  start: 'started',
  stop: 'stopped',
  kill: 'stopped',
  suspend: 'suspended',
  resume: 'started',
  repair: 'started',
};

const SILENT: readonly RunResourceState[] = ['stopped', 'preparing', 'prepared', 'suspended'];

/** On loss of the lease: what clients see first, then what works for them, then the mounts. */
const LOSS_RANK: Readonly<Record<ResourceClass, number>> = {
  address: 0,
  application: 1,
  mount: 2,
  disk: 3,
};
/** Addresses and applications go at the same moment: neither helps the other to come down. */
const LAST_VISIBLE_RANK = LOSS_RANK.application;

type SlotsOptions = Pick<RunOptions, 'group' | 'resources' | 'classOf' | 'abandoned'>;

type EndingOptions = Record<'afterFailure' | 'mayThaw', boolean> & {
  readonly waitsFor: (user: Slot) => boolean;
};

export class Slots {
  all: readonly Slot[];
  /** The log does not name this epoch as a target of the power fence yet. So nothing may rely on the fence. */
  awaitsPowerFenced: boolean;
  /** Until the group serves again, only what an earlier daemon has started may get a `start`, which adopts it. */
  awaitsAdoption = false;
  /** The next daemon retries what is failing on trial. */
  defersRetries = false;
  /** See `RunOptions.abandoned`. */
  abandoned: Abandoned | null;
  private readonly group: string;

  constructor({ group, resources, classOf, abandoned = {} }: SlotsOptions) {
    this.group = group;
    this.abandoned = abandoned;
    this.awaitsPowerFenced = resources.some(isPowerFence);
    this.all = resources.map((definition) => newSlot(definition, classOf(definition)));
    const optional = optionalIn(resources);
    for (const slot of this.all) slot.isOptional = optional.includes(slot.definition.name);
  }

  putOnTrial({ dispensable = [], changed = [] }: Inheritance): void {
    for (const slot of this.all.filter(({ isOptional }) => !isOptional)) {
      if (dispensable.includes(slot.definition.name)) slot.trial = 'added';
      if (changed.includes(slot.definition.name)) slot.trial = 'changed';
    }
  }

  adopt({ idle = [] }: Inheritance): void {
    this.awaitsPowerFenced = false;
    this.awaitsAdoption = true;
    for (const slot of this.all) {
      if (idle.includes(slot.definition.name)) {
        slot.unclean = slot.trial === 'changed';
        continue;
      }
      slot.origin = 'adopting';
      slot.prepared = true;
      slot.touched = true;
    }
  }

  /** `stopped` may hide something half-made. So a kill covers everything that was ever touched. */
  doubtStops(): void {
    for (const slot of this.all)
      if (slot.state === 'stopped' && slot.touched) slot.state = 'failed';
  }

  has(name: string): boolean {
    return this.all.some(({ definition }) => definition.name === name);
  }

  /** Nothing but its dependencies and the lease keep it from being prepared and started. */
  mayBegin(slot: Slot): boolean {
    if (slot.state !== 'stopped' && slot.state !== 'prepared') return false;
    if (slot.next !== null || slot.owed === 'stop' || slot.retryMs !== null) return false;
    if (this.awaitsAdoption) return slot.origin === 'adopting';
    if (this.abandoned === null ? !isRequired(slot) : this.isAbandoned(slot)) return false;
    if (this.defersRetries && isFailingOnTrial(slot)) return false;
    if (slot.wantsProof || (slot.unmanaged && slot.failure !== null)) return false;
    return slot.touched || this.all.every(({ next }) => next === null);
  }

  isAbandoned({ definition }: Slot): boolean {
    return lookup(this.abandoned ?? {}, definition.name) !== null;
  }

  /** Why the resource is down. Null: it has not failed. */
  failureOf({ definition: { name }, failure }: Slot): ResourceFailure | null {
    const { node } = lookup(this.abandoned ?? {}, name) ?? {};
    if (node === undefined) return failure;
    return { resource: name, code: 'RESOURCE_ABANDONED', detail: `it may still run on ${node}` };
  }

  named(name: string): Slot {
    const slot = this.all.find((candidate) => candidate.definition.name === name);
    assert(slot !== undefined, `group ${this.group} has no resource ${name}`);
    return slot;
  }

  /** All that the group needs to serve has started, and no adoption is open. */
  get areUp(): boolean {
    const isUp = ({ state, owed }: Slot) => state === 'started' && owed !== 'stop';
    return this.all.every(
      (slot) =>
        (isUp(slot) || !isRequired(slot)) && (slot.origin !== 'adopting' || isGivenUp(slot)),
    );
  }

  /** As `areUp`, except for applications on trial of which nothing is left, nor of anything that needs them. */
  get areUpButForTrials(): boolean {
    const rests = (slot: Slot) =>
      isOnTrial(slot) && slot.next === null && this.withDependents(slot).every(isIdle);
    const isUp = ({ state, owed, proof }: Slot) =>
      state === 'started' && owed === null && proof === 'given';
    const required = this.all.filter(isRequired);
    return (
      required.some(rests) &&
      required.every((slot) => isUp(slot) || rests(slot)) &&
      this.all.every((slot) => slot.origin !== 'adopting' || isGivenUp(slot))
    );
  }

  needsAre(slot: Slot, holds: (need: Slot) => boolean): boolean {
    return slot.definition.needs.every((name) => holds(this.named(name)));
  }

  mayLeanOn(slot: Slot): boolean {
    return this.needsAre(slot, (need) => {
      if (this.awaitsPowerFenced && isPowerFence(need.definition)) return false;
      if (slot.origin === 'adopting' && !isRequired(need)) return true;
      return need.state === 'started' && need.owed !== 'stop';
    });
  }

  /** After a suspension: a route needs its own address back, and an application may use each address of the group. */
  hasItsAddresses(slot: Slot): boolean {
    const away: readonly RunResourceState[] = ['suspending', 'suspended', 'resuming'];
    const isThere = (other: Slot) => other.class !== 'address' || !away.includes(other.state);
    return slot.class === 'address' ? this.needsAre(slot, isThere) : this.all.every(isThere);
  }

  /**
   * Every disk of the group is ours, so that what is on one cannot get ahead of the others: a takeover that got
   * some disks of a group mounts none. A disk that needs this slot, such as an image on its mount, is not waited
   * for.
   */
  disksAreOurs(slot: Slot): boolean {
    const missing = this.all.filter((other) => other.class === 'disk' && other.state !== 'started');
    if (missing.length === 0) return true;
    const above = this.withDependents(slot);
    return missing.every((disk) => above.includes(disk));
  }

  get storage(): readonly Slot[] {
    return this.all.filter(({ class: kind }) => kind === 'disk' || kind === 'mount');
  }

  /** The slot and everything that cannot work without it, directly or through others. */
  withDependents(slot: Slot): readonly Slot[] {
    const found = new Set([slot]);
    for (const eachOther of found) {
      for (const other of this.all) {
        if (other.definition.needs.includes(eachOther.definition.name)) found.add(other);
      }
    }
    return [...found];
  }

  /** Whether the slot can end and start again in this epoch, with all that needs it. */
  mayRestart(slot: Slot): boolean {
    const affected = this.withDependents(slot);
    // Mounts come back before addresses and applications, so none may need one that ends.
    const isInOrder = affected
      .filter(isVisible)
      .every((other) => this.withDependents(other).every(isVisible));
    if (slot.class === 'application') return isInOrder;
    return isInOrder && affected.every((other) => other.class !== 'disk' && !other.unmanaged);
  }

  isFenced(slot: Slot): boolean {
    const resources = this.all.map(({ definition }) => definition);
    return slot.class !== 'address' && needsFencedStorage(slot.definition, resources);
  }

  /** `stopped` spares this node a volume's fence or a power fence. */
  get sparesAFence(): boolean {
    return this.all.some(
      (other) => other.definition.type === 'volume' || isPowerFence(other.definition),
    );
  }

  /** `stopped` may be reported. If that spares this node a fence, no process may be left. */
  get areHarmless(): boolean {
    const isSpared = this.sparesAFence;
    const harmful = this.all.filter(
      (other) =>
        isVisible(other) && !this.isAbandoned(other) && (isSpared || !this.isFenced(other)),
    );
    return harmful.every(({ state }) => state === 'stopped');
  }

  /**
   * The next action of a graceful stop; null: none now.
   *
   * - `afterFailure`: the start of an application may wait in vain for what has failed.
   * - `mayThaw`: a frozen application may run again for its stop, although the lease has lapsed.
   * - `waitsFor`: whether a resource that needs this one must end first.
   */
  nextEnding(
    slot: Slot,
    { afterFailure, mayThaw, waitsFor }: EndingOptions,
  ): 'stop' | 'kill' | null {
    const { state, definition } = slot;
    if (isOver(slot) || ['stopping', 'killing'].includes(state)) return null;
    if (state === 'preparing' && !slot.awaitsFreeSpace) return null;
    // A start that makes progress may take hours, so the stop interrupts it.
    const interrupts =
      slot.detail !== null ||
      slot.hold === 'held' ||
      ((afterFailure || !isRequired(slot)) && slot.class === 'application');
    if (state === 'starting' && !interrupts) return null;
    if (slot.forced) return 'kill';
    if (slot.class === 'application' && state === 'suspending') return null;
    // A stop thaws the application (P5).
    if (slot.class === 'application' && (state === 'suspended' || slot.hold === 'held') && !mayThaw)
      return null;
    // A restart may go ahead of an optional resource. So storage cannot rely on its direct users to wait for that.
    const users = isVisible(slot)
      ? this.all.filter((other) => other.definition.needs.includes(definition.name))
      : this.withDependents(slot).filter((other) => other !== slot);
    // In an edit, old and new definitions may need each other.
    const isCircle = (user: Slot) => user.next !== null && this.withDependents(user).includes(slot);
    if (users.some((user) => !isOver(user) && waitsFor(user) && !isCircle(user))) return null;
    // Storage cannot stop gracefully below a process that is left, or below a mount that was only detached.
    const holds = (other: Slot) => (isVisible(other) ? isGivenUp(other) : other.forced);
    return !isVisible(slot) && this.withDependents(slot).some(holds) ? 'kill' : 'stop';
  }

  lossOrder(): Slot[] {
    return [...this.all].sort((a, b) => LOSS_RANK[a.class] - LOSS_RANK[b.class]);
  }

  /** In a kill: a later rank waits until the earlier ones are down, or beyond our reach. */
  mayBeKilled(slot: Slot): boolean {
    const rank = LOSS_RANK[slot.class];
    if (rank <= LAST_VISIBLE_RANK) return true;
    return this.all.every((other) => LOSS_RANK[other.class] >= rank || isOver(other));
  }

  /** Nothing that clients can see is up, coming up, or not yet silent. */
  get silent(): boolean {
    return this.all.every((slot) => !isVisible(slot) || SILENT.includes(slot.state));
  }

  get areAddressesSilent(): boolean {
    return this.all.every((slot) => slot.class !== 'address' || SILENT.includes(slot.state));
  }

  /** The frozen applications that a stopping application needs, directly or through others. */
  get frozenButNeeded(): readonly Slot[] {
    const is = (state: RunResourceState) => (slot: Slot) =>
      slot.class === 'application' && slot.state === state;
    return this.all
      .filter(is('suspended'))
      .filter((slot) => this.withDependents(slot).some(is('stopping')));
  }

  /** The stop of this application is under way, and may wait for another one that is frozen. */
  stopsAboveAFreeze(slot: Slot): boolean {
    if (slot.class !== 'application' || slot.state !== 'stopping') return false;
    const isFrozen = ({ class: kind, state }: Slot) =>
      kind === 'application' && (state === 'suspending' || state === 'suspended');
    return this.all.filter(isFrozen).some((need) => this.withDependents(need).includes(slot));
  }

  /** As `silent`, but an application may also be frozen in its start, stop gracefully, or run for its group's stop. */
  areSettled({ isGroupStopping }: { readonly isGroupStopping: boolean }): boolean {
    const allowed: readonly RunResourceState[] = isGroupStopping
      ? [...SILENT, 'stopping', 'resuming', 'started']
      : [...SILENT, 'stopping'];
    const isSettled = ({ state, hold }: Slot) => allowed.includes(state) || hold === 'held';
    return (
      this.areAddressesSilent &&
      this.all.every((slot) => slot.class !== 'application' || isSettled(slot))
    );
  }
}

export function newSlot(definition: ResourceDefinition, kind: ResourceClass): Slot {
  return {
    definition,
    class: kind,
    next: null,
    isReplaced: false,
    isOptional: false,
    trial: null,
    failure: null,
    setbacks: 0,
    retryMs: null,
    startedMs: null,
    origin: 'own',
    wantsProof: false,
    writeCheck: 'none',
    state: 'stopped',
    prepared: !needsPreparation(kind),
    touched: false,
    unclean: false,
    forced: false,
    failures: 0,
    code: null,
    detail: null,
    unmanaged: false,
    awaitsFreeSpace: false,
    hold: 'never',
    owed: null,
    proof: 'given',
  };
}

/** any state -> `WAITING_FOR[verb]` */
export function begin(slot: Slot, verb: ActionVerb): void {
  slot.state = WAITING_FOR[verb];
  slot.detail = null;
  slot.hold = 'never';
  slot.touched = true;
  slot.forced = verb === 'kill';
  slot.unclean ||= slot.forced;
}

/** `WAITING_FOR[verb]` -> `REACHED_BY[verb]` */
export function succeed(slot: Slot, verb: ActionVerb, { byForce = false }: ActionEnd): void {
  slot.state = REACHED_BY[verb];
  slot.code = null;
  if (verb === 'prepare') Object.assign(slot, { prepared: true, awaitsFreeSpace: false });
  if (verb === 'start') slot.unclean = false;
  if (slot.state !== 'stopped') return;
  slot.prepared = !needsPreparation(slot.class);
  slot.owed = null;
  slot.hold = 'never';
  slot.failures = 0;
  slot.unclean ||= byForce;
  slot.startedMs = null;
  // A lapse has cut its adoption short, and the applications that need it are still to be adopted.
  if (slot.origin === 'adopting' && isRequired(slot)) return;
  slot.origin = slot.origin !== 'own' && slot.unclean ? 'adopted' : 'own';
}

/** It is down, and nothing of it is left to stop or to doubt. */
export function isIdle({ state, origin, wantsProof }: Slot): boolean {
  return state === 'stopped' && origin === 'own' && !wantsProof;
}

function isOnTrial(slot: Slot): boolean {
  return slot.class === 'application' && slot.trial !== null && isRequired(slot);
}

/** A required application that has failed since it was changed or restarted, and has not proven itself since. */
export function isFailingOnTrial(slot: Slot): boolean {
  return isOnTrial(slot) && slot.setbacks > 0;
}

/** The group does not serve while this resource is down. */
export function isRequired({ isOptional, trial, next, isReplaced }: Slot): boolean {
  return !isOptional && trial !== 'added' && (next !== 'removed' || isReplaced);
}

export function isVisible(slot: Slot): boolean {
  return slot.class === 'address' || slot.class === 'application';
}

/** The application has failed while its file system was full. Every node would find that disk as full. */
export function lacksFreeSpace(slot: Slot, code: string): boolean {
  return slot.class === 'application' && code === 'FILESYSTEM_FULL';
}

function needsPreparation(kind: ResourceClass): boolean {
  return kind === 'address' || kind === 'application';
}

/** Storage only: it is started, even if a proof is under way. */
export function isInUse({ state, proof }: Slot): boolean {
  return state === 'started' || proof === 'asked';
}

export function isGivenUp(slot: Slot): boolean {
  return slot.failures >= MAX_KILLS;
}

export function isOver(slot: Slot): boolean {
  return slot.state === 'stopped' || isGivenUp(slot);
}
