/** `holdfast mirror` against the daemon's real commands. The machine and the planner are stand-ins. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { CommandContext } from '../../../src/cli/command.ts';
import { growDisks } from '../../../src/cli/disks/disk-grow.ts';
import { prepareDisks } from '../../../src/cli/disks/disk-prepare.ts';
import { createOn, type Formatting } from '../../../src/cli/disks/mirror-create.ts';
import {
  deleteMirror,
  renderTrustSteps,
  replace,
  trust,
  verify,
} from '../../../src/cli/disks/mirror-verbs.ts';
import { apply } from '../../../src/cli/groups/apply.ts';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { currentLegs, legDevices } from '../../../src/cluster/mirror.ts';
import type { OperationName } from '../../../src/operator/api/operations.ts';
import { REQUESTS } from '../../../src/operator/api/requests.ts';
import { writerFor } from '../../../src/operator/server/disclosure.ts';
import { group, mode } from '../../cluster/a-cluster.ts';
import { PRIMARY, ReplicaStage, STANDBY } from '../../operator/orders/a-replicated-database.ts';
import {
  BLANK,
  filesystemOn,
  GIB,
  MirrorStage,
  mirrorResource,
} from '../../operator/status/a-mirror.ts';
import { scratch } from '../../tools/scratch.ts';
import { aContext } from '../a-context.ts';

function aCommandLine(
  resources?: ResourceDefinition[],
  node = 'n1',
  stage = new MirrorStage(resources),
) {
  const { commands } = stage;
  const shop = { group: 'shop' };
  const groups = () => {
    const { upTo: resource, mode: wanted } = group(stage.state, 'shop');
    if (wanted === 'standby') return [{ ...shop, owner: null, mode: wanted }];
    const up = {
      epoch: 0,
      phase: 'serving',
      owner: node,
      mode: 'online',
      served: resource === undefined,
      resources: [],
    };
    return [{ ...shop, ...up, ...(resource && { upTo: { resource, isUp: true } }) }];
  };
  const answers: Partial<Record<OperationName, (body: object) => unknown>> = {
    snapshot: () => ({ state: stage.state }),
    status: () => ({ groups: groups(), members: [] }),
    groups,
    members: () => [{ node: 'n1' }, { node: 'n2' }],
    apply: () => ({ changes: [] }),
    startGroup: () => stage.commit(mode({ kind: 'group', ...shop }, 'online')),
    createMirror: (body) =>
      commands.create({ ...shop, ...REQUESTS.CreateMirror.parse(body) }, 'ada'),
    replaceLeg: (body) => commands.replace({ ...shop, ...REQUESTS.ReplaceLeg.parse(body) }, 'ada'),
    growMirror: (body) => commands.grow({ ...shop, ...REQUESTS.GrowMirror.parse(body) }, 'ada'),
    restartGroup: () => ({ epoch: -1 }),
    trustLeg: (body) => commands.trust({ ...shop, ...REQUESTS.TrustLeg.parse(body) }, 'ada'),
    deleteMirror: (body) =>
      commands.delete({ ...shop, ...REQUESTS.DeleteMirror.parse(body) }, 'ada'),
    verifyMirror: (body) =>
      commands.verify({ ...shop, ...REQUESTS.VerifyMirror.parse(body) }, 'ada'),
  };
  const call = async (name: OperationName, { group: _, ...body }: { group?: string }) => ({
    answeredBy: node,
    data: await answers[name]?.(body),
  });
  const { context: plain, printed, progress } = aContext(() => null);
  const client = { call };
  const notice = (line: string) => progress.push(line);
  const context = { ...plain, client, notice } as unknown as CommandContext;
  const machine = {
    content: [] as string[],
    lack: null as Error | null,
    failure: null as Error | null,
  };
  const formatting: Formatting = {
    isRoot: () => true,
    deviceOf: async ({ name }) => `/dev/mapper/${name}`,
    contentOf: async () => machine.content,
    makerFor: () => ({
      check: async () => {
        if (machine.lack) throw machine.lack;
      },
      make: async (steps) => {
        if (machine.failure) throw machine.failure;
        stage.changes.push(`make ${steps.map(({ resource }) => resource.name).join(' ')}`);
        return {};
      },
    }),
  };
  const create = (options: object = {}, resource?: string) => {
    const usual = { wait: true, timeout: 1_000, format: true };
    return createOn(formatting, context, { ...shop, resource }, { ...usual, ...options });
  };
  return { stage, machine, context, printed, progress, create };
}

describe('create', () => {
  const LABELS = ['label n1 /dev/vdb', 'label n2 /dev/vdb'];

  it('formats in a maintenance, on the leg of this node, and then starts the group', async () => {
    const { stage, create, printed } = aCommandLine();
    await create();
    const entries = ['set-up-to', 'mirror-create'];
    expect(stage.changes).toEqual([...LABELS, ...entries, 'make mirror data', 'set-mode']);
    expect(currentLegs(stage.mirror)).toEqual(['n1']);
    expect(printed[0]).toBe('shop is served on n1');
    await expect(create({ force: true })).rejects.toThrow('MIRROR_EXISTS');
  });

  it('changes nothing on a node without a leg, or without a program', async () => {
    const elsewhere = aCommandLine(undefined, 'n3');
    await expect(elsewhere.create()).rejects.toThrow('as root on n1 or n2');
    const lacking = aCommandLine();
    lacking.machine.lack = new Error('no mkfs');
    await expect(lacking.create()).rejects.toThrow('no mkfs');
    expect([...elsewhere.stage.changes, ...lacking.stage.changes]).toEqual([]);
  });

  it('with --one-leg labels only the disk of this node, and names the next step', async () => {
    const { stage, create, printed } = aCommandLine();
    await create({ oneLeg: true });
    expect(stage.changes.filter((change) => change.startsWith('label'))).toEqual([
      'label n1 /dev/vdb',
    ]);
    expect(printed.at(-1)).toContain('holdfast mirror replace shop n2');
  });

  it('leaves the group in maintenance with --no-format', async () => {
    const { stage, create, printed } = aCommandLine();
    await create({ format: false });
    expect(stage.changes.at(-1)).toBe('mirror-create');
    expect(group(stage.state, 'shop').upTo).toBe('mirror');
    expect(printed.at(-1)).toContain('format /dev/mapper/holdfast+shop+mirror on n1');
  });

  it('needs no maintenance if nothing lies on the mirror', async () => {
    const { stage, create } = aCommandLine([mirrorResource('mirror', '/dev/vdb')], 'n3');
    await create();
    expect(stage.changes).toEqual([...LABELS.toReversed(), 'mirror-create']);
  });

  it('leaves a stopped group stopped if nothing lies on the mirror', async () => {
    const { stage, create, printed } = aCommandLine([mirrorResource('mirror', '/dev/vdb')]);
    await stage.commit(mode({ kind: 'group', group: 'shop' }, 'standby'));
    await create();
    expect(printed[0]).toBe('shop is stopped');
  });

  it('goes on after an interruption, and overwrites its remains only with --force', async () => {
    const { stage, machine, create } = aCommandLine();
    machine.failure = new Error('interrupted');
    await expect(create()).rejects.toThrow('interrupted');
    machine.failure = null;
    machine.content = ['gpt'];
    stage.changes.length = 0;
    await expect(create()).rejects.toThrow('DISK_NOT_EMPTY');
    await create({ force: true });
    expect(stage.changes).toEqual(['make mirror data', 'set-mode']);
  });

  it('never overwrites the data of a group that has been served', async () => {
    const { stage, machine, create } = aCommandLine();
    await stage.pair();
    const { epoch } = group(stage.state, 'shop');
    const repaired = { ...group(stage.state, 'shop'), servedEpoch: epoch, upTo: 'mirror' };
    stage.state = { ...stage.state, groups: { shop: repaired } };
    machine.content = ['ext4'];
    await expect(create({ force: true })).rejects.toThrow('holds data (ext4)');
    expect(stage.changes).toEqual([]);
  });

  it('checks the disks of all mirrors before it labels one', async () => {
    const mirrors = [mirrorResource('mirror', '/dev/vdb'), mirrorResource('logs', '/dev/vdc')];
    const { stage, create } = aCommandLine([
      ...mirrors,
      filesystemOn('mirror'),
      filesystemOn('logs', 'wal'),
    ]);
    const blank = stage.disk('n2 /dev/vdc');
    stage.disks.set('n2 /dev/vdc', { ...blank, isBlank: false });
    await expect(create()).rejects.toThrow('MIRROR_DISK_HAS_DATA');
    await expect(create({}, 'mirror')).rejects.toThrow('shop also needs logs');
    expect(stage.changes).toEqual([]);
    stage.disks.set('n2 /dev/vdc', blank);
    await create();
    expect(stage.changes).toContain('make mirror logs data wal');
  });
});

describe('disk grow', () => {
  const options = { timeout: 1_000 };
  const onRawMirror = () => aCommandLine([mirrorResource('mirror', '/dev/vdb')]);

  it('says first that the group restarts, and changes nothing without a confirmation', async () => {
    const { stage, context } = onRawMirror();
    (await stage.pair()).enlarge('n1', 2 * GIB).enlarge('n2', 2 * GIB);
    await expect(growDisks(context, 'shop', options)).rejects.toThrow(
      /NOT_CONFIRMED.*restarts shop once/,
    );
    expect(stage.changes).toEqual([]);
  });

  it('fails if the restart has not given the mirror its new size', async () => {
    const { stage, context } = onRawMirror();
    (await stage.pair()).enlarge('n1', 2 * GIB).enlarge('n2', 2 * GIB);
    await expect(growDisks(context, 'shop', { ...options, yes: true })).rejects.toThrow(
      /GROW_FAILED.*kept its size/,
    );
    expect(stage.changes).toEqual(['mirror-grow']);
  });

  it('restarts nothing while a disk has its old size, and fails while a node is silent', async () => {
    const { stage, context, printed } = onRawMirror();
    (await stage.pair()).enlarge('n1', 2 * GIB);
    await growDisks(context, 'shop', options);
    expect(printed.at(-1)).toContain('enlarge both disks of its mirror first');
    stage.silent.add('n2');
    await expect(growDisks(context, 'shop', options)).rejects.toThrow(
      /GROW_IMPOSSIBLE.*mirror cannot grow: n2/,
    );
  });
});

it('replace reminds of the file that still has the old path', async () => {
  const { stage, context, printed } = aCommandLine();
  await stage.pair();
  await replace(context, 'shop', 'n2', { device: '/dev/vdc' });
  expect(printed[0]).toContain('/dev/vdc is the new leg of n2');
  expect(printed.at(-1)).toContain('in your file of shop');
});

it('trust says what is given up, and changes nothing without a confirmation', async () => {
  const { stage, context, progress } = aCommandLine();
  await stage.pair();
  stage.silent.add('n1');
  await expect(trust(context, 'shop', 'n2', {})).rejects.toThrow(/NOT_CONFIRMED.*lost for good/);
  expect(stage.changes).toEqual([]);
  await trust(context, 'shop', 'n2', { yes: true });
  expect(progress.at(-1)).toContain('only the leg of n1 has');
  expect(stage.changes).toEqual(['mirror-trust']);
});

it('a name that the cluster remembers takes new disks only after a confirmed delete', async () => {
  const { stage, context, printed, create } = aCommandLine();
  (await stage.pair()).stop();
  for (const node of ['n1', 'n2']) stage.disks.set(`${node} /dev/vdb`, BLANK);
  await expect(create()).rejects.toThrow('MIRROR_EXISTS');
  await expect(deleteMirror(context, 'shop', {})).rejects.toThrow(/NOT_CONFIRMED.*forgets/);
  expect(stage.changes).toEqual([]);
  await deleteMirror(context, 'shop', { yes: true });
  expect(printed[0]).toContain('holdfast mirror trust shop n1');
  await create();
  expect(stage.changes).toContain('make mirror data');
});

it('verify shows its progress, fails on a difference, and repairs only if asked', async () => {
  const { stage, context, progress } = aCommandLine();
  await stage.pair();
  const found = { doneBytes: GIB / 2, differingRegions: 2, firstDifference: 1 << 20 };
  stage.comparison = { ...found, state: 'running' };
  const after = async () => {
    stage.comparison = { ...found, state: 'complete' };
  };
  const waiting = { ...context, clock: { ...context.clock, after } };
  await expect(verify(waiting, 'shop', {})).rejects.toThrow(/MIRROR_LEGS_DIFFER.*2 regions/);
  expect(progress).toEqual([expect.stringContaining('compared 50 %')]);
  expect(stage.changes).toEqual([]);
  await verify(waiting, 'shop', { repair: true });
  expect(stage.changes).toEqual(['mirror-forget']);
});

it('apply and disk prepare lead to `mirror create`, until the mirror exists', async () => {
  const { stage, context, printed } = aCommandLine();
  const file = join(scratch('holdfast-mirror-'), 'shop.yaml');
  const resources = [
    { type: 'mirror', legs: { n1: '/dev/vdb', n2: '/dev/vdb' } },
    { type: 'filesystem', directory: '/srv/shop' },
  ];
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'shop', resources }] }));
  await expect(prepareDisks(context, 'shop', { file: [file] })).rejects.toThrow(
    'mirror create shop',
  );
  await apply(context, { file: [file], wait: true, timeout: 1_000 });
  expect(printed.at(-1)).toBe('shop waits for its mirror; next: holdfast mirror create shop');
  await stage.pair();
  await apply(context, { file: [file], wait: true, timeout: 1_000 });
  expect(printed.at(-1)).toBe('nothing differs');
});

it('recover and restore name `mirror trust` only if a group has a mirror', () => {
  const { state } = new MirrorStage();
  expect(renderTrustSteps(state).slice(1)).toEqual(['  holdfast mirror trust shop NODE']);
  expect(renderTrustSteps({ groups: { web: group(state) } })).toEqual([]);
});

it('a read-only user sees the legs, which `cluster plan` needs, and no command', () => {
  const mirror = mirrorResource('mirror', '/dev/vdb');
  const parameters = { ...mirror.parameters, 'before-copy': ['/bin/snapshot', '--token=secret'] };
  const shown = writerFor('read-only')({ ...mirror, parameters });
  expect(shown).not.toContain('secret');
  expect([...legDevices(JSON.parse(shown)).keys()]).toEqual(['n1', 'n2']);
});

describe('a replicated database', () => {
  const onNode = (node: string) =>
    aCommandLine(undefined, node, new ReplicaStage(PRIMARY, STANDBY));

  it('is created from any node, without a maintenance or a format', async () => {
    const { stage, create, printed, progress } = onNode('n3');
    await create();
    expect(stage.changes).toEqual(['label n2', 'label n1', 'mirror-create']);
    expect(progress).toContain('mirror is created: the data of n1, on n1 and n2');
    expect(printed[0]).toContain('shop is served');
  });

  it('begins with one leg, and gets the other one later', async () => {
    const { context, create, printed } = onNode('n1');
    await create({ oneLeg: true });
    expect(printed.at(-1)).toContain('when the data on n2 may be overwritten');
    await replace(context, 'shop', 'n2', {});
    expect(printed.at(-1)).toContain('n1 copies the database');
  });

  it('has no disk to grow', async () => {
    const growing = growDisks(onNode('n1').context, 'shop', { timeout: 1_000 });
    await expect(growing).rejects.toThrow('mirror is a directory');
  });

  it('shows its nodes to a reader, who needs them for `cluster plan`', () => {
    const { definition } = group(onNode('n1').stage.state, 'shop');
    const [storage] = JSON.parse(writerFor('read-only')(definition)).resources;
    expect([...legDevices(storage).keys()]).toEqual(['n1', 'n2']);
  });
});
