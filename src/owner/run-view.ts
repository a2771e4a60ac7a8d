/** What others must know about a run: the supervisor of the optional resources, an operator, and the next daemon. */
import { isUp, mayShow, type Situation } from './next-action.ts';
import { isVisible, type Slot } from './run-slots.ts';
import { causeOf } from './run-state.ts';
import type { Outlook, RunOutcome, RunResourceState } from './run-types.ts';

/** For an optional resource that needs these critical ones directly. */
export function outlookFor(names: readonly string[], run: Situation): Outlook {
  const { state, lease, slots, adoption } = run;
  const needs = names.flatMap((name) => slots.find(name) ?? []);
  const ending = needs.filter(({ owed }) => owed === 'stop');
  // The run forces the users of a mount that has vanished.
  const hasLostStorage = ending.some((need) => !isVisible(need) || need.action.facts.isForced);
  const isLapsed = lease === 'lapsed' || lease === 'lapsed-behind-fence';
  if (state.phase === 'killing' || state.phase === 'down' || isLapsed || hasLostStorage)
    return 'lost';
  if (state.phase === 'stopping' || ending.length > 0) {
    const hasFailed = ({ owed, action }: Slot) => owed === 'stop' && action.facts.isUnclean;
    return causeOf(state) !== null || slots.all.some(hasFailed) ? 'failed' : 'stopping';
  }
  if (!mayShow(run) || run.awaitsPowerFenced) return 'not-yet';
  if (adoption.isRunning)
    return names.some((name) => adoption.awaits(name)) ? 'not-yet' : 'adopting';
  return needs.every(isUp) && isStorageReady(run) ? 'ready' : 'not-yet';
}

/** Each disk and mount is in service, and no proof is under way. */
export function isStorageReady({ state, slots, proof, adoption }: Situation): boolean {
  const runs = state.phase === 'starting' || state.phase === 'serving';
  return runs && !adoption.isRunning && slots.storage.every(isUp) && proof.isGiven;
}

/** Whether these resources run, or which failure of the change keeps one of them down. */
export function outcomeOf(slots: readonly Slot[], { change }: Situation): RunOutcome {
  if (slots.every(isUp)) return { kind: 'done' };
  return change.failure === null
    ? { kind: 'pending' }
    : { kind: 'failed', failure: change.failure };
}

/** It waits for the next try of a change, and nothing of it is left to stop or to doubt. */
export function isIdle({ definition, action }: Slot, { change, proof }: Situation): boolean {
  const isDown = action.is('stopped') && !action.isInDoubt && !proof.isOwed && proof.isGiven;
  return isDown && change.touches(definition.name);
}

/** The group serves, and each resource that it needs for that is in one of these states. */
export function servesWithAll(
  states: readonly RunResourceState[],
  { state, slots, change }: Situation,
): boolean {
  const fits = ({ action, definition }: Slot) =>
    action.is(...states) || change.servesWithout(definition.name);
  return state.phase === 'serving' && slots.all.every(fits);
}

export function isCompletelyUp(run: Situation): boolean {
  return servesWithAll(['started'], run);
}

/** A change has failed, and all other resources run. The next daemon can adopt them, and try the change again. */
export function restsAfterFailure(run: Situation): boolean {
  const { state, slots, change } = run;
  const isAtRest = (slot: Slot) => (isUp(slot) && slot.owed === null) || isIdle(slot, run);
  return state.phase === 'starting' && change.failuresInARow > 0 && slots.all.every(isAtRest);
}
