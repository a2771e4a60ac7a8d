/**
 * Waits in real time until a condition holds. The demo, the tests and the benchmarks all wait this way.
 * The condition ends the wait. The limit only ends a failure, with an error that names the condition.
 */
import { setTimeout as pause } from 'node:timers/promises';

export type Bound = {
  /** What is waited for, for the error: "node2 serves group web". Default: the source text of the condition. */
  readonly what?: string;
  /** Default: 20 s, which is generous even on a busy machine. */
  readonly limitMs?: number;
  readonly intervalMs?: number;
};

export class TimedOut extends Error {
  readonly what: string;
  readonly limitMs: number;

  constructor(what: string, limitMs: number, details: string) {
    super(`not within ${limitMs} ms: ${what} ${details}`);
    this.what = what;
    this.limitMs = limitMs;
  }
}

/**
 * Looks until `look` answers something other than `undefined`, `null` or `false`, and answers that. 0 and '' count.
 * @throws TimedOut after the limit, with what `describe` says then.
 */
export async function until<T>(
  look: () => Promise<T | undefined | null | false> | T | undefined | null | false,
  { what = String(look), limitMs = 20_000, intervalMs = 10 }: Bound = {},
  describe: () => string = () => '',
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const found = await look();
    if (found !== undefined && found !== null && found !== false) return found;
    if (performance.now() >= end) throw new TimedOut(what, limitMs, describe());
    await pause(intervalMs);
  }
}

/**
 * Looks until `isGood` accepts what it sees, or until the limit. Returns the last look either way, so that the caller
 * can report what was still wrong.
 */
export async function lastLook<T>(
  look: () => Promise<T> | T,
  isGood: (seen: T) => boolean,
  { limitMs, intervalMs }: { readonly limitMs: number; readonly intervalMs: number },
): Promise<T> {
  const end = performance.now() + limitMs;
  for (;;) {
    const seen = await look();
    if (isGood(seen) || performance.now() >= end) return seen;
    await pause(intervalMs);
  }
}
