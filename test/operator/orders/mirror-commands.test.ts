/** What the daemon checks and does for `holdfast mirror`. */
import { describe, expect, it } from 'vitest';
import { withStaleLegs } from '../../../src/cluster/apply/mirrors.ts';
import { MINIMUM_LEVEL } from '../../../src/cluster/level.ts';
import { currentLegs } from '../../../src/cluster/mirror.ts';
import { labelOf } from '../../../src/mirror/label.ts';
import type { Disk } from '../../../src/mirror/port.ts';
import {
  checkInterconnects,
  checkOwnersLegs,
} from '../../../src/operator/orders/mirror-commands.ts';
import { group } from '../../cluster/a-cluster.ts';
import { BLANK, CREATE, GIB, MirrorStage, mirrorResource, SHOP } from '../status/a-mirror.ts';

async function expectRefusal(stage: MirrorStage, work: Promise<unknown>, code: string) {
  await expect(work).rejects.toMatchObject({ code });
  expect(stage.changes).toEqual([]);
}

const withLabel = (disk: Disk, change: object): Disk => ({
  ...disk,
  label: disk.label && { ...disk.label, ...change },
});

describe('create', () => {
  it('labels both disks, then begins the maintenance, and makes the preferred leg current', async () => {
    const stage = new MirrorStage();
    await stage.commands.create({ ...CREATE, resource: null, maintenance: true }, 'ada');
    const labels = ['label n2 /dev/vdb', 'label n1 /dev/vdb'];
    expect(stage.changes).toEqual([...labels, 'set-up-to', 'mirror-create']);
    expect(currentLegs(stage.mirror)).toEqual(['n2']);
    for (const node of ['n1', 'n2'])
      expect(stage.disk(`${node} /dev/vdb`).label).toEqual(labelOf('lab', stage.mirror, node));
  });

  it.each([
    ['too few bytes', { bytes: 1 << 20 }, 'MIRROR_DISK_UNFIT'],
    ['other blocks', { blockBytes: 4096 }, 'MIRROR_DISK_UNFIT'],
    ['data', { isBlank: false }, 'MIRROR_DISK_HAS_DATA'],
  ])('writes nothing if the second disk has %s', async (_, change, code) => {
    const stage = new MirrorStage();
    stage.disks.set('n1 /dev/vdb', { ...BLANK, ...change });
    await expectRefusal(stage, stage.commands.create(CREATE, 'ada'), code);
  });

  it('uses the size of the smaller disk, in whole MiB', async () => {
    const stage = new MirrorStage().enlarge('n1', 3 * GIB).enlarge('n2', 2 * GIB + 512);
    await stage.commands.create(CREATE, 'ada');
    expect(stage.mirror).toMatchObject({ version: 2, legBytes: 2 * GIB });
  });

  it('with one leg only measures the other disk, which `replace` adds when it is empty', async () => {
    const stage = new MirrorStage().enlarge('n1', 2 * GIB);
    stage.disks.set('n2 /dev/vdb', { ...BLANK, isBlank: false });
    await stage.commands.create({ ...CREATE, source: 'n1', oneLeg: true }, 'ada');
    expect(stage.changes.splice(0)).toEqual(['label n1 /dev/vdb', 'mirror-create']);
    expect([stage.mirror.legBytes, labelOf('lab', stage.mirror, 'n2')]).toEqual([GIB, null]);
    const add = () => stage.commands.replace({ ...SHOP, node: 'n2', device: null }, 'ada');
    await expectRefusal(stage, add(), 'MIRROR_DISK_HAS_DATA');
    stage.disks.set('n2 /dev/vdb', BLANK);
    await add();
    expect(stage.disk('n2 /dev/vdb').label).toEqual(labelOf('lab', stage.mirror, 'n2'));
  });

  it('with one leg needs no other disk, but refuses one that could never fit', async () => {
    const stage = new MirrorStage();
    const create = () => stage.commands.create({ ...CREATE, source: 'n1', oneLeg: true }, 'ada');
    stage.disks.set('n2 /dev/vdb', { ...BLANK, blockBytes: 4_096 });
    await expectRefusal(stage, create(), 'MIRROR_DISK_UNFIT');
    stage.disks.delete('n2 /dev/vdb');
    await create();
    expect(currentLegs(stage.mirror)).toEqual(['n1']);
  });

  it('writes nothing while a member still runs the previous release', async () => {
    const stage = new MirrorStage();
    stage.state = { ...stage.state, level: MINIMUM_LEVEL };
    await expectRefusal(stage, stage.commands.create(CREATE, 'ada'), 'FEATURE_LEVEL_LOW');
  });

  it('writes nothing if a node is silent', async () => {
    const stage = new MirrorStage();
    stage.silent.add('n1');
    await expectRefusal(stage, stage.commands.create(CREATE, 'ada'), 'NODE_UNANSWERED');
  });

  it('writes nothing if the log would refuse the maintenance', async () => {
    const stage = new MirrorStage();
    stage.state = { ...stage.state, mode: 'maintenance' };
    const created = stage.commands.create({ ...CREATE, maintenance: true }, 'ada');
    await expectRefusal(stage, created, 'IN_MAINTENANCE');
  });

  it('refuses a mirror that exists, and its disks for another mirror', async () => {
    const stage = await new MirrorStage().pair();
    stage.define({ group: 'mail', resources: [mirrorResource('m', '/dev/vdb')], preferred: [] });
    stage.changes.length = 0;
    await expectRefusal(stage, stage.commands.create(CREATE, 'ada'), 'MIRROR_EXISTS');
    const other = stage.commands.create({ ...CREATE, group: 'mail', resource: null }, 'ada');
    await expectRefusal(stage, other, 'MIRROR_DISK_IS_LEG');
  });

  it('can be repeated after only one disk has got its label', async () => {
    const stage = new MirrorStage();
    stage.afterLabel = () => void stage.silent.add('n1');
    await expect(stage.commands.create(CREATE, 'ada')).rejects.toThrow('NODE_UNANSWERED');
    stage.afterLabel = () => {};
    stage.silent.clear();
    await stage.commands.create(CREATE, 'ada');
    expect(stage.disk('n2 /dev/vdb').label).toEqual(labelOf('lab', stage.mirror, 'n2'));
  });

  it('notices that both nodes see one disk', async () => {
    const stage = new MirrorStage();
    stage.afterLabel = () => void stage.disks.set('n2 /dev/vdb', stage.disk('n1 /dev/vdb'));
    await expect(stage.commands.create(CREATE, 'ada')).rejects.toThrow('a disk of its own');
    expect(stage.state.mirrors).toBeUndefined();
  });
});

