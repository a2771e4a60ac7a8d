/** The leader asks all members for their delays twice a second, and times each round trip. */
import type { Delays } from '../../cluster/timing.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { median, withSample } from '../../lib/samples.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

const INTERVAL_MS = 500;

export class DelaySurvey {
  private readonly node: NodeContext;
  private requestId = 0;
  private askedMs: Millis = -Infinity;
  private readonly roundTripsMs = new Map<NodeId, readonly Millis[]>();
  private answers: Record<NodeId, Delays> = {};

  constructor(node: NodeContext) {
    this.node = node;
  }

  /** The answers to the last question. A member that is silent has none. */
  get observed(): Readonly<Record<NodeId, Delays>> {
    return this.answers;
  }

  isDue(now: Millis): boolean {
    return now >= this.askedMs + INTERVAL_MS;
  }

  ask(now: Millis): readonly Effect[] {
    const { config, incarnation, members } = this.node;
    this.askedMs = now;
    this.answers = {};
    const question = {
      kind: 'measure',
      from: config.node,
      requestId: ++this.requestId,
      incarnation,
    } as const;
    return members.all.map(({ node: to }) => ({ kind: 'send', message: { ...question, to } }));
  }

  hear(reply: OfKind<NodeEvent, 'measure-reply'>, now: Millis): void {
    const { from, requestId, incarnation, latenessMs, syncMs } = reply;
    if (requestId !== this.requestId || incarnation !== this.node.incarnation) return;
    // The first answer of a daemon is slow, so it must not be the median.
    const trips = withSample(this.roundTripsMs.get(from) ?? [0, 0], now - this.askedMs);
    this.roundTripsMs.set(from, trips);
    this.answers[from] = { latenessMs, roundTripMs: median(trips), syncMs };
  }
}
