/**
 * Decides when a monitor asks a mounted file system for lost writes.
 *
 * Linux answers that question only together with a sync of the whole file system (`mount-writes.ts`), which would slow
 * a busy application down. But ext4 counts each failed write among its warnings, so it is asked when a count changes.
 * Other file systems have no such count. They are asked the less often, the longer the last sync took.
 *
 * Only the answer of the sync is a proof. A count that changes for another reason costs one sync, and a sync that
 * waits for the storage proves nothing.
 *
 * Reference: Linux fs/ext4/page-io.c, `ext4_end_bio`; fs/ext4/super.c, `ext4_warning_ratelimit`.
 */
import type { Clock } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { withDeadline } from '../deadline.ts';
import type { MountWrites } from './mount-writes.ts';

/** So the syncs take half a percent of the time. */
const PAUSE_PER_SYNC = 200;
/** By default, the kernel itself writes back what has been dirty for this long. */
const LONGEST_PAUSE_MS: Millis = 30_000;
/** For a kernel that loses a write without counting it. */
const PAUSE_WITH_COUNTS_MS: Millis = 300_000;

export type LostWriteOptions = {
  readonly writes: Pick<MountWrites, 'opened' | 'allArrived'>;
  readonly clock: Clock;
  /** A text that changes with each failed write. Null: the file system counts none. */
  readonly counts: () => string | null;
  /** The mount has just been made, so what it has counted so far is no trouble. */
  readonly isNew: boolean;
};

export class LostWriteWatch {
  readonly #options: LostWriteOptions;
  #state: 'whole' | 'syncing' | 'lost' = 'whole';
  /** From before the last sync. */
  #counts: string | null;
  #dueMs: Millis;

  constructor(options: LostWriteOptions) {
    this.#options = options;
    this.#counts = options.counts();
    this.#dueMs = options.clock.now() + (options.isNew ? this.#pauseMs(0) : 0);
  }

  /** Begins a sync if one is due, and waits for it for at most `waitMs`. A later call gets a late answer. */
  async isLost(waitMs: Millis): Promise<boolean> {
    const { clock, counts } = this.#options;
    const now = counts();
    if (this.#state === 'whole' && (now !== this.#counts || clock.now() >= this.#dueMs)) {
      this.#counts = now;
      await withDeadline({ clock, timeoutMs: waitMs, work: () => this.#sync(), late: () => {} });
    }
    return this.#state === 'lost';
  }

  async #sync(): Promise<void> {
    const { clock, writes } = this.#options;
    const beganMs = clock.now();
    this.#state = 'syncing';
    // A question that could not be asked proves no loss.
    const [opened, arrived] = await Promise.allSettled([writes.opened, writes.allArrived()]);
    const isAnswered = opened.status === 'fulfilled' && arrived.status === 'fulfilled';
    this.#state = isAnswered && !arrived.value ? 'lost' : 'whole';
    this.#dueMs = clock.now() + this.#pauseMs(clock.now() - beganMs);
  }

  #pauseMs(syncMs: Millis): Millis {
    if (this.#counts !== null) return PAUSE_WITH_COUNTS_MS;
    return Math.min(LONGEST_PAUSE_MS, PAUSE_PER_SYNC * syncMs);
  }
}
