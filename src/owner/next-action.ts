/** The rules that say whether a critical resource starts or stops now, and otherwise what it waits for. */
import { isPowerFence } from '../cluster/power-duty.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import type { Adoption } from './adoption.ts';
import type { Change } from './change.ts';
import { isVisible, type Slot, type Slots } from './run-slots.ts';
import { causeOf, type LeaseState, type RunState } from './run-state.ts';
import type { Clearance } from './run-types.ts';
import type { StorageProof } from './storage-proof.ts';

/** All that the rules read. They change none of it. */
export type Situation = {
  readonly state: RunState;
  readonly lease: LeaseState;
  /** The rest of the predecessor's lease is over, or what it allowed is known to be down. */
  readonly mayBeSeen: boolean;
  /** As in `RunOptions`. */
  readonly allowsEarlyStart: boolean;
  /** The log does not name this epoch as a target of the power fence yet. So nothing may rely on the fence. */
  readonly awaitsPowerFenced: boolean;
  readonly slots: Slots;
  readonly proof: StorageProof;
  readonly change: Change;
  readonly adoption: Adoption;
  readonly clearance: Clearance;
  /** False: a change that has failed waits for a new definition, or for the next daemon. */
  readonly mayRetry: boolean;
};

type Reason =
  | 'own-action'
  | 'own-stop'
  | 'adoption'
  | 'new-definition'
  | 'next-try'
  | 'needs'
  | 'users'
  | 'optional-resources'
  | 'disks'
  | 'storage-proof'
  | 'lease';

export type Next =
  | { readonly kind: 'act'; readonly verb: 'prepare' | 'adopt' | 'start' | 'stop' | 'kill' }
  | { readonly kind: 'waits'; readonly reason: Reason }
  | { readonly kind: 'done' };

const waitsFor = (reason: Reason): Next => ({ kind: 'waits', reason });

export function mayShow({ lease, mayBeSeen }: Situation): boolean {
  return lease === 'valid' && mayBeSeen;
}

export function isUp({ action, owed }: Slot): boolean {
  return action.is('started') && owed !== 'stop';
}

export function nextToStart(slot: Slot, run: Situation): Next {
  const { slots, proof, change, adoption } = run;
  const { action, definition } = slot;
  const { name } = definition;
  if (slot.owed === 'stop') return waitsFor('own-stop');
  if (action.is('started')) return { kind: 'done' };
  if (!action.is('stopped', 'prepared')) return waitsFor('own-action');
  if (adoption.isRunning && !adoption.awaits(name)) return waitsFor('adoption');
  if (change.retires(name)) return waitsFor('new-definition');
  if (!adoption.isRunning && change.touches(name) && !mayTryAgain(slot, run))
    return waitsFor('next-try');
  const needs = slots.needsOf(slot);
  if (!action.facts.isPrepared) {
    const arePrepared = needs.every((need) => need.action.facts.isPrepared);
    return arePrepared ? { kind: 'act', verb: 'prepare' } : waitsFor('needs');
  }
  const isEarly = mayStartEarly(slot, run);
  if (!isEarly && !needs.every((need) => mayBeUsed(need, run))) return waitsFor('needs');
  if (proof.stageOf(slot) === 'due') return waitsFor('storage-proof');
  // Until the old lease is over, the target of a power fence may still prove its stop.
  const needsLease = isVisible(slot) || isPowerFence(definition);
  if (needsLease && !isEarly && !mayShow(run)) return waitsFor('lease');
  const usesDisks = slot.class === 'mount' || slot.class === 'application';
  if (usesDisks && !slots.disksAreOurs(slot)) return waitsFor('disks');
  if (slot.class === 'application' && !proof.isGiven) return waitsFor('storage-proof');
  const isRemoved = adoption.isFrozen && slot.class === 'address';
  return { kind: 'act', verb: adoption.isRunning && !isRemoved ? 'adopt' : 'start' };
}

