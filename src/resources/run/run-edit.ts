/**
 * Brings the resources of a run to a new definition (`cluster/edit.ts`), in three steps:
 *
 * 1. A resource that stays takes its new timeouts and probes at once. An added one joins the run, and waits.
 * 2. The removed and the changed resources stop, each by the definition that started it.
 * 3. When all of them have stopped, they are replaced in one step. So a new resource never meets an old one that has
 *    its address or its port.
 *
 * A critical resource that is renamed or replaced counts as changed: the group does not serve until the new one is up.
 *
 * Each edit is compared with what runs, not with the last edit. So it may overtake or take back an earlier one.
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { editOf, mayReplace, optionalIn, touchedBy } from '../../cluster/edit.ts';
import { isEqual } from '../../lib/equal.ts';
import { isOver, isRequired, newSlot, type Slot, type Slots } from './run-slots.ts';
import type { RunOptions } from './run-types.ts';
import { demandStop, forgetSetbacks } from './setbacks.ts';

type Resources = readonly ResourceDefinition[];
type EditOptions = Pick<RunOptions, 'classOf'> & {
  /** Before that, there is nothing to spare, and no resource is on trial. */
  readonly hasServed: boolean;
};

/** Whether the edit would start or stop a resource that is in maintenance. */
export function touchesUnmanaged(slots: Slots, wanted: Resources): boolean {
  const touched = touchedBy(editOf(definitionsOf(slots), wanted));
  return slots.all.some(
    ({ definition, unmanaged }) => unmanaged && touched.includes(definition.name),
  );
}

/** Takes over only what starts and stops nothing, such as a corrected stop command. */
export function takeSettings(slots: Slots, wanted: Resources): void {
  for (const slot of slots.all) {
    const { name, needs } = slot.definition;
    // An optional resource that an earlier edit has brought may fail forever. That is no failure of this edit.
    if (slot.isOptional && slot.next === null) slot.trial = null;
    const definition = wanted.find((candidate) => candidate.name === name);
    if (definition === undefined || isEqual(slot.definition, { ...definition, needs })) continue;
    if (editOf([slot.definition], [definition]).restarts.length > 0) continue;
    slot.definition = { ...definition, needs };
    if (slot.failure === null || slot.retryMs === Infinity) continue;
    forgetSetbacks(slot);
    if (slot.isOptional) slot.trial = 'added';
  }
}

/** Steps 1 and 2. */
export function beginEdit(slots: Slots, wanted: Resources, options: EditOptions): void {
  const { starts, restarts } = editOf(definitionsOf(slots), wanted);
  const optional = optionalIn(wanted);
  const outgoing = slots.all.filter(isRequired).map(({ definition }) => definition);
  const removed = outgoing.filter(({ name }) => !wanted.some((kept) => kept.name === name));
  const isUnstarted = (name: string) => !slots.has(name) || !slots.named(name).touched;
  const incoming = wanted.filter(({ name }) => isUnstarted(name) && !optional.includes(name));
  for (const slot of slots.all) {
    const { name } = slot.definition;
    const definition = wanted.find((candidate) => candidate.name === name);
    const wasRequired = isRequired(slot);
    if (definition !== undefined) slot.isOptional = optional.includes(name);
    if (definition !== undefined && !restarts.includes(name)) {
      slot.definition = definition;
      slot.next = null;
    } else {
      if (slot.next === null) forgetSetbacks(slot);
      slot.next = definition ?? 'removed';
      slot.isReplaced = wasRequired && incoming.some((heir) => mayReplace(heir, slot.definition));
      demandStop(slot, slots);
      if (options.hasServed) slot.trial = wasRequired ? 'changed' : 'added';
    }
    const isUp = slot.state === 'started' && slot.owed !== 'stop';
    if (options.hasServed && !wasRequired && isRequired(slot) && !isUp) slot.trial = 'added';
  }
  const added = wanted
    .filter(({ name }) => starts.includes(name))
    .map((definition): Slot => {
      const slot = newSlot(definition, options.classOf(definition));
      slot.isOptional = optional.includes(definition.name);
      const replaces = !slot.isOptional && removed.some((old) => mayReplace(definition, old));
      if (options.hasServed) slot.trial = replaces ? 'changed' : 'added';
      return slot;
    });
  slots.all = [...slots.all, ...added];
}

/** Step 3. A resource that cannot be killed keeps its old definition. False: nothing has changed. */
export function completeEdit(slots: Slots, classOf: RunOptions['classOf']): boolean {
  const outgoing = slots.all.filter(({ next }) => next !== null);
  if (outgoing.length === 0 || !outgoing.every(isOver)) return false;
  const left = outgoing.filter(({ state }) => state !== 'stopped');
  const isNeeded = (slot: Slot) => slots.withDependents(slot).some((user) => left.includes(user));
  const done = outgoing.filter(
    (slot) => !left.includes(slot) && !(slot.next === 'removed' && isNeeded(slot)),
  );
  slots.all = slots.all.filter((slot) => slot.next !== 'removed' || !done.includes(slot));
  for (const slot of done) {
    if (slot.next === 'removed') passOnDoubt(slot, slots);
    if (slot.next === null || slot.next === 'removed') continue;
    slot.definition = slot.next;
    slot.class = classOf(slot.next);
    slot.next = null;
    forgetSetbacks(slot);
  }
  return done.length > 0;
}

/** An application in the place of a removed one may read its data, and so needs the same proof of the storage (P3). */
function passOnDoubt(removed: Slot, slots: Slots): void {
  if (!removed.wantsProof) return;
  for (const slot of slots.all) {
    if (slot.touched || slot.class !== 'application') continue;
    if (!mayReplace(slot.definition, removed.definition)) continue;
    slot.wantsProof = true;
    if (removed.origin === 'adopted') Object.assign(slot, { origin: 'adopted', unclean: true });
  }
}

export function definitionsOf({ all }: Slots): Resources {
  return all.map(({ definition }) => definition);
}
