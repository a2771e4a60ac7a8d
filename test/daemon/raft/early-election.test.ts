/** A node without a leader does not wait for Raft's election timeout. */
import { expect, it } from 'vitest';
import { DEFAULT_TIMEOUTS, deriveTimeouts } from '../../../src/cluster/timing.ts';
import { EarlyElection } from '../../../src/daemon/raft/early-election.ts';
import type { RaftMessage } from '../../../src/raft/types.ts';
import { aNode, elect } from '../a-node.ts';

const SILENT = { kind: 'node-changed', node: 'node2', state: 'dead', proof: false } as const;
const DARK = { ...SILENT, isDark: true } as const;
const ALIVE = { ...SILENT, state: 'alive' } as const;
const forgets = (isLast: boolean) => [{ kind: 'raft', event: { kind: 'forget-leader', isLast } }];

function anElection(raft = {}, rank = 0) {
  const config = { timeouts: deriveTimeouts(DEFAULT_TIMEOUTS) };
  const node = aNode({ config, raft, members: { rank: () => rank } });
  const election = new EarlyElection(node);
  election.step(ALIVE, 0);
  /** The moments of the attempts at the next deadlines. */
  const attempts = (length: number) =>
    Array.from({ length }).flatMap(() => {
      const now = election.nextDeadlineMs;
      return [now - 1, now].filter((atMs) => election.step({ kind: 'deadline' }, atMs).length > 0);
    });
  return { node, election, attempts };
}

it('a follower forgets only a leader that is dark or proven dead', () => {
  const { election } = anElection({ leader: 'node2' });
  const events = [DARK, { ...SILENT, proof: true }, SILENT, { ...DARK, node: 'node3' }];
  expect(events.map((event) => election.step(event, 0))).toEqual([
    forgets(false),
    forgets(false),
    [],
    [],
  ]);
});

it('a voter campaigns at once if a pre-vote came after the last append', () => {
  const { election } = anElection({ leader: 'node2' });
  for (const kind of ['pre-vote', 'append']) {
    election.step({ kind: 'message', message: { kind } as RaftMessage }, 0);
    expect(election.step(DARK, 0)).toEqual(forgets(kind === 'pre-vote'));
  }
});

it('the pauses double up to a heartbeat, begin anew with a peer, and end with a leader', () => {
  const { node, election, attempts } = anElection();
  expect(attempts(6)).toEqual([120, 360, 840, 1_800, 2_800, 3_800]);
  election.step(ALIVE, 4_000);
  expect(attempts(1)).toEqual([4_120]);
  election.step(elect(node, 'node2'), 4_200);
  expect(election.nextDeadlineMs).toBe(Infinity);
});

it('after a real vote, the pauses grow until the election timeout takes over', () => {
  const { node, attempts } = anElection();
  node.raft.term += 1;
  expect(attempts(9)).toEqual([120, 360, 840, 1_800, 3_720]);
});

it('a node waits for the lower ranks, and for its own disk', () => {
  expect(anElection({}, 2).attempts(1)).toEqual([180]);
  expect(anElection({ isWriting: true }).attempts(3)).toEqual([]);
});

it('a leader begins a round for a peer that is back', () => {
  const { election } = anElection({ leader: 'node1', role: 'leader' });
  expect(election.step(ALIVE, 0)).toEqual([{ kind: 'raft', event: { kind: 'hurry' } }]);
});
