/**
 * Judges a read replica by its stream and its lag. Pure.
 *
 * Each finding is only a warning. The cause lies in the primary, the network or the replica's settings, and no restart
 * or failover changes those. A text has no figure that changes, because each new text is a new alert.
 *
 * The lag is the time since the replica has learnt of a position of the primary that it has still not replayed. So it
 * needs no clock of another machine, and an idle primary causes none.
 */
import type { Millis } from '../../lib/ids.ts';
import { OK, type Outcome } from '../agent.ts';

/** Positions count the bytes of the primary's log. */
type Progress = {
  /** The newest position that the replica has heard of. */
  readonly known: bigint;
  readonly replayed: bigint;
  /** The replica's own settings delay its replay by this much. */
  readonly delayMs: Millis;
  /** Why it would lag. */
  readonly cause: string;
};

export type Stream =
  /** The server has only just started, or does not tell. Its probe judges that. */
  | { readonly kind: 'unknown' }
  | { readonly kind: 'promoted' }
  | { readonly kind: 'broken'; readonly cause: string }
  | ({ readonly kind: 'streaming' } & Progress);

const behind = (detail: string): Outcome => ({
  status: 190,
  code: 'SERVICE_REPLICA_BEHIND',
  detail,
});

const PROMOTED: Outcome = {
  status: 190,
  code: 'SERVICE_REPLICA_PROMOTED',
  detail: 'this read replica was promoted, and no longer follows its primary',
};

/** Follows one run of one server. */
export class StreamWatch {
  /** Positions that are not replayed yet, the oldest first. At most one of them is overdue. */
  #pending: readonly { readonly position: bigint; readonly sinceMs: Millis }[] = [];

  judge(stream: Stream, { now, maxLagMs }: { now: Millis; maxLagMs: Millis }): Outcome {
    switch (stream.kind) {
      case 'unknown':
        return OK;
      case 'promoted':
        return PROMOTED;
      case 'broken':
        return behind(`it does not stream: ${stream.cause}`);
      case 'streaming':
        return this.#isOverdue(stream, now, now - maxLagMs - stream.delayMs)
          ? behind(`it lags by more than max-lag: ${stream.cause}`)
          : OK;
    }
  }

  #isOverdue({ known, replayed }: Progress, now: Millis, dueSinceMs: Millis): boolean {
    const pending = [...this.#pending, { position: known, sinceMs: now }].filter(
      ({ position }) => position > replayed,
    );
    const overdue = pending.findLastIndex(({ sinceMs }) => sinceMs < dueSinceMs);
    this.#pending = pending.slice(Math.max(0, overdue));
    return overdue >= 0;
  }
}
