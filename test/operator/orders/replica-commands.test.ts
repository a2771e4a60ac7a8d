/** `holdfast mirror` for a replicated database, on the real rules of the log. */
import { describe, expect, it } from 'vitest';
import { currentLegs, mirrorOf, NO_DISK } from '../../../src/cluster/mirror.ts';
import {
  checkInterconnects,
  checkOwnersLegs,
} from '../../../src/operator/orders/mirror-commands.ts';
import type { LegReading } from '../../../src/replica/exchange.ts';
import { faultOfLeg, standingOf } from '../../../src/replica/situation.ts';
import { mode } from '../../cluster/a-cluster.ts';
import { CREATE, SHOP } from '../status/a-mirror.ts';
import { EMPTY, PRIMARY, ReplicaStage, replicatedGroup, STANDBY } from './a-replicated-database.ts';

const create = (stage: ReplicaStage, more = {}) =>
  stage.commands.create({ ...CREATE, ...more }, 'ada');
const replace = (stage: ReplicaStage, node: string, device: string | null = null) =>
  stage.commands.replace({ ...SHOP, node, device }, 'ada');
const trust = (stage: ReplicaStage, node: string, more = {}) =>
  stage.commands.trust({ ...SHOP, node, incomplete: false, yes: true, ...more }, 'ada');
const faultOn = (stage: ReplicaStage, node: string) =>
  faultOfLeg(stage.leg(node), standingOf(stage.state, SHOP, node))?.code ?? null;

async function stopped(): Promise<ReplicaStage> {
  const stage = await new ReplicaStage().pair();
  stage.commit(mode({ kind: 'group', group: 'shop' }, 'standby'));
  stage.changes.length = 0;
  return stage.stop().change('n1', { isRunning: false }).change('n2', { isRunning: false });
}

describe('create', () => {
  it.each<[string, LegReading, LegReading, string]>([
    ['without data, the preferred node', EMPTY, EMPTY, 'n2'],
    ['the node with the database', PRIMARY, EMPTY, 'n1'],
    ['the primary of a pair', PRIMARY, STANDBY, 'n1'],
  ])('the source is %s', async (_, n1, n2, source) => {
    const stage = new ReplicaStage(n1, n2);
    expect(await create(stage, { maintenance: true })).toMatchObject({
      source,
      isReplicated: true,
    });
    expect(stage.changes).toEqual(['label n2', 'label n1', 'mirror-create']);
    expect(stage.mirror).toMatchObject({ isReplicated: true, legBytes: 0, blockBytes: 0 });
    expect(currentLegs(stage.mirror)).toEqual([source]);
    expect([faultOn(stage, 'n1'), faultOn(stage, 'n2')]).toEqual([null, null]);
  });

  it.each<[string, LegReading, LegReading, RegExp]>([
    ['a running primary', { ...PRIMARY, isRunning: true }, EMPTY, /REPLICA_SERVER_RUNS.*on n1/],
    ['a running standby', PRIMARY, { ...STANDBY, isRunning: true }, /REPLICA_SERVER_RUNS.*on n2/],
    ['two primaries', PRIMARY, PRIMARY, /HAS_DATA.*neither is a standby/],
    ['a lone standby', STANDBY, EMPTY, /HAS_DATA.*no node has a primary/],
    [
      'a standby of another database',
      PRIMARY,
      { ...STANDBY, identifier: '9' },
      /HAS_DATA.*another database/,
    ],
    [
      'other files beside a database',
      PRIMARY,
      { ...EMPTY, holds: 'other' },
      /HAS_DATA.*on n2 holds files/,
    ],
    ['other files alone', { ...EMPTY, holds: 'other' }, EMPTY, /HAS_DATA.*on n1 holds files/],
  ])('changes nothing for %s', async (_, n1, n2, error) => {
    const stage = new ReplicaStage(n1, n2);
    await expect(create(stage)).rejects.toThrow(error);
    expect(stage.changes).toEqual([]);
  });

  it('does not begin with an empty directory while the other node has the database', async () => {
    const stage = new ReplicaStage(PRIMARY);
    await expect(create(stage, { source: 'n2', oneLeg: true })).rejects.toThrow(
      'n2 cannot be the source',
    );
  });

  it('refuses the leg of a record under another name', async () => {
    const stage = await stopped();
    stage.state = { ...stage.state, mirrors: { 'old/mirror': stage.mirror } };
    await expect(create(stage)).rejects.toThrow(/MIRROR_DISK_IS_LEG.*old\/mirror/);
  });

  it('notices that both nodes see one directory', async () => {
    const stage = new ReplicaStage();
    stage.afterLabel = () => stage.change('n2', { label: stage.leg('n1').label });
    await expect(create(stage)).rejects.toThrow('a directory of its own');
    expect(mirrorOf(stage.state, SHOP)).toBeNull();
  });

  it('with one leg, leaves the old replica alone until `replace`', async () => {
    const stage = new ReplicaStage(PRIMARY, STANDBY);
    await create(stage, { oneLeg: true, source: 'n1' });
    expect(stage.mirror.legs['n2']?.id).toBe(NO_DISK);
    expect(faultOn(stage, 'n2')).toBe('REPLICA_WRONG_DIRECTORY');
    await replace(stage, 'n2');
    expect(faultOn(stage, 'n2')).toBeNull();
  });

  it('needs the other node, unless it makes one leg', async () => {
    const stage = new ReplicaStage(PRIMARY);
    stage.silent.add('n2');
    await expect(create(stage, { source: 'n1' })).rejects.toThrow('NODE_UNANSWERED');
    await create(stage, { source: 'n1', oneLeg: true });
    expect(stage.changes).toEqual(['label n1', 'mirror-create']);
  });

  it('begins again with the same data after `delete`', async () => {
    const stage = await stopped();
    await stage.commands.delete({ ...SHOP, yes: true }, 'ada');
    expect(await create(stage)).toMatchObject({ source: 'n1' });
  });
});

