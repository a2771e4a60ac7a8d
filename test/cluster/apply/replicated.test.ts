/** The log's rules for a replicated database are the mirror's. These tests cover what the kind adds. */
import { expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { levelNeeded, REPLICATED_LEVEL } from '../../../src/cluster/level.ts';
import {
  currentLegs,
  mirrorObjection,
  mirrorOf,
  whyLegIsNeeded,
} from '../../../src/cluster/mirror.ts';
import type { GroupState } from '../../../src/cluster/state.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { ReplicaStage, replicatedGroup } from '../../operator/orders/a-replicated-database.ts';
import { mirrorResource, SHOP } from '../../operator/status/a-mirror.ts';
import { applyAll, founded, group, mode, refusal, stoppedN1 } from '../a-cluster.ts';

const FORMAT = {
  ...SHOP,
  node: 'n1',
  id: 'm',
  isReplicated: true,
  legBytes: 0,
  blockBytes: 0,
  by: 'ada',
} as const;
const objections = ({ state }: ReplicaStage, definition = group(state, 'shop').definition) =>
  ['n1', 'n2', 'n3'].map((node) => mirrorObjection(state, definition, node)?.code ?? null);

it.each<Command>([
  { kind: 'define-group', definition: replicatedGroup(), expectedRevision: 0, by: 'ada' },
  { kind: 'mirror-create', ...FORMAT, legIds: { n1: 'a', n2: 'b' } },
  { kind: 'mirror-trust', ...FORMAT, legId: 'a', peerLegId: null, mayBeIncomplete: false },
])('$kind waits until all members know the kind', (command) => {
  expect(levelNeeded(command)).toBe(REPLICATED_LEVEL);
  const older = applyAll(founded, { kind: 'set-level', level: REPLICATED_LEVEL - 1 });
  expect(refusal(older, command)).toBe('FEATURE_LEVEL_LOW');
});

it('only a node with a current leg is eligible, and the last one is needed', async () => {
  const stage = new ReplicaStage();
  expect(objections(stage)).toEqual(['MIRROR_NOT_CREATED', 'MIRROR_NOT_CREATED', 'MIRROR_NO_LEG']);
  await stage.pair();
  expect(objections(stage)).toEqual([null, null, 'MIRROR_NO_LEG']);
  const alone = (node: string): Command => ({
    kind: 'mirror-alone',
    ...SHOP,
    node,
    expectedEpoch: group(stage.state, 'shop').epoch,
    forgetsMark: false,
    detail: '',
  });
  expect(refusal(stage.state, alone('n2'))).toBe('NOT_OWNER');
  stage.commit(alone('n1'));
  expect(currentLegs(stage.mirror)).toEqual(['n1']);
  expect(stage.mirror.isReplicated).toBe(true);
  expect(objections(stage)).toEqual([null, 'MIRROR_LEG_STALE', 'MIRROR_NO_LEG']);
  expect(whyLegIsNeeded(stage.state, 'n1')).toContain('only current leg');
});

it("an operator's stop leaves only the leg current whose files the operator may change", async () => {
  const stage = await new ReplicaStage().pair();
  const { epoch } = group(stage.state, 'shop');
  const stopped = { ...stoppedN1, group: 'shop', expectedEpoch: epoch };
  const stop = mode({ kind: 'group', group: 'shop' }, 'standby');
  const legsAfter = (change: Partial<GroupState>, ...commands: readonly Command[]) => {
    const shop = { ...group(stage.state, 'shop'), ...change };
    const state = applyAll({ ...stage.state, groups: { shop } }, ...commands);
    return currentLegs(assertDefined(mirrorOf(state, SHOP), 'the record'));
  };
  const served = { servedEpoch: epoch };
  const failures = [{ epoch, node: 'n1', code: 'DISK_SLOW', detail: '' }];
  expect(legsAfter(served, stop, stopped)).toEqual(['n1']);
  expect(legsAfter(served, stopped)).toEqual(['n1', 'n2']);
  expect(legsAfter(served, mode({ kind: 'cluster' }, 'standby'), stopped)).toEqual(['n1', 'n2']);
  expect(legsAfter({ ...served, failures }, stop, stopped)).toEqual(['n1', 'n2']);
  // The start on this node may have been refused for its data.
  expect(legsAfter({}, stop, stopped)).toEqual(['n1', 'n2']);
  const serves: Command = {
    kind: 'serving',
    group: 'shop',
    expectedEpoch: epoch,
    node: 'n1',
    timings: [],
  };
  expect(legsAfter({ epochUpTo: SHOP.resource }, serves)).toEqual(['n1']);
  expect(legsAfter({}, serves)).toEqual(['n1', 'n2']);
});

it('its record makes no mirror of the same name eligible', async () => {
  const stage = await new ReplicaStage().pair();
  const asMirror = { ...replicatedGroup(), resources: [mirrorResource(SHOP.resource, '/dev/vdb')] };
  expect(objections(stage, asMirror)).toEqual(['MIRROR_EXISTS', 'MIRROR_EXISTS', 'MIRROR_NO_LEG']);
});