describe('replace', () => {
  const N2 = { ...SHOP, node: 'n2', device: null };

  it('changes the path before the log learns of the new leg, and keeps the owner', async () => {
    const stage = await new MirrorStage().pair();
    await stage.commands.replace({ ...N2, device: '/dev/vdc' }, 'ada');
    expect(stage.changes).toEqual(['label n2 /dev/vdc', 'define-group', 'mirror-replace']);
    const { definition, owner } = group(stage.state, 'shop');
    expect(definition.resources[0]?.parameters).toEqual({ legs: ['n1=/dev/vdb', 'n2=/dev/vdc'] });
    expect(owner).toBe('n1');
    expect(stage.disk('n2 /dev/vdc').label).toEqual(labelOf('lab', stage.mirror, 'n2'));
    expect(stage.mirror.legs['n2']?.state).toBe('incomplete');
  });

  it('ends the export of a wiped disk before it labels that disk', async () => {
    const stage = await new MirrorStage().pair();
    stage.disks.set('n2 /dev/vdb', { ...BLANK, bytes: 2 * GIB });
    stage.claimedFor = 3;
    await stage.commands.replace(N2, 'ada');
    expect(stage.changes).toEqual(['mirror-forget', 'label n2 /dev/vdb', 'mirror-replace']);
  });

  it.each([
    ['the present leg', N2, 'MIRROR_DISK_HAS_DATA'],
    ['a missing disk', { ...N2, device: '/dev/vdz' }, 'MIRROR_LEG_UNREADABLE'],
    ['the leg of the owner', { ...N2, node: 'n1', device: '/dev/vdc' }, 'GROUP_OWNED'],
    ['a node without a leg', { ...N2, node: 'n3' }, 'MIRROR_NO_LEG'],
  ])('refuses %s', async (_, request, code) => {
    const stage = await new MirrorStage().pair();
    await expectRefusal(stage, stage.commands.replace(request, 'ada'), code);
  });

  it('does not advise a move away from the only current leg', async () => {
    const stage = await new MirrorStage().pair();
    stage.state = withStaleLegs(stage.state, ['n2']);
    const request = { ...N2, node: 'n1', device: '/dev/vdc' };
    await expectRefusal(stage, stage.commands.replace(request, 'ada'), 'MIRROR_ONLY_LEG');
  });

  it('refuses a smaller disk', async () => {
    const stage = await new MirrorStage().pair();
    stage.disks.set('n2 /dev/vdb', { ...BLANK, bytes: GIB / 2 });
    await expectRefusal(stage, stage.commands.replace(N2, 'ada'), 'MIRROR_DISK_UNFIT');
  });

  it('gives up no leg while the other one is an old snapshot', async () => {
    const stage = (await new MirrorStage().pair()).rollBack('n1');
    await expectRefusal(
      stage,
      stage.commands.replace({ ...N2, device: '/dev/vdc' }, 'ada'),
      'MIRROR_WRONG_DISK',
    );
  });

  it('gives up no leg while the other one is lost', async () => {
    const stage = await new MirrorStage().pair();
    const request = { ...N2, device: '/dev/vdc' };
    stage.disks.set('n1 /dev/vdb', BLANK);
    await expectRefusal(stage, stage.commands.replace(request, 'ada'), 'MIRROR_WRONG_DISK');
    stage.silent.add('n1');
    await expectRefusal(stage, stage.commands.replace(request, 'ada'), 'NODE_UNANSWERED');
  });
});

