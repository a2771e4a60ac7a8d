/**
 * What a group does before a planned stop, while it still serves: it flushes its data (`owner/io/flusher.ts`), and then
 * waits for its turn (`stop-turns.ts`). Both have a deadline, and the stop depends on neither.
 *
 * A group may flush before it is asked to stop, because groups that start after it must stop first.
 */
import type { GroupId, Millis } from '../../lib/ids.ts';
import { flushTimeoutMs } from '../../planner/stop-budget.ts';
import { type Effect, type GroupContext, log } from '../effects.ts';

type Flush =
  | { readonly kind: 'none' }
  | { readonly kind: 'running'; readonly untilMs: Millis }
  | { readonly kind: 'ended'; readonly atMs: Millis };

/** `release`: the log has ordered the stop, so the next daemon would know of it too. `leave`: this daemon ends. */
export type StopRequest = { readonly trigger: 'release' | 'leave'; readonly byMs: Millis };

/** A flush that has ended this recently is not repeated, because other groups may be down and wait for this one. */
export const FLUSH_LASTS_MS: Millis = 30_000;

export class PlannedStop {
  /** Null: no stop is wanted, or it has begun. */
  request: StopRequest | null = null;
  private flush: Flush = { kind: 'none' };
  private readonly group: GroupId;

  constructor(group: GroupId) {
    this.group = group;
  }

  get isFlushing(): boolean {
    return this.flush.kind === 'running';
  }

  get awaitsTurn(): boolean {
    return this.request !== null && !this.isFlushing;
  }

  get nextDeadlineMs(): Millis {
    const flushMs = this.flush.kind === 'running' ? this.flush.untilMs : Infinity;
    return Math.min(flushMs, this.request?.byMs ?? Infinity);
  }

  /** The first deadline counts, and a `leave` cannot be taken back. */
  ask({ trigger, byMs }: StopRequest): void {
    if (this.request?.trigger !== 'leave')
      this.request = { trigger, byMs: this.request?.byMs ?? byMs };
  }

  /** none | ended long ago -> running. `leftOut` names the resources that are down or in maintenance. */
  beginFlush(context: GroupContext, leftOut: readonly string[], now: Millis): readonly Effect[] {
    const { flush } = this;
    if (flush.kind === 'running') return [];
    if (flush.kind === 'ended' && now < flush.atMs + FLUSH_LASTS_MS) return [];
    this.flush = { kind: 'running', untilMs: now + flushTimeoutMs(context.resources) };
    const resources = context.resources.filter(({ name }) => !leftOut.includes(name));
    return [{ kind: 'flush', context, resources }];
  }

  /** running -> ended. `detail` says why the flush is incomplete, or is empty. */
  endFlush(detail: string, now: Millis): readonly Effect[] {
    if (!this.isFlushing) return [];
    this.flush = { kind: 'ended', atMs: now };
    const facts = { group: this.group, detail };
    return detail === '' ? [] : [log('warn', 'the flush before the stop is incomplete', facts)];
  }

  /** running -> ended, if its time is over. */
  limitFlush(now: Millis): readonly Effect[] {
    const isLate = this.flush.kind === 'running' && now >= this.flush.untilMs;
    return isLate ? this.cancelFlush('it takes too long', now) : [];
  }

  /** The stop begins, or is left to the next daemon. `detail` is as in `endFlush`. */
  end(detail: string, now: Millis): readonly Effect[] {
    this.request = null;
    return this.cancelFlush(detail, now);
  }

  private cancelFlush(detail: string, now: Millis): readonly Effect[] {
    if (!this.isFlushing) return [];
    return [{ kind: 'cancel-flush', group: this.group }, ...this.endFlush(detail, now)];
  }
}
