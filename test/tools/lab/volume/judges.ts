/** The judges of the volume scenarios. They read only the notes of programs and the consoles, and are pure. */
import type { Note, User } from './user.ts';

export function lostLines(
  writers: readonly Pick<User, 'name' | 'notes'>[],
  text: string,
): readonly string[] {
  const found = new Set(text.split('\n'));
  return writers
    .flatMap(({ name, notes }) => notes.map(({ value }) => `${name} ${value}`))
    .filter((line) => !found.has(line));
}

/** The reads that began after `sinceAt`, and did not see the value that was current by then. */
export function staleReads(
  notes: readonly Note[],
  current: { readonly value: number; readonly sinceAt: number },
): readonly Note[] {
  return notes.filter(({ value, beganAt }) => beganAt > current.sinceAt && value !== current.value);
}

/** The longest time without a success. Time before `fromAt` does not count. */
export function longestStillMs(notes: readonly Note[], fromAt: number): number {
  const ends = notes.map(({ endedAt }) => endedAt).filter((at) => at > fromAt);
  if (ends.length === 0) return Infinity;
  return Math.max(...ends.map((at, index) => at - (ends[index - 1] ?? fromAt)));
}

/** After a reset, user-mode Linux may find its own disk still locked. The panic of that boot is no crash of a node. */
const FAILED_REBOOT = /ubd[a-z]: Can't open .*errno = 11\s+Kernel panic.*/g;

export function kernelCrashes(console: string): readonly string[] {
  return console.replace(FAILED_REBOOT, '').match(/(Kernel panic|BUG:|Oops).*/g) ?? [];
}
