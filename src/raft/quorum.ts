/**
 * Majorities, simple and joint.
 *
 * A configuration is one set of voters, or two while voters change (Raft §6): then every decision
 * needs a majority of *both*. Two questions cover everything: has an election been decided, and what
 * is the largest value that a quorum has reached (of match indexes: what is committed; of echoed
 * round ids: which reads are confirmed; of contact times: since when is the quorum silent).
 *
 * Knows nothing of logs, terms or messages.
 *
 * Reference: Raft §5.3, §5.4, §6; etcd-io/raft `quorum/` for the conventions about empty sets.
 */
import type { NodeId } from '../lib/ids.ts';
import type { Configuration } from './types.ts';

export type VoteResult = 'won' | 'pending' | 'lost';

/** What a set of votes decides. `voteOf` answers undefined while a voter has not answered. */
export function tally(
  configuration: Configuration,
  voteOf: (voter: NodeId) => boolean | undefined,
): VoteResult {
  const isWon = (ifOpen: boolean) =>
    quorumValue(configuration, (voter) => Number(voteOf(voter) ?? ifOpen)) > 0;
  if (isWon(false)) return 'won';
  return isWon(true) ? 'pending' : 'lost';
}

/**
 * The largest value that a quorum has reached: each voter's value counts for itself and everything
 * below. Infinity for a configuration without voters.
 */
export function quorumValue(
  configuration: Configuration,
  reachedBy: (voter: NodeId) => number,
): number {
  const incoming = majorityValue(configuration.voters, reachedBy);
  if (configuration.outgoing.length === 0) return incoming;
  return Math.min(incoming, majorityValue(configuration.outgoing, reachedBy));
}

/** Asked several times in each step of a leader, hence sorted by hand: a handful of numbers. */
function majorityValue(voters: readonly NodeId[], reachedBy: (voter: NodeId) => number): number {
  if (voters.length === 0) return Number.POSITIVE_INFINITY;
  const descending: number[] = [];
  for (const voter of voters) {
    const value = reachedBy(voter);
    let place = descending.length;
    for (; place > 0 && (descending[place - 1] ?? value) < value; place -= 1) {
      descending[place] = descending[place - 1] ?? value;
    }
    descending[place] = value;
  }
  return descending[Math.floor(voters.length / 2)] ?? Number.NEGATIVE_INFINITY;
}