/** See README.md, "An early start". The database lacks only its floating addresses. */
function mayStartEarly(slot: Slot, run: Situation): boolean {
  if (!run.allowsEarlyStart || run.mayBeSeen || run.lease !== 'valid') return false;
  if (run.adoption.isRunning || !MANIFESTS.get(slot.definition.type)?.service?.startsEarly)
    return false;
  // An address on a virtual MAC is on the node in advance, where this node's own or forwarded packets would reach it.
  const mayComeLater = ({ definition: { type, parameters }, action }: Slot) =>
    type === 'floating-ip' && parameters['on'] === undefined && action.is('prepared');
  return run.slots.allNeedsOf(slot).every((need) => mayBeUsed(need, run) || mayComeLater(need));
}

/** Whether a resource that the change touches may start, or be killed once more. */
export function mayTryAgain({ unmanaged }: Slot, { change, mayRetry }: Situation): boolean {
  if (change.failuresInARow === 0) return true;
  return mayRetry && !unmanaged && !change.isPausing;
}

function mayBeUsed(need: Slot, { awaitsPowerFenced, adoption }: Situation): boolean {
  if (awaitsPowerFenced && isPowerFence(need.definition)) return false;
  // What runs already must be adopted, even if a resource that it needs is down.
  if (adoption.isRunning && !adoption.awaits(need.definition.name) && need.action.isOver)
    return true;
  return isUp(need);
}

/** For a graceful stop: of the whole group, or of a resource that owes one. */
export function nextToStop(slot: Slot, run: Situation): Next {
  const { slots, state } = run;
  const { action } = slot;
  const { isForced, hold } = action.facts;
  if (action.isOver) return { kind: 'done' };
  if (!mayBeInterrupted(slot, run)) return waitsFor('own-action');
  if (isForced) return { kind: 'act', verb: 'kill' };
  if (slot.class === 'application') {
    if (action.is('suspending')) return waitsFor('own-action');
    // What a failed action has left is not frozen, so it cannot wait for the lease.
    if (action.is('failed') && run.lease === 'lapsed') return { kind: 'act', verb: 'kill' };
    // A stop thaws the application (P5).
    if ((action.is('suspended') || hold === 'held') && !mayThaw(run)) return waitsFor('lease');
  }
  if (run.clearance === 'in-the-way') return waitsFor('optional-resources');
  const dependents = slots.withDependents(slot).filter((other) => other !== slot);
  const mustGoFirst = (user: Slot) =>
    !user.action.isOver && (state.phase === 'stopping' || user.owed === 'stop');
  if ((isVisible(slot) ? slots.usersOf(slot) : dependents).some(mustGoFirst))
    return waitsFor('users');
  // Storage cannot stop gracefully below a process that is left, or below a mount that was only detached.
  const holds = (user: Slot) =>
    isVisible(user) ? user.action.isGivenUp : user.action.facts.isForced;
  return { kind: 'act', verb: !isVisible(slot) && dependents.some(holds) ? 'kill' : 'stop' };
}

/** A frozen application may run again for the stop of its group, although the lease has lapsed. */
export function mayThaw({ lease, state, slots }: Situation): boolean {
  return lease === 'lapsed-behind-fence' && state.phase === 'stopping' && slots.areAddressesSilent;
}

function mayBeInterrupted(slot: Slot, { state, slots }: Situation): boolean {
  const { action } = slot;
  if (action.is('stopping', 'killing')) return false;
  if (action.is('preparing')) return slot.awaitsFreeSpace;
  if (!action.is('starting')) return true;
  // A start that makes progress may take hours. After a failure, a start may wait in vain for what has failed.
  // An early start would wait for addresses that a stopping group does not start.
  const { progress, hold } = action.facts;
  const isInVain =
    slot.class === 'application' &&
    (slot.owed === 'stop' || causeOf(state) !== null || slots.awaitsAddresses(slot));
  return progress !== null || hold === 'held' || isInVain;
}
