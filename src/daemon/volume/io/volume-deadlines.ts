/**
 * Tells the guardian when to suspend each volume. The daemon also watches the deadlines that the guardian has, in case
 * the guardian hangs or is killed. A deadline that no guardian has acknowledged extends nothing.
 */
import type { RegisteredVolume } from '../../../lease/guardian/messages.ts';
import { VolumeGuard, type VolumeGuardOptions } from '../../../lease/guardian/volume-guard.ts';
import { HoldfastError } from '../../../lib/error.ts';
import type { Millis } from '../../../lib/ids.ts';
import { withDeadline } from '../../../linux/deadline.ts';

type Options = Pick<VolumeGuardOptions, 'clock' | 'suspend' | 'log'> & {
  readonly send: (message: RegisteredVolume) => void;
};

const ANSWER_LIMIT_MS: Millis = 2_000;
/** In place of a request's id. */
const INHERITED = 0;

export class VolumeDeadlines {
  readonly #options: Options;
  readonly #ownGuard: VolumeGuard;
  /** By lock table: the last message, for a new guardian. */
  readonly #last = new Map<string, RegisteredVolume>();
  readonly #unanswered = new Map<number, () => void>();
  #lastRequestId = 0;

  constructor(options: Options) {
    this.#options = options;
    this.#ownGuard = new VolumeGuard({ ...options, holdMonitor: () => {}, remember: () => {} });
  }

  /** Resolves when the guardian has acknowledged. Null ends the guard. @throws HoldfastError VOLUME_TIMEOUT */
  async set(table: string, serveUntilMs: Millis | null): Promise<void> {
    const { clock, send } = this.#options;
    const requestId = ++this.#lastRequestId;
    const message = { kind: 'register-volume', requestId, table, serveUntilMs } as const;
    this.#last.set(table, message);
    send(message);
    await withDeadline<void>({
      clock,
      timeoutMs: ANSWER_LIMIT_MS,
      work: () => new Promise((resolve) => this.#unanswered.set(requestId, resolve)),
      late: () => {
        throw new HoldfastError('VOLUME_TIMEOUT', { detail: 'the guardian does not answer' });
      },
    }).finally(() => this.#unanswered.delete(requestId));
    this.#ownGuard.register(message);
  }

  acknowledged(requestId: number): void {
    this.#unanswered.get(requestId)?.();
  }

  /** A guardian has started. `inherited`: the deadlines that it has from the guardian of an earlier daemon. */
  guardianReady(inherited: readonly RegisteredVolume[]): void {
    for (const message of this.#last.values()) this.#options.send(message);
    for (const message of inherited.filter(({ table }) => !this.#last.has(table))) {
      this.#last.set(message.table, { ...message, requestId: INHERITED });
      this.#ownGuard.register(message);
    }
  }

  /** The clock has stalled, so these deadlines come too late. The daemon may not know their volumes yet. */
  endInherited(): void {
    for (const last of this.#last.values()) {
      if (last.requestId !== INHERITED) continue;
      const message = { ...last, serveUntilMs: 0 };
      this.#last.set(last.table, message);
      this.#options.send(message);
      this.#ownGuard.register(message);
    }
  }

  stop(): void {
    this.#ownGuard.release();
  }
}
