/** The judges of the volume scenarios. They read only the notes of programs, and are pure. */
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