describe('replace', () => {
  it('gives an empty directory a new label, so the old one cannot return', async () => {
    const stage = await new ReplicaStage().pair();
    const old = stage.leg('n2');
    await replace(stage.change('n2', EMPTY), 'n2');
    expect(stage.mirror.legs['n2']?.state).toBe('incomplete');
    expect(faultOn(stage, 'n2')).toBeNull();
    expect(faultOn(stage.change('n2', old), 'n2')).toBe('REPLICA_WRONG_DIRECTORY');
  });

  it('moves the leg to the node that `nodes` names now, and back to its former directory', async () => {
    const stage = await new ReplicaStage().pair();
    await expect(replace(stage, 'n3')).rejects.toThrow('first change `nodes`');
    stage.change('n2', { isRunning: false });
    for (const node of ['n3', 'n2']) {
      stage.define(replicatedGroup({ nodes: ['n1', node] }));
      await replace(stage, node);
      expect(Object.keys(stage.mirror.legs)).toEqual(['n1', node]);
    }
  });

  it.each<[string, (stage: ReplicaStage) => unknown, string]>([
    ['the present leg', () => {}, 'is the present leg'],
    ['a database', (stage) => stage.change('n2', PRIMARY), 'REPLICA_DIRECTORY_HAS_DATA'],
    ['a running server', (stage) => stage.change('n2', { label: null }), 'REPLICA_SERVER_RUNS'],
    ["the owner's directory", (stage) => stage.change('n2', stage.leg('n1')), 'MIRROR_DISK_IS_LEG'],
    [
      'a source that is lost',
      (stage) => stage.change('n1', EMPTY).change('n2', EMPTY),
      'is not the current leg',
    ],
  ])('changes nothing for %s', async (_, prepare, error) => {
    const stage = await new ReplicaStage().pair();
    prepare(stage);
    await expect(replace(stage, 'n2')).rejects.toThrow(error);
    expect(stage.changes).toEqual([]);
  });

  it("refuses the owner's leg, and a device", async () => {
    const stage = await new ReplicaStage().pair();
    await expect(replace(stage, 'n1')).rejects.toThrow('GROUP_OWNED');
    await expect(replace(stage, 'n2', '/dev/vdb')).rejects.toThrow('is a directory');
  });
});

