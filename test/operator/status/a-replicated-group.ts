/** States of the group `web`, whose database is replicated in `data` between n1 and n2. It prefers n1. */
import type { Command } from '../../../src/cluster/command.ts';
import { REPLICATED_LEVEL } from '../../../src/cluster/level.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import type { MirrorReport } from '../../../src/detector/mirror-report.ts';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { applyAll, assign, founded, onN1, resource } from '../../cluster/a-cluster.ts';
import { alive, dead, type Seen } from '../../planner/a-plan.ts';
import { statusOf } from './a-status-of-legs.ts';

export const DATA = { group: 'web', resource: 'data' };
export const RECOVERY_TIME_MS = 5_000;
const resources = [
  { ...resource('data', 'replicated'), parameters: { directory: '/srv/web', nodes: ['n1', 'n2'] } },
  {
    ...resource('db', 'postgresql', ['data']),
    parameters: { directory: '/srv/web/db', 'recovery-time': RECOVERY_TIME_MS },
  },
];
const definition = { group: 'web', resources, preferred: ['n1', 'n2'] };
const record = { id: 'r', isReplicated: true, legBytes: 0, blockBytes: 0 } as const;

const join = (pairing: number): readonly Command[] => [
  { kind: 'mirror-join', ...DATA, node: 'n2', legId: 'n2', pairing, era: null, over: 'net-a' },
  { kind: 'mirror-copy', ...DATA, node: 'n1', pairing },
];

export const notCreated = applyAll(
  founded,
  { kind: 'set-level', level: REPLICATED_LEVEL },
  { kind: 'define-group', definition, expectedRevision: 1, by: 'op' },
);
export const unowned = applyAll(notCreated, {
  kind: 'mirror-create',
  ...DATA,
  ...record,
  node: 'n1',
  legIds: { n1: 'n1', n2: 'n2' },
  by: 'op',
});
/** n1 serves in epoch 1. */
export const paired = applyAll(
  unowned,
  assign('web', 0, 'n1'),
  { kind: 'fenced', ...onN1, disk: 'data' },
  { kind: 'serving', ...onN1, timings: [] },
  ...join(1),
  { kind: 'mirror-synced', ...DATA, node: 'n1', pairing: 1, mark: 1 },
);
export const n2Stale = applyAll(paired, {
  kind: 'mirror-alone',
  ...DATA,
  ...onN1,
  forgetsMark: false,
  detail: 'its connection has ended',
});
export const n2Incomplete = applyAll(n2Stale, ...join(2));

export const reports = (report: Partial<MirrorReport>, more: Seen = {}) =>
  alive({ mirrors: [{ ...DATA, ...report }], ...more });

export function replicatedStatusOf(
  state: ClusterState,
  seen: Record<string, Seen> = {},
  change: Partial<GroupStatus> = {},
) {
  const started = resources.map(({ name, type }) => ({
    resource: name,
    type,
    state: 'started',
    code: null,
  }));
  return statusOf(state, seen, { epoch: 1, resources: started, ...change });
}

export const copy = { doneBytes: 420, totalBytes: 1_000, leftMs: 190_000 };
export const PAIRED = replicatedStatusOf(paired, { n1: reports({ lagBytes: 12_288 }) });
export const COPYING = replicatedStatusOf(n2Incomplete, { n2: reports({ copy }) });
export const ALONE = replicatedStatusOf(n2Stale, { n2: dead() });
