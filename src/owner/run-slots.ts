/** The critical resources of one run, and the questions that their dependencies answer. */
import type { ResourceClass, ResourceDefinition } from '../cluster/definition.ts';
import { needsFencedStorage, withNeeds } from '../cluster/dependencies.ts';
import { isPowerFence } from '../cluster/power-duty.ts';
import { assert } from '../lib/assert.ts';
import { classOf } from '../resources/manifests.ts';
import { Action } from './action.ts';
import type { RunResource, RunResourceState } from './run-types.ts';

/** What a resource keeps when an edit makes it critical or optional. */
export type Resource = {
  /** It starts and stops by this one. */
  definition: ResourceDefinition;
  readonly class: ResourceClass;
  readonly action: Action;
  /** It is in maintenance. */
  unmanaged: boolean;
};

export type Slot = Resource & {
  /** The action that a repair or a change still owes this resource. */
  owed: 'repair' | 'stop' | null;
  /** It has failed on a full file system, so its next `prepare` waits for free space. */
  awaitsFreeSpace: boolean;
};

const SILENT: readonly RunResourceState[] = ['stopped', 'preparing', 'prepared', 'suspended'];
const ONCE_STARTED: readonly RunResourceState[] = [
  'started',
  'suspending',
  'suspended',
  'resuming',
  'repairing',
];

/** On loss of the lease: what clients see first, then what works for them, then the mounts. */
const LOSS_RANK: Readonly<Record<ResourceClass, number>> = {
  address: 0,
  application: 1,
  mount: 2,
  disk: 3,
};

export class Slots {
  all: readonly Slot[];

  constructor(resources: readonly Resource[]) {
    this.all = resources.map(slotOf);
  }

  get definitions(): readonly ResourceDefinition[] {
    return this.all.map(({ definition }) => definition);
  }

  get storage(): readonly Slot[] {
    return this.all.filter((slot) => !isVisible(slot));
  }

  find(name: string): Slot | undefined {
    return this.all.find(({ definition }) => definition.name === name);
  }

  needsOf({ definition }: Slot): readonly Slot[] {
    return definition.needs.map((name) => {
      const need = this.find(name);
      assert(need !== undefined, `${definition.name} needs ${name}, which the run lacks`);
      return need;
    });
  }

  /** All that this one needs, directly or through others. */
  allNeedsOf({ definition }: Slot): readonly Slot[] {
    const needs = withNeeds(this.definitions, definition.needs);
    return this.all.filter((slot) => needs.includes(slot.definition));
  }

  /** Whether this resource needs an address that has not come up yet. That is so during an early start. */
  awaitsAddresses(slot: Slot): boolean {
    const isMissing = (need: Slot) => need.class === 'address' && !need.action.is(...ONCE_STARTED);
    return this.allNeedsOf(slot).some(isMissing);
  }

  /** The resources that need this one directly. */
  usersOf({ definition }: Slot): readonly Slot[] {
    return this.all.filter((other) => other.definition.needs.includes(definition.name));
  }

  /** The slot and everything that cannot work without it, directly or through others. */
  withDependents(slot: Slot): readonly Slot[] {
    const found = new Set([slot]);
    for (const need of found) for (const user of this.usersOf(need)) found.add(user);
    return [...found];
  }

  /** After a suspension: a route needs its own address back, and an application may use each address of the group. */
  hasItsAddresses(slot: Slot): boolean {
    const isAway = (other: Slot) =>
      other.class === 'address' && other.action.is('suspending', 'suspended', 'resuming');
    return !(slot.class === 'address' ? this.needsOf(slot) : this.all).some(isAway);
  }

  /**
   * Every disk of the group is ours, so that what is on one cannot get ahead of the others: a takeover that got
   * some disks of a group mounts none. A disk that needs this slot, such as an image on its mount, is not waited
   * for.
   */
  disksAreOurs(slot: Slot): boolean {
    const missing = this.all.filter(
      (other) => other.class === 'disk' && !other.action.is('started'),
    );
    if (missing.length === 0) return true;
    const above = this.withDependents(slot);
    return missing.every((disk) => above.includes(disk));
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
    return slot.class !== 'address' && needsFencedStorage(slot.definition, this.definitions);
  }