describe('trust', () => {
  it.each<[string, (stage: ReplicaStage) => Partial<LegReading>]>([
    ['a restore', ({ mirror }) => ({ generation: { lineage: mirror.id, pairing: 1, count: 1 } })],
    ['a major upgrade', () => ({ generation: null, identifier: '9' })],
  ])(
    'lets the leg of a stopped group serve after %s, although the other one is current',
    async (_, change) => {
      const stage = await stopped();
      stage.change('n1', change(stage));
      expect(faultOn(stage, 'n1')).toBe('MIRROR_LEG_ROLLED_BACK');
      expect(await trust(stage, 'n1', { yes: false })).toMatchObject({ was: 'rolled-back' });
      expect(stage.changes).toEqual([]);
      await trust(stage, 'n1');
      expect(faultOn(stage, 'n1')).toBeNull();
      expect(stage.mirror).toMatchObject({ isReplicated: true, legs: { n2: { state: 'stale' } } });
      expect(stage.mirror.generation ?? null).toEqual(stage.leg('n1').generation);
      expect(standingOf(stage.state, SHOP, 'n2').lineage).not.toBe(
        stage.leg('n2').generation?.lineage,
      );
    },
  );

  it('gives up no commit of a group that is not stopped, unless the other node is gone', async () => {
    const stage = await new ReplicaStage().pair();
    await expect(trust(stage, 'n2')).rejects.toThrow(/MIRROR_TRUST_NEEDLESS.*holdfast stop shop/);
    await expect(trust(stage.stop(), 'n2')).rejects.toThrow('MIRROR_TRUST_NEEDLESS');
    stage.silent.add('n1');
    expect(await trust(stage, 'n2')).toMatchObject({ isOtherLegFound: false });
    expect(currentLegs(stage.mirror)).toEqual(['n2']);
  });

  it.each<[Partial<LegReading>, string]>([
    [{ holds: 'nothing' }, 'holds no database'],
    [{ holds: 'half-copy' }, 'holds an unfinished copy'],
    [{ label: null }, 'has no label'],
  ])('refuses a directory with %j', async (change, error) => {
    const stage = (await stopped()).change('n1', change);
    await expect(trust(stage, 'n1', { incomplete: true })).rejects.toThrow(error);
    expect(stage.changes).toEqual([]);
  });

  it('undoes `delete`', async () => {
    const stage = await stopped();
    const { legs } = stage.mirror;
    await stage.commands.delete({ ...SHOP, yes: true }, 'ada');
    await trust(stage, 'n1');
    expect(stage.mirror.legs).toEqual({ ...legs, n2: { ...legs['n2'], state: 'stale' } });
  });
});

it('verify and grow say why they do not apply', async () => {
  const { commands } = await new ReplicaStage().pair();
  await expect(commands.verify({ ...SHOP, step: 'begin' }, 'ada')).rejects.toThrow('pg_amcheck');
  await expect(commands.grow({ ...SHOP, yes: true }, 'ada')).rejects.toThrow('is a directory');
});

it('a definition must keep the owner in `nodes`, and name a known interconnect', async () => {
  const { cluster, state } = await new ReplicaStage().pair();
  const check = (nodes: string[]) => checkOwnersLegs(cluster, state, replicatedGroup({ nodes }));
  await expect(check(['n3', 'n2'])).rejects.toThrow('`nodes` no longer names');
  await expect(check(['n1', 'n3'])).resolves.toBeUndefined();
  const sound = replicatedGroup();
  const resources = sound.resources.map((each) => ({
    ...each,
    parameters: { ...each.parameters, interconnect: 'net-z' },
  }));
  expect(() => checkInterconnects({ ...sound, resources }, ['net-a'])).toThrow('prefers net-z');
});