describe('trust', () => {
  const N2 = { ...SHOP, node: 'n2', incomplete: false, yes: true };
  const withStaleN2 = async () => {
    const stage = await new MirrorStage().pair();
    stage.state = withStaleLegs(stage.state, ['n2']);
    return stage;
  };

  it('refuses while the current leg can be read', async () => {
    const stage = await withStaleN2();
    await expectRefusal(stage, stage.commands.trust(N2, 'ada'), 'MIRROR_TRUST_NEEDLESS');
  });

  it('changes nothing without `yes`, and makes the stale leg the only current one with it', async () => {
    const stage = await withStaleN2();
    stage.silent.add('n1');
    const answer = await stage.commands.trust({ ...N2, yes: false }, 'ada');
    expect(answer).toMatchObject({ was: 'stale', isOtherLegFound: false });
    expect(stage.changes).toEqual([]);
    await stage.commands.trust(N2, 'ada');
    expect(currentLegs(stage.mirror)).toEqual(['n2']);
  });

  it('takes an old snapshot only if the other leg is one too, and begins a new lineage', async () => {
    const stage = (await new MirrorStage().pair()).stop().rollBack('n2');
    await expectRefusal(stage, stage.commands.trust(N2, 'ada'), 'MIRROR_TRUST_NEEDLESS');
    expect(await stage.rollBack('n1').commands.trust(N2, 'ada')).toMatchObject({
      was: 'rolled-back',
    });
    expect(currentLegs(stage.mirror)).toEqual(['n2']);
    expect(stage.mirror.generation).toEqual(stage.disk('n2 /dev/vdb').generation);
    expect(stage.mirror.lineage).not.toBe(stage.mirror.generation?.lineage);
  });

  it('needs `incomplete` for the target of an unfinished copy', async () => {
    const stage = new MirrorStage();
    await stage.commands.create({ ...CREATE, source: 'n1' }, 'ada');
    stage.disks.delete('n1 /dev/vdb');
    stage.changes.length = 0;
    await expectRefusal(stage, stage.commands.trust(N2, 'ada'), 'MIRROR_LEG_INCOMPLETE');
    await stage.commands.trust({ ...N2, incomplete: true }, 'ada');
    expect(currentLegs(stage.mirror)).toEqual(['n2']);
  });

  it('takes all ids from the labels if the log is older than the mirror', async () => {
    const stage = await new MirrorStage().pair();
    stage.state = { ...stage.state, mirrors: {} };
    expect(await stage.commands.trust(N2, 'ada')).toMatchObject({ was: 'unknown' });
    for (const node of ['n1', 'n2'])
      expect(labelOf('lab', stage.mirror, node)).toEqual(stage.disk(`${node} /dev/vdb`).label);
  });

  it.each([{ cluster: 'other' }, { node: 'n1' }])('refuses a label with %o', async (change) => {
    const stage = await withStaleN2();
    stage.silent.add('n1');
    stage.disks.set('n2 /dev/vdb', withLabel(stage.disk('n2 /dev/vdb'), change));
    await expectRefusal(stage, stage.commands.trust(N2, 'ada'), 'MIRROR_WRONG_DISK');
  });

  describe('after a rename', () => {
    const renamed = (stage: MirrorStage) => {
      stage.stop().state = { ...stage.state, mirrors: { 'old/mirror': stage.mirror } };
      stage.changes.length = 0;
      return stage;
    };

    it('refuses the stale leg while the current one can be read', async () => {
      const stage = renamed(await withStaleN2());
      await expectRefusal(stage, stage.commands.trust(N2, 'ada'), 'MIRROR_TRUST_NEEDLESS');
      stage.silent.add('n1');
      expect(await stage.commands.trust(N2, 'ada')).toMatchObject({ was: 'stale' });
    });

    it('needs `incomplete` for the target of an unfinished copy', async () => {
      const stage = new MirrorStage();
      await stage.commands.create({ ...CREATE, source: 'n1' }, 'ada');
      renamed(stage).silent.add('n1');
      await expectRefusal(stage, stage.commands.trust(N2, 'ada'), 'MIRROR_LEG_INCOMPLETE');
    });

    it('takes either of two current legs', async () => {
      const stage = renamed(await new MirrorStage().pair());
      expect(await stage.commands.trust(N2, 'ada')).toMatchObject({ was: 'current' });
      expect(Object.keys(stage.state.mirrors ?? {})).toEqual(['shop/mirror']);
    });
  });

  it('refuses the leg of another group', async () => {
    const stage = await new MirrorStage().pair();
    stage.define({ group: 'mail', resources: [mirrorResource('m', '/dev/vdb')], preferred: [] });
    stage.changes.length = 0;
    const trusted = stage.commands.trust({ ...N2, group: 'mail', resource: null }, 'ada');
    await expectRefusal(stage, trusted, 'MIRROR_WRONG_DISK');
  });
});

