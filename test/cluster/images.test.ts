import { expect, it } from 'vitest';
import { imageRunOf } from '../../src/cluster/images.ts';
import { CONTAINER_LEVEL } from '../../src/cluster/level.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { applyAll, assign, definition, founded, resource } from './a-cluster.ts';

const DAY_MS = 86_400_000;
const DEFINED = applyAll(
  founded,
  { kind: 'set-level', level: CONTAINER_LEVEL },
  {
    kind: 'define-group',
    definition: { ...definition('shop'), resources: [resource('box', 'container')] },
    expectedRevision: 0,
    by: 'op',
  },
);

const shop = ({ groups }: ClusterState) => assertDefined(groups['shop'], 'the group');

type Launch = readonly [node: string, builtMs: number, image?: string];

function launched(state: ClusterState, [node, builtMs, image = 'shop:1']: Launch): ClusterState {
  const owned = applyAll(state, assign('shop', shop(state).epoch, node));
  const guard = { group: 'shop', expectedEpoch: shop(owned).epoch, node };
  const launch = { resource: 'box', parameters: { image }, builtMs };
  return applyAll(owned, { kind: 'record-image', ...guard, ...launch });
}

it.each<[string, number, ...Launch[]]>([
  ['the first launch', 0, ['n1', 1_000]],
  ['a later build on the same node', 2_000, ['n1', 1_000], ['n1', 3_000]],
  ['a build of its own on another node', 0, ['n1', 1_000], ['n2', 3_000]],
  ['a much later build on another node', 2 * DAY_MS, ['n1', DAY_MS], ['n2', 3 * DAY_MS]],
  ['a move behind an upgrade', 2_000, ['n1', 1_000], ['n1', 3_000], ['n2', 2_900]],
  ['a return to the name', 0, ['n1', 1_000], ['n1', 3_000], ['n1', 9, 'shop:0'], ['n1', 1_000]],
])('after %s, no build before %i may start', (_, oldestMs, ...launches) => {
  const group = shop(launches.reduce(launched, DEFINED));
  expect(imageRunOf(group, 'box', 'shop:1')?.oldestMs).toBe(oldestMs);
});
