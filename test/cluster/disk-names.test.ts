/** A disk with two names has only one in a cluster: in `apply`, in `witness use`, and before each takeover. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import type { GroupDefinition } from '../../src/cluster/definition.ts';
import { faultOfDiskUse, nameChooser } from '../../src/cluster/disk-names.ts';
import { isTooNew, WWID_LEVEL } from '../../src/cluster/level.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import type { Runtime } from '../../src/daemon/runtime.ts';
import { DEFAULT_TARGET } from '../../src/demo/disk/commands.ts';
import { EmulatedTarget } from '../../src/demo/disk/target.ts';
import { execute } from '../../src/demo/disk/verbs.ts';
import { ExpectedDisk } from '../../src/fencing/devices/expected-disk.ts';
import { RealDisk } from '../../src/fencing/devices/real-disk.ts';
import { listDisks } from '../../src/linux/disk/known-disks.ts';
import {
  createOperatorView,
  type OperatorView,
  type OperatorViewOptions,
} from '../../src/operator/operator-view.ts';
import { createDiskAgent } from '../../src/resources/storage/disk/agent.ts';
import { GLOBAL, LOCAL, sysBlock, TGT } from '../linux/disk/pages.ts';
import { contextOf } from '../resources/support/definitions.ts';
import { applyAll, assign, founded, resource } from './a-cluster.ts';

const DISK = { wwid: `naa.${GLOBAL}`, former: `naa.${LOCAL}` };
const { wwid, former } = DISK;
const LINK = `/dev/disk/by-id/wwn-0x${GLOBAL}`;
const BOTH_WAYS = [
  [former, wwid],
  [wwid, former],
];

const mixed = applyAll(founded, { kind: 'set-level', level: WWID_LEVEL - 1 });
const upgraded = applyAll(mixed, { kind: 'set-level', level: WWID_LEVEL });

function onDisks(group: string, ...identities: readonly string[]): GroupDefinition {
  const resources = identities.map((identity, at) => ({
    ...resource(`disk${at}`, 'disk'),
    parameters: { identity },
  }));
  return { group, resources, preferred: [] };
}
const define = (definition: GroupDefinition): Command => ({
  kind: 'define-group',
  definition,
  expectedRevision: 0,
  by: 'ada',
});
const withGroup = (state: ClusterState, name: string) =>
  applyAll(state, define(onDisks('db', name)));

describe('`disk list` prints', () => {
  it.each([
    ['the wwid of an unused disk', upgraded, wwid],
    ['the former name at feature level 3', mixed, former],
    ['the former name if a group has it', withGroup(upgraded, former), former],
  ])('%s', (_, state, name) => {
    expect(nameChooser(state)(DISK)).toBe(name);
  });
});

describe('a node that gets a definition, and does not see the disk itself,', () => {
  const REFUSED = { code: 'DISK_SECOND_IDENTITY' };

  function viewOf(state: ClusterState): OperatorView {
    const ask = async (node: string) => ({
      disks: await listDisks(nameChooser(state), sysBlock(node === 'n2' ? { sda: TGT } : {})),
    });
    const driver = {
      config: { node: 'n1' },
      raft: { leader: null },
      replica: { state },
      members: { all: [{ node: 'n1' }, { node: 'n2' }] },
      detection: { view: () => ({ nodes: {} }) },
    };
    const runtime = { driver, questions: { ask }, world: { clock: { now: () => 0 } } };
    return createOperatorView(runtime as unknown as Runtime, {} as OperatorViewOptions);
  }
  const apply = (state: ClusterState, ...groups: readonly GroupDefinition[]) =>
    viewOf(state).apply(
      { groups, gone: [], capacities: {}, prune: false, yes: true, dryRun: true },
      'ada',
    );

  it.each([wwid, former])('accepts an unused disk as %s', async (name) => {
    expect((await apply(upgraded, onDisks('db', name))).data.changes).toHaveLength(1);
  });

  it.each(BOTH_WAYS)('refuses the disk %s of a group as %s', async (first, second) => {
    const state = withGroup(upgraded, first);
    await expect(apply(state, onDisks('mail', second))).rejects.toMatchObject(REFUSED);
    await expect(
      viewOf(state).setWitness({ address: `disk:${second}` }, 'ada'),
    ).rejects.toMatchObject(REFUSED);
  });

  it('refuses a witness on a link that has the other name', async () => {
    const view = viewOf(withGroup(upgraded, former));
    await expect(view.setWitness({ address: `disk:${LINK}` }, 'ada')).rejects.toMatchObject(
      REFUSED,
    );
  });

  it('refuses both names in one file', async () => {
    await expect(
      apply(upgraded, onDisks('db', wwid), onDisks('mail', former)),
    ).rejects.toMatchObject(REFUSED);
    await expect(apply(upgraded, onDisks('db', wwid, former))).rejects.toMatchObject(REFUSED);
  });

  it('refuses the other name as long as the log has keys under the first', async () => {
    const used = applyAll(withGroup(upgraded, former), assign('db', 0, 'n1'));
    const state = { ...used, groups: {} };
    await expect(apply(state, onDisks('mail', wwid))).rejects.toMatchObject(REFUSED);
    expect((await apply(state, onDisks('mail', former))).data.changes).toHaveLength(1);
  });

  it('accepts only the former name at feature level 3', async () => {
    await expect(apply(mixed, onDisks('db', wwid))).rejects.toMatchObject(REFUSED);
    expect((await apply(mixed, onDisks('db', former))).data.changes).toHaveLength(1);
  });
});

it('a witness with a SCSI name string waits for the upgrade of all members', () => {
  const command = {
    kind: 'set-witness',
    address: 'disk:iqn.2026-01.lab:t,L,0x1',
    by: 'ada',
  } as const;
  expect([isTooNew(mixed, command), isTooNew(upgraded, command)]).toEqual([true, false]);
});

describe('the disk agent', () => {
  /** The codes of the check and of the start of group `db`, and whether the disk has got a key. */
  async function take(state: ClusterState, identity: string) {
    const target = new EmulatedTarget({ ...DEFAULT_TARGET, identity });
    const disk = new RealDisk({ paths: ['a'], expected: new ExpectedDisk(identity) }, () => ({
      execute: async (command) => execute(target, 'n1', command),
      identity: async () => DISK,
      capabilities: async () => target.capabilities(),
      close: async () => {},
    }));
    const open = async () =>
      Object.assign(disk, { blockDevices: null, probe: async () => ({ durationMs: 0 }) });
    const agent = createDiskAgent({ initiator: 'n1', open });
    const definition = {
      ...resource('disk0', 'disk'),
      parameters: { identity, device: 'emulated:/target#0' },
    };
    const context = contextOf({
      faultOfDiskUse: (use, found) => faultOfDiskUse(state, use, found),
    });
    const started = await agent.start(definition, context);
    const hasKey = target.inspect().registrations.size > 0;
    const checked = await createDiskAgent({ initiator: 'n1', open }).preflight(definition, context);
    return {
      codes: [checked.code, started.code],
      hasKey,
      noted: agent.note?.(definition, context),
    };
  }
  const REFUSED = { codes: ['DISK_SECOND_IDENTITY', 'DISK_SECOND_IDENTITY'], hasKey: false };

  it.each([
    [former, 'mixed', mixed],
    [former, 'upgraded', upgraded],
    [wwid, 'upgraded', upgraded],
  ])(
    'takes the disk as %s in a cluster that is %s, and notes that name',
    async (identity, _, state) => {
      const taken = await take(withGroup(state, identity), identity);
      expect(taken).toMatchObject({ codes: [null, null], hasKey: true, noted: { identity } });
    },
  );

  it.each(BOTH_WAYS)(
    'refuses %s if another group or resource has got into the log as %s',
    async (own, other) => {
      const twoGroups = applyAll(withGroup(upgraded, own), define(onDisks('mail', other)));
      expect(await take(twoGroups, own)).toMatchObject(REFUSED);
      const twoResources = applyAll(upgraded, define(onDisks('db', own, other)));
      expect(await take(twoResources, own)).toMatchObject(REFUSED);
    },
  );

  it('refuses the disk of the witness', async () => {
    const state = { ...withGroup(upgraded, former), witness: `disk:${LINK}` };
    expect(await take(state, former)).toMatchObject(REFUSED);
  });

  it('refuses the wwid at feature level 3', async () => {
    expect(await take(withGroup(mixed, wwid), wwid)).toMatchObject(REFUSED);
  });

  it('accepts a `device` whose link has the other name', async () => {
    const resources = [
      { ...resource('disk0', 'disk'), parameters: { identity: former, device: LINK } },
    ];
    const state = applyAll(upgraded, define({ ...onDisks('db'), resources }));
    expect(await take(state, former)).toMatchObject({ hasKey: true });
  });
});
