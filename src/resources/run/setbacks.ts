/**
 * A *setback* is a failure that spares the rest of the group. The resource stops with the spared resources that need
 * it, and starts again after a pause that doubles. Four kinds of resources are spared:
 *
 * - An optional one (`critical: false`).
 * - One that an edit has added or changed, until it has run for a few seconds. The cause is then likely the new
 *   definition, which would fail on every other node too.
 * - An application that an operator has restarted, for the same time. Its own configuration may be new, and can only
 *   be corrected while its file system is mounted.
 * - One that an edit removes.
 *
 * Compare Pacemaker's `critical`, and the kubelet's CrashLoopBackOff.
 */
import type { ResourceFailure } from '../../cluster/command.ts';
import type { Millis } from '../../lib/ids.ts';
import { isGivenUp, isRequired, type Slot, type Slots } from './run-slots.ts';
import type { RunOutcome } from './run-types.ts';

export const TRIAL_MS: Millis = 5_000;
export const FIRST_PAUSE_MS: Millis = 1_000;
/** A resource that has run for this long gets the first pause again. */
export const LONGEST_PAUSE_MS: Millis = 60_000;
/** How long a required resource waits for the stop of one that the group can do without. */
export const MAKE_WAY_MS = { planned: 5_000, afterFailure: 500 } as const;

export function isSpared(slot: Slot): boolean {
  return !isRequired(slot) || slot.trial !== null;
}

/** An edit still waits for it. */
export function isEdited({ trial, next }: Slot): boolean {
  return trial === 'added' || trial === 'changed' || next !== null;
}

/** Notes the failure, and the time of the next try. */
export function noteSetback(slot: Slot, failure: Omit<ResourceFailure, 'resource'>, now: Millis) {
  if (slot.startedMs !== null && now - slot.startedMs >= LONGEST_PAUSE_MS) slot.setbacks = 0;
  slot.failure = { resource: slot.definition.name, ...failure };
  slot.retryMs = now + Math.min(FIRST_PAUSE_MS * 2 ** slot.setbacks, LONGEST_PAUSE_MS);
  slot.setbacks += 1;
  slot.startedMs = null;
}

/** An operator has acted, so the resource gets its next try at once. */
export function forgetSetbacks(slot: Slot): void {
  slot.failure = null;
  slot.setbacks = 0;
  slot.retryMs = null;
}

/** The resource must stop. An application starts again only when the storage has given its proof (P3). */
export function demandStop(slot: Slot, slots: Slots): void {
  if (slot.state === 'stopped') return;
  slot.owed = 'stop';
  slot.wantsProof = slot.class === 'application' && (isRequired(slot) || slots.isFenced(slot));
}

/** Ends the pauses and the trials whose time is over. */
export function passTime({ all }: Slots, now: Millis): void {
  for (const slot of all) {
    if (now >= (slot.retryMs ?? Infinity)) slot.retryMs = null;
    if (now >= trialEndMs(slot)) slot.trial = null;
  }
}

export function nextTimeMs({ all }: Slots): Millis {
  return Math.min(...all.map((slot) => Math.min(slot.retryMs ?? Infinity, trialEndMs(slot))));
}

/** Whether these resources run, or which failure keeps one of them down. */
export function outcomeOf(wanted: readonly Slot[], slots: Slots): RunOutcome {
  const open = wanted.filter(
    (slot) => slot.state !== 'started' || slot.owed === 'stop' || isEdited(slot),
  );
  const isCause = (slot: Slot) =>
    (slot.next === null || isGivenUp(slot)) &&
    slots.withDependents(slot).some((user) => open.includes(user));
  const cause = slots.all.find((slot) => slots.failureOf(slot) !== null && isCause(slot));
  const failure = cause && slots.failureOf(cause);
  if (failure) return { kind: 'failed', failure };
  return { kind: open.length === 0 ? 'done' : 'pending' };
}

function trialEndMs({ trial, startedMs, owed }: Slot): Millis {
  return trial === null || startedMs === null || owed === 'stop' ? Infinity : startedMs + TRIAL_MS;
}
