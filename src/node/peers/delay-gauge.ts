/**
 * Measures how late this node's timers fire, and answers the leader's question about its delays.
 * The gauge remembers its worst pause for one to two hours, so a new leader learns of it too.
 */
import { MOST_DELAYS } from '../../config/measured-times.ts';
import type { Millis } from '../../lib/ids.ts';
import { median } from '../../lib/samples.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type GaugeEvent =
  | OfKind<NodeEvent, 'deadline' | 'woke-late' | 'measure'>
  | OfKind<Effect, 'wake-at'>;

/** A daemon is slow while it loads and compiles its code. That says nothing about the machine. */
const WARM_UP_MS = 10_000;
const PERIOD_MS = 3_600_000;
/** No measured times could tolerate a longer pause. It is a failure, not a delay. */
const LONGEST_PAUSE_MS = 3 * MOST_DELAYS.latenessMs;

export class DelayGauge {
  private readonly node: NodeContext;
  private dueMs: Millis = Infinity;
  private periodBeganMs: Millis;
  private worstMs: Millis = 0;
  private worstBeforeMs: Millis = 0;

  constructor(node: NodeContext, now: Millis) {
    this.node = node;
    this.periodBeganMs = now + WARM_UP_MS;
  }

  step(event: GaugeEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'wake-at':
        this.dueMs = Math.max(now, event.atMs);
        return [];
      case 'deadline':
        this.note(now - this.dueMs, now);
        return [];
      case 'woke-late':
        this.note(event.byMs, now);
        return [];
      case 'measure': {
        const latenessMs = Math.max(this.worstMs, this.worstBeforeMs);
        const syncMs = median(this.node.raft.syncsMs);
        const head = { ...event, from: event.to, to: event.from };
        return [{ kind: 'send', message: { ...head, kind: 'measure-reply', latenessMs, syncMs } }];
      }
    }
  }

  private note(lateMs: Millis, now: Millis): void {
    if (now < this.periodBeganMs || lateMs > LONGEST_PAUSE_MS) return;
    if (now >= this.periodBeganMs + PERIOD_MS) {
      this.periodBeganMs = now;
      this.worstBeforeMs = this.worstMs;
      this.worstMs = 0;
    }
    this.worstMs = Math.max(this.worstMs, lateMs);
  }
}