describe('a new definition of a running group', () => {
  const check = (stage: MirrorStage, ...legs: readonly string[]) => {
    const resources = [{ ...mirrorResource('mirror', ''), parameters: { legs } }];
    return checkOwnersLegs(stage.cluster, stage.state, { group: 'shop', resources, preferred: [] });
  };

  it.each([
    ['nl=/dev/vdb', 'GROUP_OWNED'],
    ['n1=/dev/vdz', 'MIRROR_LEG_UNREADABLE'],
    ['n1=/dev/vdc', 'MIRROR_WRONG_DISK'],
  ])('is refused if the leg of its owner becomes %s', async (leg, code) => {
    const stage = await new MirrorStage().pair();
    await expectRefusal(stage, check(stage, leg, 'n2=/dev/vdb'), code);
    await expect(check(stage.stop(), leg, 'n2=/dev/vdb')).resolves.toBeUndefined();
  });

  it('may have another path to that leg, and any other leg', async () => {
    const stage = await new MirrorStage().pair();
    stage.disks.set('n1 /dev/link', stage.disk('n1 /dev/vdb'));
    await expect(check(stage, 'n1=/dev/link', 'n3=/dev/vdz')).resolves.toBeUndefined();
  });
});

describe('grow', () => {
  const GROW = { ...SHOP, yes: true };
  const enlarged = async () =>
    (await new MirrorStage().pair()).enlarge('n1', 3 * GIB).enlarge('n2', 2 * GIB);

  it('commits the size of the smaller disk, but only with `yes`', async () => {
    const stage = await enlarged();
    const { fromBytes, toBytes } = await stage.commands.grow({ ...GROW, yes: false }, 'ada');
    expect([toBytes - fromBytes, stage.changes]).toEqual([GIB, []]);
    await stage.commands.grow(GROW, 'ada');
    expect(stage.mirror).toMatchObject({ legBytes: GIB, growsTo: 2 * GIB });
  });

  it.each<[string, (stage: MirrorStage) => unknown, unknown]>([
    ['one disk has its old size', (stage) => stage.enlarge('n2', GIB + 512), null],
    ['a node is silent', (stage) => stage.silent.add('n2'), 'n2: NODE_UNANSWERED'],
    [
      'a leg is stale',
      (stage) => Object.assign(stage, { state: withStaleLegs(stage.state, ['n2']) }),
      'not both legs of shop/mirror are current',
    ],
  ])('changes nothing if %s', async (_, change, obstacle) => {
    const stage = await enlarged();
    change(stage);
    const answer = await stage.commands.grow(GROW, 'ada');
    expect([answer.toBytes, answer.obstacle, stage.changes]).toEqual([
      answer.fromBytes,
      obstacle,
      [],
    ]);
  });
});

