/** Compaction, and snapshots sent and received: src/raft/install.ts, log.ts, sending.ts. */
import type { Mutant } from '../mutant.ts';

const install = 'src/raft/install.ts';
const tests = 'test/raft/snapshot.test.ts';

export const SNAPSHOTS: readonly Mutant[] = [
  {
    name: 'snapshot-acknowledged-before-durable',
    file: install,
    find: 'if (!done && identityIsDurable(state)) sendNow',
    replace: 'if (identityIsDurable(state)) sendNow',
    breaks: 'Raft figure 2: stable storage is updated before the answer',
    caughtBy: { file: tests, test: 'in one durable write' },
  },
  {
    name: 'old-write-vouches-past-a-snapshot',
    file: install,
    find: '  state.writes.truncated(state.commitIndex + 1);\n',
    replace: '',
    breaks:
      'etcd-io/raft, async_storage_writes_append_aba_race: a late answer vouches for what it wrote',
    caughtBy: { file: tests, test: 'entries that the snapshot replaced are not taken for durable' },
  },
  {
    name: 'compaction-before-what-is-applied',
    file: 'src/raft/core.ts',
    find: 'assert(index <= state.appliedIndex,',
    replace: 'assert(index >= 0,',
    breaks: 'Raft §7: a snapshot covers what the state machine holds',
    caughtBy: { file: tests, test: 'a compaction before what was applied is a bug' },
  },
  {
    name: 'compaction-keeps-nothing',
    file: 'src/raft/log.ts',
    find: 'for (let bytes = 0; base > lowest; base -= 1) {',
    replace: 'for (let bytes = 0; base > Math.max(lowest, index); base -= 1) {',
    breaks: 'Consensus: who lags a little gets entries and not the whole state machine',
    caughtBy: { file: tests, test: 'keeping entries for those who lag a little' },
  },
  {
    name: 'second-stream-of-chunks',
    file: 'src/raft/replication.ts',
    find: 'if (reply.offset !== expected || !transmission.awaiting) return;',
    replace: 'if (reply.offset > expected) return;',
    breaks: 'Consensus: chunks go out one at a time',
    caughtBy: { file: tests, test: 'a repeated answer brings no second chunk' },
  },
  {
    name: 'lost-chunk-stays-lost',
    file: 'src/raft/sending.ts',
    find: '  transmission.offset = transmission.resumeAt;\n  transmission.awaiting = false;\n',
    replace: '',
    breaks: 'Raft §7: a chunk that was lost is sent again',
    caughtBy: { file: tests, test: 'a lost chunk is sent again with a heartbeat' },
  },
];
