import type { NodeContext } from '../../daemon/context.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import type { View } from '../../detector/view.ts';
import type { GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { votersOf } from '../../raft/configuration.ts';
import { tally } from '../../raft/quorum.ts';
import type { Configuration } from '../../raft/types.ts';
import { votersText } from '../../raft/witness/voter.ts';
import { whyNoVote } from './witness-status.ts';

/** `noQuorum` is empty if this node is quorate. */
export type Moment = { readonly now: Millis; readonly view: View; readonly noQuorum: string };

/** `only`: the reports of the nodes leave the other groups out, so the cost does not grow with those. */
export function momentOf({ driver, world }: Runtime, only?: readonly GroupId[]): Moment {
  const now = world.clock.now();
  const view = driver.detection.view(now, only);
  return { now, view, noQuorum: whyNoQuorum(driver, view, now) };
}

export function isQuorate(runtime: Runtime): boolean {
  return momentOf(runtime, []).noQuorum === '';
}

/** Empty if this node is quorate. */
function whyNoQuorum(driver: NodeContext, view: View, now: Millis): string {
  const { configuration } = driver.raft.membership();
  const { cause, remedy } = PROBLEMS.REMOVED;
  if (driver.members.isRemoved) return `REMOVED: ${cause}; ${remedy}`;
  const alive = (node: NodeId): boolean =>
    node === driver.witness.healthyVoter ||
    node === driver.config.node ||
    view.nodes[node]?.state === 'alive';
  if (votersOf(configuration).length === 0) {
    return 'this node has joined and waits for the log of the cluster';
  }
  if (tally(configuration, alive) !== 'won') return noMajority(configuration, alive);
  if (driver.raft.leader === null)
    return whyNoVote(driver, now) ?? 'no leader yet: an election is under way';
  return '';
}

/** While voters change, both halves need a majority; the one that lacks it is named. */
function noMajority(configuration: Configuration, alive: (node: NodeId) => boolean): string {
  const halves = [configuration.voters, configuration.outgoing];
  const lacking = halves.find(
    (half) => half.filter(alive).length * 2 <= half.length && half.length > 0,
  );
  const voters = lacking ?? votersOf(configuration);
  const reached = voters.filter(alive);
  const lost = votersText(voters.filter((node) => !reached.includes(node)));
  const needed = Math.floor(voters.length / 2) + 1;
  return (
    `no majority: ${reached.length} of ${voters.length} voters reached, ` +
    `${needed} needed; not reached: ${lost}`
  );
}
