/**
 * Sends this node's heartbeats to every peer over every interconnect. Jitter keeps the nodes from
 * sending at the same moment.
 *
 * A new connection gets a heartbeat at once. A paused machine compares the clock in it with its own, and
 * so notices the pause (P4). News leaves soon, but after the takeover that may have caused it.
 */
import { soonMs } from '../../cluster/timing.ts';
import { GroupStatusSender } from '../../detector/group-status.ts';
import { MOST_WAITS } from '../../detector/heartbeat.ts';
import type { Millis } from '../../lib/ids.ts';
import type { Random } from '../../lib/random.ts';
import { type Context, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type Node = Context<'config' | 'members' | 'detection' | 'pulse' | 'leader'>;

type SenderEvent =
  | OfKind<NodeEvent, 'deadline' | 'beat' | 'link' | 'durable' | 'marked' | 'turn-ended'>
  | OfKind<
      Effect,
      'report-changed' | 'link-changed' | 'peer-reached' | 'timeouts' | 'heartbeat-due'
    >;

/** Jitter shortens the interval by up to an eighth. BFD allows a quarter (RFC 5880 §6.8.7). */
const JITTER_DIVISOR = 8;

export class HeartbeatSender extends Part<keyof Node> {
  nextDeadlineMs: Millis = 0;
  private readonly random: Random;
  private readonly groupStatus = new GroupStatusSender();
  private sequence = 0;

  constructor(node: Node, random: Random) {
    super(node);
    this.random = random;
  }

  step(event: SenderEvent, now: Millis): readonly Effect[] {
    switch (event.kind) {
      case 'deadline':
        return this.isDue(now) ? [{ kind: 'heartbeat-due' }] : [];
      case 'heartbeat-due':
      case 'beat':
        return this.isDue(now) ? this.send(event, now) : [];
      case 'link':
        return event.state === 'open' ? this.send(event, now) : [];
      case 'marked':
        return this.sendBy(now);
      case 'peer-reached':
        if (event.wasLost) return this.sendBy(now);
        break;
      case 'turn-ended':
        if (!this.groupStatus.isBehind(this.node.detection.groupStatus(now).revision)) return [];
        break;
      case 'report-changed':
        this.groupStatus.changed(event.group);
    }
    return this.sendBy(now + soonMs(this.node.config.timeouts));
  }

  private sendBy(atMs: Millis): readonly Effect[] {
    this.nextDeadlineMs = Math.min(this.nextDeadlineMs, atMs);
    return [];
  }

  private send(event: SenderEvent, now: Millis): readonly Effect[] {
    const { config, detection, members, pulse, leader } = this.node;
    const report = { ...detection.signOfLife(now), ...pulse.promise, sequence: ++this.sequence };
    if (event.kind === 'link') {
      this.groupStatus.again();
      const heartbeat = { ...report, ...this.groupStatus.nothing() };
      return [{ kind: 'send-heartbeat', to: [event.node], over: [event.over], heartbeat }];
    }
    const { heartbeatMs } = config.timeouts;
    const jitterMs = this.random.below(Math.max(1, Math.floor(heartbeatMs / JITTER_DIVISOR)));
    this.nextDeadlineMs = now + heartbeatMs - jitterMs;
    const piece = this.groupStatus.next(detection.groupStatus(now), config.timeouts, now);
    const waits = leader.waitTimes(now).slice(0, MOST_WAITS);
    const heartbeat = { ...report, ...piece, ...(waits.length > 0 && { waits }) };
    return [{ kind: 'send-heartbeat', to: members.peers, over: config.interconnects, heartbeat }];
  }

  isDue(now: Millis): boolean {
    return now >= this.nextDeadlineMs;
  }
}
