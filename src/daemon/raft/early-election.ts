/**
 * Raft's election timeout is long, so that a slow leader stays in office. A node without a leader need not wait for it.
 *
 * - A follower forgets a leader that is dark or proven dead. The voters notice that at different moments. So a voter
 *   that has already refused a pre-vote campaigns at once: the asker is ready to vote.
 * - A node repeats a failed election after a pause that doubles. It begins again when it reaches another peer.
 *
 * Pre-votes change no term, so none of this can depose a leader.
 */
import type { Millis } from '../../lib/ids.ts';
import { Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type ElectionEvent =
  | OfKind<Effect, 'node-changed' | 'leadership'>
  | OfKind<NodeEvent, 'start' | 'deadline' | 'message' | 'durable'>;

const HURRY: Effect = { kind: 'raft', event: { kind: 'hurry' } };
const FIRST_PAUSE_GAPS = 4;

export class EarlyElection extends Part<'config' | 'raft' | 'members'> {
  nextDeadlineMs: Millis = Infinity;
  private pauseMs: Millis = 0;
  /** The term in which the pauses began. */
  private term = 0;
  /** A pre-vote has come since the leader's last message. */
  private wasAsked = false;

  step(event: ElectionEvent, now: Millis): readonly Effect[] {
    const { raft, config } = this.node;
    switch (event.kind) {
      case 'message':
        if (event.message.kind === 'pre-vote') this.wasAsked = true;
        if (event.message.kind === 'append') this.wasAsked = false;
        return [];
      case 'node-changed':
        if (event.state === 'alive') this.begin(now);
        if (event.state === 'alive' && raft.role === 'leader') return [HURRY];
        if (event.node !== raft.leader || !(event.proof || event.isDark)) return [];
        return [{ kind: 'raft', event: { kind: 'forget-leader', isLast: this.wasAsked } }];
      case 'deadline': {
        if (now < this.nextDeadlineMs) return [];
        // A real vote needs the disks, which may be slow.
        const { heartbeatMs, electionTimeoutMs } = config.timeouts;
        const longestMs = raft.term > this.term ? electionTimeoutMs : heartbeatMs;
        this.pauseMs = Math.min(2 * this.pauseMs, longestMs);
        this.wait(now);
        return raft.isWriting || this.pauseMs === electionTimeoutMs ? [] : [HURRY];
      }
      default:
        if (this.nextDeadlineMs === Infinity) this.begin(now);
        else this.wait(now);
        return [];
    }
  }

  private begin(now: Millis): void {
    this.pauseMs = FIRST_PAUSE_GAPS * this.node.config.timeouts.electionGapMs;
    this.term = this.node.raft.term;
    this.wait(now);
  }

  private wait(now: Millis): void {
    const { raft, members, config } = this.node;
    if (raft.leader !== null) this.nextDeadlineMs = Infinity;
    else this.nextDeadlineMs = now + this.pauseMs + members.rank() * config.timeouts.electionGapMs;
  }
}
