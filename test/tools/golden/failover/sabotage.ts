/** Leaders that are misled in one way each: the scenarios must notice (controls in golden.wide.test.ts). */

import type { ClusterState } from '../../../../src/cluster/state.ts';
import type { NodeContext } from '../../../../src/daemon/context.ts';
import type { NodeView, View } from '../../../../src/detector/view.ts';

export type Sabotage =
  | 'none'
  | 'leases-ignored'
  | 'everyone-is-fit'
  | 'suspects-are-dead'
  | 'witnesses-ignored'
  | 'deaf-nodes-hear';

type Ledger = NodeContext['ledger'];

export function sabotagedLedger(how: Sabotage, ledger: Ledger): Ledger {
  if (how !== 'leases-ignored') return ledger;
  const none = () => 0;
  return { longestLeaseMs: 0, remainderMs: none, remainderOfMs: none, shortWaitOfMs: none };
}

export function sabotagedView(how: Sabotage, view: View, state: ClusterState): View {
  switch (how) {
    case 'none':
    case 'leases-ignored':
      return view;
    case 'everyone-is-fit':
      return withNodes(view, (node) => ({
        ...node,
        preflight: Object.keys(state.groups).map((group) => {
          return { group, eligible: true, code: null, ageMs: 0 };
        }),
      }));
    case 'suspects-are-dead':
      return withNodes(view, (node) =>
        node.state === 'suspect' ? { ...node, state: 'dead' } : node,
      );
    case 'witnesses-ignored':
      return withNodes(view, (node) => ({ ...node, heardByOthers: false }));
    case 'deaf-nodes-hear':
      return withNodes(view, (node) => ({
        ...node,
        links: Object.fromEntries(
          Object.entries(node.links).map(([over, link]) => [over, { ...link, hearsUs: true }]),
        ),
      }));
  }
}

function withNodes(view: View, change: (node: NodeView) => NodeView): View {
  const nodes = Object.values(view.nodes).map(
    (node) => [node.node, change(node)] satisfies [string, NodeView],
  );
  return { ...view, nodes: Object.fromEntries(nodes) };
}
