/**
 * Looks again and again whether another user can change this node's own files (`linux/host/own-files.ts`). A node that
 * has run before must come up all the same, so each heartbeat only carries the result, for an alert.
 */
import type { Clock } from '../../../lib/clock.ts';
import type { Millis } from '../../../lib/ids.ts';
import { shortened } from '../../../lib/shortened.ts';

const LOOK_EVERY_MS: Millis = 10_000;
/** A heartbeat takes no longer text. */
const LONGEST_PATH = 255;

export class ExposureWatch {
  /** Null: only root can change the files. */
  exposed: string | null = null;
  readonly #clock: Clock;
  readonly #look: () => Promise<string | null>;
  readonly #stopped = new AbortController();

  /** `look` never rejects. */
  constructor(clock: Clock, look: () => Promise<string | null>) {
    this.#clock = clock;
    this.#look = look;
  }

  start(): void {
    this.#repeat().catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) throw error;
    });
  }

  stop(): void {
    this.#stopped.abort();
  }

  async #repeat(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const exposed = await this.#look();
      this.exposed = exposed && shortened(exposed, LONGEST_PATH);
      await this.#clock.after(LOOK_EVERY_MS, signal);
    }
  }
}
