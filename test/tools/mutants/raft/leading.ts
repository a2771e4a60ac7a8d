/** Taking office, appending, committing, sending: a leader's side. */
import type { Mutant } from '../mutant.ts';

const leadership = 'src/raft/leadership.ts';
const progress = 'src/raft/progress.ts';
const replication = 'test/raft/replication.test.ts';

export const LEADING: readonly Mutant[] = [
  {
    name: 'no-no-op',
    file: leadership,
    find: "  appendOwn(state, lead, { kind: 'no-op', index: log.lastIndex + 1, term: state.term });\n",
    replace: '',
    breaks: 'Raft §8: a new leader begins with an entry of its own',
    caughtBy: { file: replication, test: '§5.2 appends a no-op' },
  },
  {
    name: 'own-append-counts-before-durable',
    file: leadership,
    find: 'voter === options.id ? writes.durableIndex :',
    replace: 'voter === options.id ? Math.max(writes.durableIndex, log.lastIndex) :',
    breaks: 'thesis §10.2.1: a leader counts its own append when it is durable',
    caughtBy: { file: replication, test: 'its own append counts only when it is durable' },
  },
  {
    name: 'uncommitted-bytes-only-grow',
    file: leadership,
    find: '  lead.uncommittedBytes -= log.bytesOf(state.commitIndex + 1, reached);\n',
    replace: '',
    breaks: 'Consensus: the bound on uncommitted bytes is on those that are uncommitted',
    caughtBy: { file: replication, test: 'refuses proposals when too much is uncommitted' },
  },
  {
    name: 'uncommitted-bytes-unbounded',
    file: leadership,
    find: 'if (lead.uncommittedBytes > 0 && bytes > options.maxUncommittedBytes) {',
    replace: 'if (lead.uncommittedBytes > 0 && bytes < 0) {',
    breaks: 'Consensus: what is uncommitted is bounded',
    caughtBy: { file: replication, test: 'refuses proposals when too much is uncommitted' },
  },
  {
    name: 'window-ignored',
    file: progress,
    find: 'this.inflight.length < maxInflight;',
    replace: 'maxInflight > 0;',
    breaks: 'thesis §10.2.2, Consensus: appends under way are bounded',
    caughtBy: { file: replication, test: 'sends no more than the window' },
  },
  {
    name: 'commit-waits-for-the-heartbeat',
    file: 'src/raft/sending.ts',
    find: 'progress.toldCommit >= state.commitIndex) return;',
    replace: 'progress.toldCommit >= 0) return;',
    breaks: 'Ownership and lease: a new commit index is told at once',
    caughtBy: { file: replication, test: 'commits with a majority, and tells the others at once' },
  },
];
