/** Runs the steps of a teardown: first those that the proof waits for, and then the rest. */
import { type Clock, WITHDRAWN } from '../lib/clock.ts';
import type { Millis } from '../lib/ids.ts';
import type { Teardown } from '../system/teardown.ts';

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
const isEssential = ({ kind }: Teardown) =>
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

/** How long a step may take by its own right. */
export const timeOf = (item: Teardown): Millis =>
  item.kind === 'run-command' ? (item.timeoutMs ?? 0) : 0;

/** Repeats the essential steps that fail. Returns those that have failed in the last attempt. */
export async function undoEssential(
  items: readonly Teardown[],
  ports: Ports,
): Promise<readonly UndoFailure[]> {
  const essential = items.filter(isEssential).toSorted((a, b) => rankOf(a) - rankOf(b));
  const untilMs = ports.clock.now() + RETRY_FOR_MS;
  let failures = await undoOnce(essential, ports);
  for (let attempt = 1; attempt < ATTEMPTS && failures.length > 0; attempt += 1) {
    if (ports.clock.now() > untilMs) break;
    await ports.clock.after(RETRY_AFTER_MS);
    failures = await undoOnce(
      failures.map(({ item }) => item),
      ports,
    );
  }
  return failures;
}

/** Tries each of the other steps once. */
export function undoRest(
  items: readonly Teardown[],
  ports: Ports,
): Promise<readonly UndoFailure[]> {
  return undoOnce(
    items.filter((item) => !isEssential(item)),
    ports,
  );
}

/** Tries every step in order, even after a failure. */
async function undoOnce(items: readonly Teardown[], ports: Ports): Promise<readonly UndoFailure[]> {
  const failures: UndoFailure[] = [];
  const steps: Promise<void>[] = [];
  for (const item of items) {
    const step = ports.undo(item).catch((error: unknown) => {
      failures.push({ item, reason: String(error) });
    });
    steps.push(step);
    await (timeOf(item) > NEXT_STEP_AFTER_MS ? briefly(step, ports.clock) : step);
  }
  await Promise.all(steps);
  return failures;
}

async function briefly(step: Promise<void>, clock: Clock): Promise<void> {
  const wait = new AbortController();
  void step.then(() => wait.abort(WITHDRAWN));
  await clock.after(NEXT_STEP_AFTER_MS, wait.signal).catch(() => {}); // The step has ended.
}