it('a definition may prefer only an interconnect that exists', () => {
  const mirror = mirrorResource('mirror', '/dev/vdb');
  const resources = [{ ...mirror, parameters: { ...mirror.parameters, interconnect: 'fast' } }];
  const check = (known: string[]) => () =>
    checkInterconnects({ group: 'shop', resources, preferred: [] }, known);
  expect(check(['fast', 'slow'])).not.toThrow();
  expect(check(['red', 'slow'])).toThrow('prefers fast, but the interconnects are red, slow');
});

describe('delete', () => {
  const DELETE = { ...SHOP, yes: true };

  it('refuses while the group has an owner', async () => {
    const stage = await new MirrorStage().pair();
    await expectRefusal(stage, stage.commands.delete(DELETE, 'ada'), 'GROUP_OWNED');
  });

  it('leaves the data safe from `create`, and `trust` undoes it', async () => {
    const stage = (await new MirrorStage().pair()).stop();
    const { id } = stage.mirror;
    await stage.commands.delete(DELETE, 'ada');
    expect(stage.changes.splice(0)).toEqual(['mirror-delete']);
    await expectRefusal(stage, stage.commands.create(CREATE, 'ada'), 'MIRROR_DISK_HAS_DATA');
    await stage.commands.trust({ ...SHOP, node: 'n1', incomplete: false, yes: true }, 'ada');
    expect(stage.mirror.id).toBe(id);
  });
});

describe('verify', () => {
  const EQUAL = { doneBytes: GIB, differingRegions: 0, firstDifference: null };

  it('refuses during a copy, and after an interruption', async () => {
    const stage = await new MirrorStage().pair();
    const look = () => stage.commands.verify({ ...SHOP, step: 'look' }, 'ada');
    stage.comparison = { ...EQUAL, state: 'interrupted' };
    await expectRefusal(stage, look(), 'MIRROR_NOT_PAIRED');
    stage.comparison = { ...EQUAL, state: 'complete' };
    stage.state = withStaleLegs(stage.state, ['n2']);
    await expectRefusal(stage, look(), 'MIRROR_NOT_PAIRED');
  });

  it('does not repair from a leg that has a bad sector', async () => {
    const stage = await new MirrorStage().pair();
    stage.comparison = { ...EQUAL, differingRegions: 1, state: 'unreadable' };
    await expectRefusal(
      stage,
      stage.commands.verify({ ...SHOP, step: 'repair' }, 'ada'),
      'MIRROR_BAD_SECTOR',
    );
  });

  it('repairs only legs that differ', async () => {
    const stage = await new MirrorStage().pair();
    const repair = () => stage.commands.verify({ ...SHOP, step: 'repair' }, 'ada');
    stage.comparison = { ...EQUAL, state: 'complete' };
    expect(await repair()).toMatchObject({ source: 'n1', isDone: true });
    expect(stage.changes).toEqual([]);
    stage.comparison = { ...stage.comparison, differingRegions: 1, firstDifference: 0 };
    await repair();
    expect(stage.mirror).toMatchObject({ pairing: null, mark: null });
  });
});
