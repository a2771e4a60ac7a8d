/** Leadership transfer: src/raft/transfer.ts. */
import type { Mutant } from '../mutant.ts';

const file = 'src/raft/transfer.ts';
const tests = 'test/raft/transfer.test.ts';

export const TRANSFER: readonly Mutant[] = [
  {
    name: 'anyone-may-hand-over',
    file,
    find: "const follows = state.role.kind === 'follower' && state.leader === from;",
    replace: "const follows = state.role.kind === 'follower' && state.leader !== null;",
    breaks: 'thesis §3.10: only the present leader asks for an election',
    caughtBy: { file: tests, test: 'is asked only by the leader that it follows' },
  },
  {
    name: 'proposals-while-handing-over',
    file: 'src/raft/leadership.ts',
    find: '  else if (role.transfer !== null) {',
    replace: '  else if (role.transfer !== null && proposalId < 0) {',
    breaks: 'thesis §3.10, hashicorp/raft#581: who hands over takes no proposals',
    caughtBy: { file: tests, test: '§3.10 brings the target up to date, then tells it' },
  },
  {
    name: 'hand-over-without-end',
    file,
    find: 'lead.transfer.deadlineMs) lead.transfer = null;',
    replace: 'lead.transfer.deadlineMs) return;',
    breaks: 'thesis §3.10: a handover that does not succeed is given up',
    caughtBy: { file: tests, test: '§3.10 goes on at the bound' },
  },
  {
    name: 'hand-over-to-a-learner',
    file,
    find: 'const able = to !== options.id && isVoter(configurations.inForce, to);',
    replace: "const able = role.kind === 'leader' && role.peers.has(to);",
    breaks: 'thesis §3.10, §4.2.1: only a voter can be asked to lead',
    caughtBy: { file: tests, test: 'refuses at once what is not another voter' },
  },
  {
    name: 'refusal-of-anyone-ends-the-hand-over',
    file,
    find: 'if (lead.transfer?.to === from) lead.transfer = null;',
    replace: "if (from !== '') lead.transfer = null;",
    breaks: 'Consensus: only the target refuses',
    caughtBy: { file: tests, test: 'is not moved by a refusal of another node' },
  },
  {
    name: 'refusal-waits-for-a-stalled-disk',
    file,
    find: 'if (identityIsDurable(state)) sendNow(state, to, body);',
    replace: 'if (state.term < 0) sendNow(state, to, body);',
    breaks: 'Consensus: a follower whose disk stalls says so',
    caughtBy: { file: tests, test: 'whose disk is stalled says no, without waiting for its disk' },
  },
];
