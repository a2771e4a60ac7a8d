/** A server's link to its witness. Reference: src/raft/witness/README.md. */
import type { Mutant } from './mutant.ts';

const link = 'src/daemon/consensus/witness-link.ts';
const file = 'test/daemon/consensus/witness-link.test.ts';

export const WITNESS_LINK: readonly Mutant[] = [
  {
    name: 'deposed-by-the-witness-keeps-its-leases',
    file: link,
    find: 'reply.term > this.node.raft.term',
    replace: 'false',
    breaks: 'Rule 9: a leader that the witness deposes voids its leases at once.',
    caughtBy: { file, test: 'voids its leases before Raft learns' },
  },
  {
    name: 'round-of-the-witness-forgotten',
    file: link,
    find: 'this.engagement?.counted(now);',
    replace: '',
    breaks: 'Rule 7: the leader ends the counting after each server has answered a later round.',
    caughtBy: { file, test: 'releases the witness only after' },
  },
  {
    name: 'answer-of-the-old-witness-counts',
    file: link,
    find: "if (this.command === 'sent') this.command = 'stale';",
    replace: '',
    breaks: 'Rule 4: a reply comes only from the record of the present voter.',
    caughtBy: { file, test: 'makes the answer of the old witness worthless' },
  },
  {
    name: 'deposed-leader-voids-the-record',
    file: link,
    find: '(this.record?.term ?? Infinity) <= term && ',
    replace: '',
    breaks: 'Rule 8: an entry that was signed in a later term is no forgery.',
    caughtBy: { file, test: 'shows a leader of an older term only' },
  },
  {
    name: 'deposed-leader-replaces-the-record',
    file: link,
    find: ' && record.creator.term <= raft.term',
    replace: '',
    breaks: "A deposed leader spares its successor's record.",
    caughtBy: { file, test: 'keeps the record of the successor' },
  },
  {
    name: 'record-replaced-before-its-voter-is-gone',
    file: link,
    find: 'configurationIndex <= commitIndex && ',
    replace: '',
    breaks: 'A leader replaces a record only after the removal of its voter is committed.',
    caughtBy: { file, test: 'has not committed the removal' },
  },
  {
    name: 'record-of-another-cluster-replaced',
    file: link,
    find: "return creator === 'removed' ||",
    replace: "return creator !== 'member' ||",
    breaks: 'A leader never writes over the record of another cluster.',
    caughtBy: { file, test: 'keeps the record of another cluster' },
  },
  {
    name: 'stopping-leader-bars-the-other-server',
    file: link,
    find: "stance === 'ask' ? message : withoutPlace(message)",
    replace: 'message',
    breaks: 'P6: a server that is cut off and cannot serve has nothing signed.',
    caughtBy: { file: 'test/daemon/consensus/deference.test.ts', test: 'has nothing signed' },
  },
  {
    name: 'an-outdated-node-elects-itself',
    file: 'src/daemon/driver.ts',
    find: '.filter((output) => guard?.permits(output) ?? true)',
    replace: '',
    breaks: 'An outdated daemon writes and sends no entry.',
    caughtBy: { file: 'test/tools/simulation/witness.test.ts', test: 'knows that it is outdated' },
  },
];
