/** Changes of voters and learners: src/raft/change.ts, src/raft/configuration.ts. */
import type { Mutant } from '../mutant.ts';

const change = 'src/raft/change.ts';
const configuration = 'src/raft/configuration.ts';
const leadership = 'src/raft/leadership.ts';
const tests = 'test/raft/change.test.ts';
const replication = 'test/raft/replication.test.ts';

export const MEMBERSHIP: readonly Mutant[] = [
  {
    name: 'joint-configuration-left-before-the-first-commit',
    file: change,
    find: 'if (inForce.outgoing.length === 0 || commitIndex < index || !hasCommittedInTerm(state)) return;',
    replace: 'if (inForce.outgoing.length === 0 || commitIndex < index) return;',
    breaks: 'raft-dev 2015 (Ongaro): no change before the first commit of the term',
    caughtBy: {
      file: tests,
      test: 'leaves a joint configuration that was committed before its term',
    },
  },
  {
    name: 'second-change-while-one-is-pending',
    file: change,
    find: "  if (index > state.commitIndex || inForce.outgoing.length > 0) return 'CHANGE_PENDING';\n",
    replace: "  if (index < 0 || inForce.voters.length === 0) return 'CHANGE_PENDING';\n",
    breaks: 'thesis §4.1: one change at a time',
    caughtBy: { file: tests, test: 'refuses it while another one is not finished' },
  },
  {
    name: 'change-before-the-first-commit',
    file: change,
    find: "  return hasCommittedInTerm(state) ? null : 'TERM_NOT_COMMITTED';",
    replace: '  return null;',
    breaks: 'raft-dev 2015 (Ongaro): no change before the first commit of the term',
    caughtBy: { file: tests, test: 'refuses it before it has committed an entry of its term' },
  },
  {
    name: 'voters-replaced-in-one-step',
    file: change,
    find: 'outgoing: sameVoters ? [] : voters',
    replace: 'outgoing: []',
    breaks: 'Raft §6: voters change through a joint configuration',
    caughtBy: { file: tests, test: 'is joint when voters differ' },
  },
  {
    name: 'no-voter-stays',
    file: change,
    find: 'if (!sameVoters && !target.voters.some((node) => voters.includes(node))) {',
    replace: 'if (!sameVoters && target.voters.length === 0) {',
    breaks: 'Consensus: at least one voter stays',
    caughtBy: { file: tests, test: 'is refused when not one voter would stay' },
  },
  {
    name: 'removed-node-is-never-told',
    file: change,
    find: '  if (commitIndex < configurations.index) return;\n',
    replace: '  if (commitIndex < 0) return;\n',
    breaks: 'thesis §4.2.3: a removed node that is never told campaigns against the others',
    caughtBy: { file: tests, test: 'tells the removed node of its removal, and then no more' },
  },
  {
    name: 'removed-leader-stays',
    file: leadership,
    find: '  if (!isVoter(configurations.inForce, options.id)) stepDownInFavour(state, role);\n',
    replace: '  if (options.id === null) stepDownInFavour(state, role);\n',
    breaks: 'Raft §6: a leader that is left out steps down',
    caughtBy: { file: tests, test: 'steps down when it removed itself' },
  },
  {
    name: 'left-out-before-the-commit-and-silent',
    file: 'src/raft/election.ts',
    find: 'return index > commitIndex && isVoter(configurations.at(index - 1), options.id);',
    replace: 'return index < 0 && isVoter(configurations.at(index - 1), options.id);',
    breaks: 'thesis §4.2.2: who is left out by an uncommitted entry may have to campaign',
    caughtBy: { file: replication, test: 'thesis §4.2.2 until then it may have to campaign' },
  },
  {
    name: 'left-out-and-campaigns',
    file: 'src/raft/election.ts',
    find: 'return index > commitIndex && isVoter(configurations.at(index - 1), options.id);',
    replace:
      'return index > 0 && commitIndex >= 0 && isVoter(configurations.at(index - 1), options.id);',
    breaks: 'Raft §6: who is no voter, and never will be again, does not campaign',
    caughtBy: { file: replication, test: '§6 a node that is left out does not campaign' },
  },
  {
    name: 'configuration-forgotten-at-restart',
    file: 'src/raft/core.ts',
    find: '    for (const entry of entries) configurations.appended(entry);\n',
    replace: '',
    breaks: 'Raft §6: the last configuration of the log is in force',
    caughtBy: { file: replication, test: '§6 a restarted node takes the last one of its log' },
  },
  {
    name: 'snapshot-does-not-replace-the-configuration',
    file: configuration,
    find: '    this.later = [];\n',
    replace: '',
    breaks: 'Raft §7: a snapshot brings the configuration as of its last entry',
    caughtBy: {
      file: 'test/raft/snapshot.test.ts',
      test: 'an install forgets a configuration of the log',
    },
  },
  {
    name: 'snapshot-with-another-configuration-taken',
    file: 'src/raft/core.ts',
    find: 'isSameConfiguration(inForce, snapshot.meta.configuration)',
    replace: 'isSameConfiguration(inForce, inForce)',
    breaks: 'Raft §7: a snapshot holds the configuration as of its last entry',
    caughtBy: {
      file: 'test/raft/snapshot.test.ts',
      test: 'a snapshot with the configuration in force instead of that of its place',
    },
  },
  {
    name: 'snapshot-saves-the-wrong-configuration',
    file: 'src/raft/core.ts',
    find: 'return { index, term, configuration: configurations.at(index) };',
    replace: 'return { index, term, configuration: configurations.inForce };',
    breaks: 'Raft §7: a snapshot holds the configuration as of its last entry',
    caughtBy: {
      file: 'test/raft/snapshot.test.ts',
      test: 'a snapshot holds the configuration as of its last entry',
    },
  },
];
