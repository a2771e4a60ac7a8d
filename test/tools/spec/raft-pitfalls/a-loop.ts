/** The driver's Raft loop of node1 in a cluster of three, with a log whose writes end when told to. */

import type { Effect } from '../../../../src/daemon/effects.ts';
import { RaftLoop, type RaftLoopEvent } from '../../../../src/daemon/raft/raft-loop.ts';
import { seededRandom } from '../../../../src/lib/random.ts';
import type { RaftMessage } from '../../../../src/raft/types.ts';
import { ofKind, TURN_ENDED } from '../../../daemon/a-node.ts';
import { EMPTY_DISK } from '../../../daemon/raft/io/memory-log-store.ts';
import { configuration, type Incoming, OPTIONS } from '../../../raft/bench.ts';

export class ALoop {
  readonly loop: RaftLoop;
  readonly sent: RaftMessage[] = [];
  /** The marks of the writes that are not yet durable. */
  readonly writes: number[] = [];
  now = 1_000;

  constructor(voters = ['node1', 'node2', 'node3']) {
    const options = { ...OPTIONS, id: 'node1' };
    const start = { options, restored: EMPTY_DISK, bootstrap: configuration(voters) };
    this.loop = new RaftLoop({ ...start, random: seededRandom(1) }, this.now);
  }

  step(event: RaftLoopEvent): readonly Effect[] {
    const effects = this.loop.step(event, this.now);
    this.sent.push(...ofKind(effects, 'send-raft').map(({ message }) => message));
    this.writes.push(...ofKind(effects, 'persist').map(({ batch }) => batch.mark));
    return effects;
  }

  receive(message: Incoming): void {
    this.step({ kind: 'message', message: { ...message, to: 'node1' } as RaftMessage });
    this.step(TURN_ENDED);
  }

  /** Everything that was written so far is on the disk, and the loop hears of it. */
  sync(): void {
    for (const mark of this.writes.splice(0)) this.step({ kind: 'durable', mark });
  }

  /** Time passes, and the loop does what is due. */
  elapse(ms: number): void {
    for (const until = this.now + ms; this.now < until;) {
      this.now = Math.min(until, Math.max(this.now + 1, this.loop.nextDeadlineMs));
      this.step({ kind: 'deadline' });
    }
  }

  lead(): void {
    this.elapse(500);
    const granted = { from: 'node2', term: 1, granted: true, quietMs: 500 } as const;
    this.receive({ kind: 'pre-vote-reply', ...granted });
    this.sync();
    this.receive({ kind: 'vote-reply', ...granted });
    if (this.loop.role !== 'leader') throw new Error(`is ${this.loop.role}`);
    this.sent.length = 0;
  }

  /** Node2 answers the newest question. */
  echo(): void {
    const asked = this.sent.findLast(({ kind, to }) => kind === 'append' && to === 'node2');
    const readId = asked?.kind === 'append' ? asked.readId : 0;
    const reply = { kind: 'append-reply', matchIndex: 0, conflict: null, readId } as const;
    this.receive({ ...reply, from: 'node2', term: 1 });
  }
}
