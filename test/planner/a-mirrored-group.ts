/** States of the group `web` with the mirror `disk`, whose legs are on n1 and n2. It prefers n1. */
import type { Command } from '../../src/cluster/command.ts';
import { BASE_LEVEL } from '../../src/cluster/upgrade/levels.ts';
import { applyAll, assign, definition, founded, onN1 } from '../cluster/a-cluster.ts';

const mirror = { group: 'web', resource: 'disk' };
const plain = definition('web', ['n1', 'n2']);
const legs = { type: 'mirror', parameters: { legs: ['n1=/dev/vdb', 'n2=/dev/vdb'] } };
const resources = plain.resources.map((resource) =>
  resource.name === 'disk' ? { ...resource, ...legs } : resource,
);
const disks = { id: 'm', legBytes: 2 ** 30, blockBytes: 512 };

export const create = (node: string): Command => ({
  kind: 'mirror-create',
  ...mirror,
  ...disks,
  node,
  legIds: { n1: 'n1', n2: 'n2' },
  by: 'op',
});
export const alone = (node: string, expectedEpoch: number): Command => ({
  kind: 'mirror-alone',
  ...mirror,
  node,
  expectedEpoch,
  forgetsMark: false,
  detail: 'a takeover',
});
export const join = (node: string, pairing: number): Command => ({
  kind: 'mirror-join',
  ...mirror,
  node,
  legId: node,
  pairing,
  era: 1,
});
export const synced = (node: string, pairing: number): Command => ({
  kind: 'mirror-synced',
  ...mirror,
  node,
  pairing,
  mark: 1,
});
export const trust = (node: string): Command => ({
  kind: 'mirror-trust',
  ...mirror,
  ...disks,
  node,
  legId: node,
  peerLegId: null,
  mayBeIncomplete: false,
  by: 'op',
});

export const notCreated = applyAll(
  founded,
  { kind: 'set-level', level: BASE_LEVEL },
  { kind: 'define-group', definition: { ...plain, resources }, expectedRevision: 1, by: 'op' },
);

/** n1 serves in epoch 1. */
export const redundant = applyAll(
  notCreated,
  create('n1'),
  join('n2', 1),
  synced('n1', 1),
  assign('web', 0, 'n1'),
  { kind: 'serving', ...onN1, timings: [] },
);
export const n2Stale = applyAll(redundant, alone('n1', 1));
export const n2Incomplete = applyAll(n2Stale, join('n2', 2));
