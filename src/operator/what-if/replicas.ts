/** Replicated databases in a prediction: an owner gives up a dead standby, and each takeover outdates the other leg. */
import { apply } from '../../cluster/apply/apply.ts';
import { currentLegs, isReplicated, mirrorKey, mirrorOf, peerOf } from '../../cluster/mirror.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { GroupId } from '../../lib/ids.ts';
import type { Supposed } from './scenarios.ts';

type Outdating = { readonly group: GroupId; readonly what: string; readonly why: string };

/** The leg of a live node catches up by itself, so it stays current in the state. */
export function outdateLegs({ state: start, view }: Supposed): {
  readonly state: ClusterState;
  readonly steps: readonly Outdating[];
} {
  let state = start;
  const steps: Outdating[] = [];
  for (const [group, { owner, phase, epoch, definition }] of Object.entries(start.groups)) {
    if (owner === null || view.nodes[owner]?.state !== 'alive') continue;
    for (const { name: resource } of definition.resources.filter(isReplicated)) {
      const name = { group, resource };
      const mirror = mirrorOf(state, name);
      if (mirror === null || currentLegs(mirror).length < 2) continue;
      const peer = peerOf(mirror, owner);
      const isDead = view.nodes[peer]?.state === 'dead';
      if (!isDead && phase !== 'taking-over') continue;
      const what = `the leg of ${mirrorKey(name)} on ${peer} becomes stale`;
      const why = `${owner} goes on alone until ${peer} ${isDead ? 'is back and ' : ''}has caught up`;
      steps.push({ group, what, why });
      const alone = { ...name, node: owner, expectedEpoch: epoch, forgetsMark: false, detail: why };
      if (isDead) state = apply(state, 0, { kind: 'mirror-alone', ...alone }).state;
    }
  }
  return { state, steps };
}
