/** This node owns a group with one file system, and is asked to grow it. Its lease ends at 1000 ms. */
import { expect, it } from 'vitest';
import type { NodeContext } from '../../../src/daemon/context.ts';
import { Growths } from '../../../src/daemon/questions/growths.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { applyAll, assign, founded } from '../../cluster/a-cluster.ts';
import { DISK_A, Host, named } from '../../resources/storage/a-host.ts';
import { aNode } from '../a-node.ts';

const LEASE_END_MS = 1_000;
const REFUSED = { code: 'GROW_NOT_RUNNING', hasGrown: false };
const assigned = applyAll(founded, assign('web', 0, 'n1'));
const web = assertDefined(assigned.groups['web'], 'web');
const resources = [DISK_A, named('data', 'filesystem', { disk: 'a', directory: '/srv' })];

function anOwner({
  epoch = web.epoch,
  leasedEpoch = web.epoch,
  runs = true,
  state = 'started',
  nowMs = 0,
} = {}) {
  const host = new Host(...resources);
  host.nowMs = nowMs;
  const states = () => resources.map(({ name }) => ({ name, state }));
  const groups = { web: { ...web, definition: { ...web.definition, resources } } };
  const node = aNode({
    replica: { state: { ...assigned, groups } },
    groups: {
      owned: () => ({ run: { epoch, runs }, resources: { states } }),
    } as unknown as NodeContext['groups'],
    lease: { covers: (asked, now) => asked === leasedEpoch && now < LEASE_END_MS },
  });
  const clock = { now: () => host.nowMs, after: () => new Promise<void>(() => {}) };
  const growths = new Growths(node, { ...host.options, clock });
  const grow = async () => {
    const { problem } = await growths.grow({
      kind: 'grow',
      group: 'web',
      job: null,
      resource: null,
      size: null,
    });
    return { code: problem?.code, hasGrown: host.calls.includes('xfs_growfs -d /srv') };
  };
  return { host, grow };
}

it('an owner with a lease grows the file system', async () => {
  expect(await anOwner().grow()).toEqual({ code: undefined, hasGrown: true });
});

it.each([
  ['the lease has expired', { nowMs: LEASE_END_MS }],
  ['the lease covers only another epoch', { leasedEpoch: 9 }],
  ['another epoch runs', { epoch: 9 }],
  ['the group stops', { runs: false }],
  ['the storage has not started', { state: 'starting' }],
])('nothing is touched if %s', async (_, situation) => {
  const { host, grow } = anOwner(situation);
  expect(await grow()).toEqual(REFUSED);
  expect(host.calls).toEqual([]);
});

it('a job ends when its lease expires', async () => {
  const { host, grow } = anOwner({ nowMs: LEASE_END_MS - 1 });
  expect(await grow()).toEqual(REFUSED);
  expect(host.calls).toContain('rescan /dev/sda');
});