  /** `stopped` spares this node a volume's fence or a power fence. */
  get sparesAFence(): boolean {
    return this.definitions.some(
      (resource) => resource.type === 'volume' || isPowerFence(resource),
    );
  }

  /** `stopped` may be reported. If that spares this node a fence, no process may be left. */
  get areHarmless(): boolean {
    const { sparesAFence } = this;
    return this.all
      .filter((slot) => isVisible(slot) && (sparesAFence || !this.isFenced(slot)))
      .every(({ action }) => action.is('stopped'));
  }

  lossOrder(): readonly Slot[] {
    return this.all.toSorted((a, b) => LOSS_RANK[a.class] - LOSS_RANK[b.class]);
  }

  /** In a kill, addresses and applications go at once. Storage waits until the earlier ranks are over. */
  mayBeKilled(slot: Slot): boolean {
    if (isVisible(slot)) return true;
    const rank = LOSS_RANK[slot.class];
    return this.all.every((other) => LOSS_RANK[other.class] >= rank || other.action.isOver);
  }

  /** Each address is silent, and each application is down or frozen, perhaps in the middle of its start or stop. */
  get silent(): boolean {
    const isSilent = ({ action }: Slot) =>
      action.is(...SILENT) || (action.is('starting', 'stopping') && action.facts.isHeldFrozen);
    return this.all.filter(isVisible).every(isSilent);
  }

  /** The freeze has stopped all that the applications do, so they are as harmless as after a kill. */
  get areOnlyProcesses(): boolean {
    const actions = this.all.flatMap((slot) => (slot.class === 'application' ? slot.action : []));
    return actions.every((action) => !action.facts.staysActive && !action.isGivenUp);
  }

  get areAddressesSilent(): boolean {
    return this.all.every((slot) => slot.class !== 'address' || slot.action.is(...SILENT));
  }

  /** The frozen applications that a stopping application needs, directly or through others. */
  get frozenButNeeded(): readonly Slot[] {
    return this.all
      .filter(isApplicationThatIs('suspended'))
      .filter((slot) => this.withDependents(slot).some(isApplicationThatIs('stopping')));
  }

  /** The stop of this application is under way, and may wait for another one that is frozen. */
  stopsAboveAFreeze(slot: Slot): boolean {
    if (!isApplicationThatIs('stopping')(slot)) return false;
    return this.all
      .filter(isApplicationThatIs('suspending', 'suspended'))
      .some((need) => this.withDependents(need).includes(slot));
  }

  /** As `silent`, but an application may also be frozen in its start, stop gracefully, or run for its group's stop. */
  areSettled({ isGroupStopping }: { readonly isGroupStopping: boolean }): boolean {
    const isSettled = ({ action }: Slot) =>
      action.is(...SILENT, 'stopping') ||
      // To kill the others would not end it.
      action.isGivenUp ||
      action.facts.hold === 'held' ||
      (isGroupStopping && action.is('resuming', 'started'));
    return (
      this.areAddressesSilent &&
      this.all.every((slot) => slot.class !== 'application' || isSettled(slot))
    );
  }
}

export function newResource(definition: ResourceDefinition): Resource {
  const kind = classOf(definition);
  return { definition, class: kind, action: new Action(kind), unmanaged: false };
}

export function slotOf(resource: Resource): Slot {
  return { ...resource, owed: null, awaitsFreeSpace: false };
}

export function isVisible({ class: kind }: Resource): boolean {
  return kind === 'address' || kind === 'application';
}

export function stateOf({ definition, action, unmanaged }: Resource): RunResource {
  const { state, code, progress } = action.facts;
  const { name, type } = definition;
  return { name, type, state, code, unmanaged, ...(progress !== null && { detail: progress }) };
}

function isApplicationThatIs(...states: readonly RunResourceState[]) {
  return (slot: Slot) => slot.class === 'application' && slot.action.is(...states);
}
