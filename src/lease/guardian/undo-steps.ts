/** Runs the steps of a teardown: first those that the proof waits for, and then the rest. Optional ones run beside. */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../../linux/deadline.ts';
import type { Teardown } from '../../linux/teardown.ts';

type UndoFailure = { readonly item: Teardown; readonly reason: string };
type Ports = { readonly clock: Clock; readonly undo: (item: Teardown) => Promise<void> };

/** A step that fails may succeed later: a process that waits in the kernel dies late. */
const ATTEMPTS = 50;
const RETRY_AFTER_MS: Millis = 200;
/** No attempt begins later. Each attempt of a command may take minutes. */
const RETRY_FOR_MS: Millis = 120_000;
/** A slow command goes on beside the next step after this time. */
const NEXT_STEP_AFTER_MS: Millis = 2_000;

/**
 * The steps that the proof waits for. The others can be slow, and what they remove is harmless: a mount or map of a
 * fenced disk, a device without an address, a drop-in of a stopped unit.
 */
const isEssential = ({ kind, isOptional }: Teardown) =>
  isOptional !== true &&
  kind !== 'unmount-lazily' &&
  kind !== 'remove-maps' &&
  kind !== 'delete-link' &&
  kind !== 'remove-drop-in';
/**
 * Addresses go first, because clients can see them. A block is the slower step if the packet filter was flushed.
 * Commands go last, so that no process waits for them.
 */
const rankOf = ({ kind }: Teardown) =>
  kind === 'delete-address' ? 0 : kind === 'block-address' ? 1 : kind === 'run-command' ? 3 : 2;

/** The steps whose failure calls for a reset. */
export const isVital = (item: Teardown) => isEssential(item) && item.isFenced !== true;

/** The steps of a teardown after which no client reaches the group, and that a `start` of its addresses undoes. */
export const silences = ({ kind }: Teardown) =>
  kind === 'delete-address' || kind === 'block-address' || kind === 'withdraw-port';

/** How long a step may take by its own right. */
export const timeOf = (item: Teardown): Millis =>
  item.kind === 'run-command' ? (item.timeoutMs ?? 0) : 0;

/** Repeats the essential steps that fail. Returns those that have failed in their last attempt. */
export function undoEssential(
  items: readonly Teardown[],
  ports: Ports,
): Promise<readonly UndoFailure[]> {
  const essential = items.filter(isEssential).toSorted((a, b) => rankOf(a) - rankOf(b));
  return undoInOrder(essential, ATTEMPTS, ports);
}

/** Tries each step of the optional applications once. A repetition could hit their next start. */
export function undoOptional(
  items: readonly Teardown[],
  ports: Ports,
): Promise<readonly UndoFailure[]> {
  const optional = items.filter(({ isOptional }) => isOptional === true);
  return undoInOrder(
    optional.toSorted((a, b) => rankOf(a) - rankOf(b)),
    1,
    ports,
  );
}

/** Tries each of the other steps once. */
export function undoRest(
  items: readonly Teardown[],
  ports: Ports,
): Promise<readonly UndoFailure[]> {
  const rest = items.filter((item) => !isEssential(item) && item.isOptional !== true);
  return undoInOrder(rest, 1, ports);
}

/** Begins every step in order, even after a failure. The repetitions of a step wait for no other step. */
async function undoInOrder(
  items: readonly Teardown[],
  attempts: number,
  { clock, undo }: Ports,
): Promise<readonly UndoFailure[]> {
  const untilMs = clock.now() + RETRY_FOR_MS;
  const repeat = async (item: Teardown, first: Promise<void>): Promise<readonly UndoFailure[]> => {
    for (let attempt = 1; ; attempt += 1) {
      try {
        await (attempt === 1 ? first : undo(item));
        return [];
      } catch (error) {
        if (attempt >= attempts || clock.now() > untilMs) return [{ item, reason: String(error) }];
      }
      await clock.after(RETRY_AFTER_MS);
    }
  };
  const ends: Promise<readonly UndoFailure[]>[] = [];
  for (const item of items) {
    const first = undo(item);
    ends.push(repeat(item, first));
    const tried = first.catch(() => {}); // `repeat` sees the failure.
    const briefly = { clock, timeoutMs: NEXT_STEP_AFTER_MS, work: () => tried, late: () => {} };
    await (timeOf(item) > NEXT_STEP_AFTER_MS ? withDeadline(briefly) : tried);
  }
  return (await Promise.all(ends)).flat();
}
