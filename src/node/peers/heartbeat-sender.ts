/**
 * Sends this node's heartbeats to every peer over every interconnect. Jitter keeps the nodes from
 * sending at the same moment.
 *
 * A new connection gets a heartbeat at once. A paused machine compares the clock in it with its own, and
 * so notices the pause (P4).
 */
import { GroupStatusSender } from '../../failure-detection/group-status.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Random } from '../../lib/random.ts';
import type { NodeContext } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type SenderEvent =
  | OfKind<NodeEvent, 'deadline' | 'beat' | 'link'>
  | OfKind<Effect, 'report-changed'>;

/** Jitter shortens the interval by up to an eighth. BFD allows a quarter (RFC 5880 §6.8.7). */
const JITTER_DIVISOR = 8;

export class HeartbeatSender {
  nextDeadlineMs: Millis = 0;
  private readonly node: NodeContext;
  private readonly random: Random;
  private readonly groupStatus = new GroupStatusSender();
  private sequence = 0;

  constructor(node: NodeContext, random: Random) {
    this.node = node;
    this.random = random;
  }

  step(event: SenderEvent, now: Millis): readonly Effect[] {
    const { config, detection, members } = this.node;
    if (event.kind === 'report-changed') {
      this.groupStatus.changed(event.group);
      return [];
    }
    if (event.kind === 'link' ? event.state !== 'open' : !this.isDue(now)) return [];
    const report = { ...detection.signOfLife(now), sequence: ++this.sequence };
    if (event.kind === 'link') {
      this.groupStatus.again();
      const heartbeat = { ...report, ...this.groupStatus.nothing() };
      return [{ kind: 'send-heartbeat', to: [event.node], over: [event.over], heartbeat }];
    }
    const { heartbeatMs } = config.times;
    const jitterMs = this.random.below(Math.max(1, Math.floor(heartbeatMs / JITTER_DIVISOR)));
    this.nextDeadlineMs = now + heartbeatMs - jitterMs;
    const piece = this.groupStatus.next(detection.groupStatus(now), config.times, now);
    const heartbeat = { ...report, ...piece };
    return [{ kind: 'send-heartbeat', to: members.peers, over: config.interconnects, heartbeat }];
  }

  isDue(now: Millis): boolean {
    return now >= this.nextDeadlineMs;
  }
}
