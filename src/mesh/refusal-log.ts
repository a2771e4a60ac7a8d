/**
 * Limits how often a refusal is logged, so that an unknown peer cannot fill the log. Each pair of code and
 * subject is logged at once, and then at most once in an interval, with the number of suppressed repeats.
 */
import type { Millis } from '../lib/ids.ts';
import { keepNewest } from '../lib/map.ts';

const INTERVAL_MS: Millis = 10_000;
/** Subjects remembered; beyond it the oldest is forgotten, and told again if it comes back. */
const SUBJECTS = 256;

type Entry = { toldMs: Millis; kept: number };

export class RefusalLog {
  readonly #entries = new Map<string, Entry>();

  /** The text to tell, or null when this refusal is kept back. */
  tell(code: string, subject: string, detail: string, now: Millis): string | null {
    const key = `${code} ${subject}`;
    const entry = this.#entries.get(key);
    if (entry !== undefined && now - entry.toldMs < INTERVAL_MS) {
      entry.kept += 1;
      return null;
    }
    this.#entries.delete(key);
    keepNewest(this.#entries.set(key, { toldMs: now, kept: 0 }), SUBJECTS);
    const kept = entry === undefined || entry.kept === 0 ? '' : ` (${entry.kept} more like this)`;
    return `${subject}: ${detail}${kept}`;
  }
}
