/** A cluster whose group `shop` has a replicated database on n1 and n2. The mirror's commands fit it. */
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { REPLICATED_LEVEL } from '../../src/cluster/level.ts';
import { applyAll, founded, resource } from '../cluster/a-cluster.ts';
import { create, SHOP } from '../mirror/mirrored-cluster.ts';

const storage = {
  ...resource(SHOP.resource, 'replicated'),
  parameters: { directory: '/srv/shop', nodes: ['n1', 'n2'] },
};
const database = {
  ...resource('database', 'postgresql', [SHOP.resource]),
  parameters: { directory: '/srv/shop/data' },
};
const definition: GroupDefinition = {
  group: SHOP.group,
  resources: [storage, database],
  preferred: [],
};

/** Nobody owns the group. The leg of n1 is current, and that of n2 is incomplete. */
export const created = applyAll(
  founded,
  { kind: 'set-level', level: REPLICATED_LEVEL },
  { kind: 'define-group', definition, expectedRevision: 0, by: 'op' },
  { ...create, isReplicated: true, legBytes: 0, blockBytes: 0 },
);
