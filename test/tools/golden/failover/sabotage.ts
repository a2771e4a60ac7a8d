/** Planners that are wrong in one way each: the scenarios must notice (controls in golden.wide.test.ts). */

import type { NodeView, View } from '../../../../src/detector/view.ts';
import type { PlannerInput } from '../../../../src/planner/planner.ts';

export type Sabotage =
  | 'none'
  | 'leases-ignored'
  | 'everyone-is-fit'
  | 'suspects-are-dead'
  | 'witnesses-ignored'
  | 'no-rest'
  | 'deaf-nodes-hear';

export function sabotaged(how: Sabotage, input: PlannerInput): PlannerInput {
  switch (how) {
    case 'none':
      return input;
    case 'leases-ignored':
      return { ...input, ledger: { remainderMs: () => 0, shortWaitOfMs: () => 0 } };
    case 'everyone-is-fit':
      return withNodes(input, (node) => ({
        ...node,
        preflight: Object.keys(input.state.groups).map((group) => {
          return { group, eligible: true, code: null, ageMs: 0 };
        }),
      }));
    case 'suspects-are-dead':
      return withNodes(input, (node) =>
        node.state === 'suspect' ? { ...node, state: 'dead' } : node,
      );
    case 'witnesses-ignored':
      return withNodes(input, (node) => ({ ...node, heardByOthers: false }));
    case 'no-rest':
      return {
        ...input,
        ages: new Map(
          [...input.ages].map(([group, age]) => {
            const longAgoMs = input.now - 500_000;
            const failuresSinceMs = age.failuresSinceMs.map(() => longAgoMs);
            return [group, { ...age, failuresSinceMs }];
          }),
        ),
      };
    case 'deaf-nodes-hear':
      return withNodes(input, (node) => ({
        ...node,
        links: Object.fromEntries(
          Object.entries(node.links).map(([over, link]) => [over, { ...link, hearsUs: true }]),
        ),
      }));
  }
}

function withNodes(input: PlannerInput, change: (node: NodeView) => NodeView): PlannerInput {
  const nodes = Object.values(input.view.nodes).map(
    (node) => [node.node, change(node)] satisfies [string, NodeView],
  );
  const view: View = { ...input.view, nodes: Object.fromEntries(nodes) };
  return { ...input, view };
}
