/** Each rule of src/raft/witness/README.md, left out. */
import type { Mutant } from '../mutant.ts';

const record = 'src/raft/witness/record.ts';
const proxy = 'src/raft/witness/proxy.ts';
const signing = 'src/raft/witness/signing.ts';
const engagement = 'src/raft/witness/engagement.ts';
const explored = (test: string) => ({ file: 'test/raft/witness/exploration.test.ts', test });
const timed = (test: string) => ({ file: 'test/raft/witness/time.test.ts', test });

export const WITNESS: readonly Mutant[] = [
  {
    name: 'witness-votes-twice',
    file: record,
    find: ' && record.votedFor === from',
    replace: '',
    breaks: 'Consensus, witness rule 1: one vote in a term',
    caughtBy: explored('both campaign'),
  },
  {
    name: 'witness-forgets-its-vote',
    file: record,
    find: 'granted ? { term, votedFor: from } : null',
    replace: 'granted ? {} : null',
    breaks: 'Consensus, witness rule 1: the vote is in the record',
    caughtBy: explored('both campaign'),
  },
  {
    name: 'witness-follows-an-old-leader',
    file: record,
    find: 'if (term < record.term)',
    replace: 'if (term < 0)',
    breaks: 'Consensus, witness rule 1: no acknowledgement for an older term',
    caughtBy: explored('the leader goes on alone'),
  },
  {
    name: 'witness-signs-before-the-disk',
    file: signing,
    find: 'Math.min(reached, writes.durableIndex)',
    replace: 'Math.min(reached, Math.max(log.lastIndex, writes.durableIndex))',
    breaks: 'Consensus, witness rule 2: the leader has the place on its disk',
    caughtBy: explored('power loss'),
  },
  {
    name: 'witness-signs-before-the-others',
    file: signing,
    find: '?.match ?? 0',
    replace: '?.next ?? 0',
    breaks: 'Consensus, witness rule 2: the signature commits',
    caughtBy: explored('the witness joins'),
  },
  {
    name: 'witness-forgets-its-signature',
    file: record,
    find: '? place : record.signed',
    replace: '? record.signed : record.signed',
    breaks: 'Consensus, witness rule 3: the signature is in the record',
    caughtBy: explored('the leader goes on alone'),
  },
  {
    name: 'witness-votes-for-any-log',
    file: record,
    find: 'isFree && hasAllSigned(record, request)',
    replace: 'isFree',
    breaks: 'Consensus, witness rule 3: a candidate has all signed entries',
    caughtBy: explored('the leader goes on alone'),
  },
  {
    name: 'witness-replies-from-memory',
    file: proxy,
    find: 'guess.command === null ? READ : guess',
    replace:
      "guess.reply?.kind === 'append-reply' && guess.reply.readId > 2 ? { ...guess, command: null } : READ",
    breaks: 'Consensus, witness rule 4: a swap proves each round',
    caughtBy: explored('reads'),
  },
  {
    name: 'witness-takes-silence-for-success',
    file: proxy,
    find: "case 'failed':\n        return SILENCE;",
    replace: "case 'failed':\n        return { command: null, reply };",
    breaks: 'Consensus, witness rule 5: a swap without an answer is not done',
    caughtBy: explored('both campaign'),
  },
  {
    name: 'witness-is-not-sticky',
    file: record,
    find: 'const isLed = isMoving &&',
    replace: 'const isLed = !isMoving && isMoving &&',
    breaks: 'Consensus, witness rule 6: a candidate leaves a living leader alone',
    caughtBy: timed('has stood still'),
  },
  {
    name: 'witness-has-no-horizon',
    file: record,
    find: '? LONG_AGO_MS : 0',
    replace: '? LONG_AGO_MS : LONG_AGO_MS',
    breaks: 'Consensus, witness rule 7: a counted witness moves the horizon',
    caughtBy: timed('moves the horizon'),
  },
  {
    name: 'witness-released-by-an-old-leader',
    file: record,
    find: 'request.term < record.term ?',
    replace: 'request.term < 0 ?',
    breaks: 'Consensus, witness rule 7: an old leader cannot end the counting',
    caughtBy: timed('moves the horizon'),
  },
  {
    name: 'witness-released-too-early',
    file: engagement,
    find: 'contactMs > this.countedMs',
    replace: 'contactMs >= Math.min(0, this.countedMs)',
    breaks: 'Consensus, witness rule 7: each server has answered a later round',
    caughtBy: timed('a later round'),
  },
  {
    name: 'witness-asked-all-the-time',
    file: engagement,
    find: 'matchIndex <= 0 ||',
    replace: 'matchIndex >= 0 ||',
    breaks: 'Consensus, witness rule 2: a needless signature bars the other server',
    caughtBy: timed('silent or lags'),
  },
  {
    name: 'witness-believes-an-older-copy',
    file: proxy,
    find: 'wentBack(this.known, record)',
    replace: 'wentBack(record, record)',
    breaks: 'Consensus, witness rule 8: an older record is refused',
    caughtBy: explored('an older copy'),
  },
  {
    name: 'witness-older-copy-is-not-marked',
    file: proxy,
    find: 'change: { generation: null }',
    replace: 'change: null',
    breaks: 'Consensus, witness rule 8: an older record is marked as void',
    caughtBy: timed('void for both'),
  },
  {
    name: 'witness-of-any-generation',
    file: proxy,
    find: 'record?.generation !== this.generation',
    replace: "record === null || this.generation === ''",
    breaks: 'Consensus, witness rule 8: another generation is another voter',
    caughtBy: timed('without its own record'),
  },
];
