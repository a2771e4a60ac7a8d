/** The witness in `holdfast status`. */

import type { NodeContext } from '../../daemon/context.ts';
import { nodeView, type View } from '../../detector/view.ts';
import { durationText } from '../../lib/duration.ts';
import type { Millis } from '../../lib/ids.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import type { WitnessStatus } from '../api/operator.ts';

export function witnessStatus(node: NodeContext, view: View): WitnessStatus | undefined {
  const { address, isVoter: votes, record } = node.witness;
  if (address === null) return undefined;
  const problem = node.witness.problem ?? problemOfPeer(node, view);
  return { address, votes, problem, countedBy: record?.countedBy ?? null };
}

/** The other server needs its own way to the witness: to make it a voter, and to go on without this server. */
function problemOfPeer({ raft }: NodeContext, view: View): WitnessStatus['problem'] {
  for (const voter of raft.membership().configuration.voters) {
    const seen = nodeView(view, voter);
    if (seen?.state === 'alive' && seen.witnessProblem !== undefined)
      return { code: seen.witnessProblem, detail: `${voter} reports this; ask there` };
  }
  return null;
}

/** For a node that knows no leader. Null: the witness is not what keeps it from leading. */
export function whyNoVote({ witness, config }: NodeContext, now: Millis): string | null {
  const leader = witness.activeLeader ?? config.node;
  if (leader !== config.node)
    return `${leader} continues with the witness's vote, and this node cannot reach it`;
  if (witness.isAhead) return `WITNESS_AHEAD: ${PROBLEMS.WITNESS_AHEAD.cause}`;
  const leftMs = witness.defersForMs(now);
  if (leftMs === 0) return null;
  const wait = `leaves the witness to the other server for ${durationText(leftMs)} more`;
  return `this node can serve no group, so it ${wait}, and accepts commands only then`;
}
