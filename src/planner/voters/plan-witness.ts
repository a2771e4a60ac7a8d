/**
 * The witness votes while exactly two servers vote. A witness that has lost its record, or has a new address, first
 * leaves. Then it joins as a new voter.
 */
import type { NodeId } from '../../lib/ids.ts';
import { isWitness, parseWitnessName, serversAmong } from '../../raft/witness/voter.ts';

export const SERVERS_WITH_WITNESS = 2;

export type WitnessFacts = {
  /** The witness that votes or could vote, unless it has a problem. */
  readonly healthyVoter: NodeId | null;
  readonly isLost: boolean;
};

/** The voters after the witness has joined or left. Null: it stays as it is. */
export function planWitness(
  voters: readonly NodeId[],
  address: string | null,
  { healthyVoter, isLost }: WitnessFacts,
): readonly NodeId[] | null {
  const servers = serversAmong(voters);
  const isWanted = (witness: NodeId): boolean =>
    servers.length === SERVERS_WITH_WITNESS && parseWitnessName(witness).address === address;
  const present = voters.find(isWitness);
  if (present !== undefined) return isWanted(present) && !isLost ? null : servers;
  return healthyVoter !== null && isWanted(healthyVoter) ? [...servers, healthyVoter] : null;
}

/** The witness leaves with the second server. One server and a witness could never replace a lost record. */
export function votersWithout(voters: readonly NodeId[], server: NodeId): readonly NodeId[] {
  const others = voters.filter((voter) => voter !== server);
  const servers = serversAmong(others);
  return servers.length < SERVERS_WITH_WITNESS ? servers : others;
}
