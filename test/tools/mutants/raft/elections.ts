/** Pre-vote, vote, stickiness, and who may ask: src/raft/election.ts and what it leans on. */
import type { Mutant } from '../mutant.ts';

const file = 'src/raft/election.ts';
const tests = 'test/raft/election.test.ts';

export const ELECTIONS: readonly Mutant[] = [
  {
    name: 'pre-vote-without-log-check',
    file,
    find: `!hearsLeaderOtherThan(state, message.from) &&
    state.log.isUpToDate(message.lastIndex, message.lastTerm);`,
    replace: '!hearsLeaderOtherThan(state, message.from);',
    breaks: 'thesis §9.6: a pre-vote is granted by the checks of the vote',
    caughtBy: { file: tests, test: '§5.4.1 log 1,1,2 against a candidate at 2/2: false' },
  },
  {
    name: 'vote-without-log-check',
    file,
    find: `(state.role.kind === 'follower' || state.role.kind === 'pre-candidate') &&
    state.log.isUpToDate(lastIndex, lastTerm);`,
    replace: "(state.role.kind === 'follower' || state.role.kind === 'pre-candidate');",
    breaks: 'Raft §5.4.1: no vote for a log that is behind',
    caughtBy: { file: tests, test: '§5.4.1 log 1,1,2 against a candidate at 9/1: false' },
  },
  {
    name: 'second-vote-in-a-term',
    file,
    find: '(state.votedFor === from || (state.votedFor === null && state.leader === null)) &&',
    replace: 'state.leader === null &&',
    breaks: 'Raft §5.2: one vote in a term',
    caughtBy: { file: tests, test: '§5.2 one vote in a term, also after a restart' },
  },
  {
    name: 'vote-before-fsync',
    file,
    find: "sendAfterPersist(state, from, { kind: 'vote-reply'",
    replace: "sendNow(state, from, { kind: 'vote-reply'",
    breaks: 'Raft figure 2: the vote is on stable storage before the reply leaves',
    caughtBy: { file: tests, test: '§5.2 the reply leaves after term and vote are durable' },
  },
  {
    name: 'vote-request-before-fsync',
    file,
    find: 'sendAfterPersist(state, voter, body)',
    replace: 'sendNow(state, voter, body)',
    breaks: 'Raft figure 2: the own vote is on stable storage before anyone hears of it',
    caughtBy: { file: tests, test: 'whose request waits for its own vote on disk' },
  },
  {
    name: 'own-vote-counts-before-durable',
    file,
    find: "state.role = { kind: 'candidate', votes: new Map(), own, proposals: [] };",
    replace:
      "state.role = { kind: 'candidate', votes: new Map([[state.options.id, own]]), own, proposals: [] };",
    breaks: 'Raft §5.2: a candidate counts its own vote when a crash cannot take it back',
    caughtBy: { file: tests, test: 'the own vote counts only when it is durable' },
  },
  {
    name: 'pre-vote-raises-own-term',
    file,
    find: `  becomeFollower(state, state.term, null);
  if (!mayCampaign(state)) return;`,
    replace: `  becomeFollower(state, state.term + 1, null);
  if (!mayCampaign(state)) return;`,
    breaks: 'thesis §9.6: who asks for pre-votes keeps its term',
    caughtBy: { file: tests, test: 'asks for pre-votes and keeps its term' },
  },
  {
    name: 'pre-vote-raises-term-of-voter',
    file: 'src/raft/receiving.ts',
    find: '    onPreVote(state, message);',
    replace:
      '    if (message.term > state.term) becomeFollower(state, message.term, null);\n    onPreVote(state, message);',
    breaks: 'thesis §9.6: a pre-vote changes nothing at the voter',
    caughtBy: { file: tests, test: 'a pre-vote changes nothing at the voter' },
  },
  {
    name: 'election-without-pre-vote',
    file,
    find: '  const votes = new Map([[state.options.id, own]]);',
    replace: `  if (state.term >= 0) return campaign(state, false);
  const votes = new Map([[state.options.id, own]]);`,
    breaks: 'thesis §9.6: a node asks before it raises the term',
    caughtBy: {
      file: tests,
      test: 'a candidate whose election stays open asks for pre-votes again',
    },
  },
  {
    name: 'refused-pre-vote-without-term',
    file,
    find: 'granted ? message.term : state.term);',
    replace: 'message.term);',
    breaks: 'etcd-io/raft doc.go: a refused pre-vote carries the term of the voter',
    caughtBy: { file: tests, test: 'a refusal the own one' },
  },
  {
    name: 'term-of-refused-pre-vote-ignored',
    file: 'src/raft/receiving.ts',
    find: '        return false;\n      }\n      break;',
    replace: '        return false;\n      }\n      return false;',
    breaks: 'Raft §5.1: who hears of a higher term adopts it',
    caughtBy: { file: tests, test: 'a refused pre-vote carries the higher term' },
  },
  {
    name: 'no-stickiness',
    file,
    find: 'return now < heardMs + options.electionTimeoutMs;',
    replace: 'return now < heardMs;',
    breaks: 'thesis §4.2.3: who hears a leader helps nobody to replace it',
    caughtBy: { file: tests, test: 'stickiness: who hears a leader refuses pre-votes' },
  },
  {
    name: 'endless-stickiness',
    file,
    find: 'return now < heardMs + options.electionTimeoutMs;',
    replace: 'return heardMs + options.electionTimeoutMs > 0;',
    breaks: 'thesis §4.2.3: stickiness ends with the election timeout',
    caughtBy: { file: tests, test: 'stickiness: who hears a leader refuses pre-votes' },
  },
  {
    name: 'stickiness-against-a-handover',
    file: 'src/raft/receiving.ts',
    find: 'if (!message.transfer && hearsLeaderOtherThan',
    replace: 'if (hearsLeaderOtherThan',
    breaks: 'thesis §3.10, §4.2.3: an election that the leader asked for is not refused',
    caughtBy: { file: tests, test: 'a vote that the leader asked for is granted' },
  },
  {
    name: 'stalled-voter-promises-its-vote',
    file,
    find: '    !state.diskStalled &&\n',
    replace: '',
    breaks: 'thesis §9.6: a pre-vote is granted by who would grant the vote',
    caughtBy: { file: tests, test: 'a voter whose disk is stalled' },
  },
  {
    name: 'learner-campaigns',
    file: 'src/raft/configuration.ts',
    find: 'return configuration.voters.includes(node) || configuration.outgoing.includes(node);',
    replace: 'return membersOf(configuration).includes(node);',
    breaks: 'thesis §4.2.1: a learner does not vote and is not elected',
    caughtBy: { file: tests, test: 'a node that is no voter never campaigns' },
  },
];
