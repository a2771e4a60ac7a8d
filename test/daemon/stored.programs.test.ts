/** What any release has stored opens whole. `test/tools/stored/README.md` describes the files. */
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readBackup } from '../../src/cli/setup/backup.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { loadConfig } from '../../src/config/load.ts';
import { savedConfig } from '../../src/config/new-file.ts';
import type { NodeConfig } from '../../src/config/types.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { readEarlyNode } from '../../src/conversion/index.ts';
import { LevelLogStore } from '../../src/daemon/raft/io/level-log-store.ts';
import { survey } from '../../src/daemon/raft/io/recovery.ts';
import { Records } from '../../src/daemon/witness/io/network/records.ts';
import type { Request } from '../../src/daemon/witness/io/network/wire.ts';
import { parseRecord } from '../../src/daemon/witness/io/record-text.ts';
import { loadIdentity } from '../../src/mesh/identity.ts';
import { decodeGeneration, decodeLabel, GENERATION_AT } from '../../src/mirror/label.ts';
import { readMark } from '../../src/resources/services/identity.ts';
import type { Service, Site } from '../../src/resources/services/port.ts';
import { Setup } from '../../src/resources/services/setup.ts';
import { scratch } from '../tools/scratch.ts';
import {
  clusterOf,
  copyStored,
  factsOf,
  folderOf,
  isSince,
  placeOf,
  RELEASES,
  type Release,
} from '../tools/stored/releases.ts';

type Opened = { readonly config: NodeConfig; readonly state: ClusterState };

const copyOf = (release: Release): string => copyStored(release, scratch('holdfast-stored-'));

async function open(release: Release, directory: string, node: string): Promise<Opened> {
  const { config: path, dataDirectory } = placeOf(directory, node);
  const early = await readEarlyNode(path, { dataDirectory });
  expect(early === null).toBe(isSince(release, '2363c02e'));
  if (early !== null) return early;
  const config = await loadConfig(path, { dataDirectory });
  const { state } = await survey({ ...config, directory: join(dataDirectory, 'log') });
  return { config, state };
}

function timeoutsOf(release: Release) {
  // The profile `safe` had a lease of 2.1 s, which is less than today's default.
  if (!isSince(release, '2363c02e')) return { detectionMs: 1_000, leaseMs: 6_000 };
  return { detectionMs: 2_000, leaseMs: 6_000 };
}

function expectSettings(release: Release, config: NodeConfig): void {
  expect(config).toMatchObject({
    clusterId: clusterOf(release),
    interconnects: ['a', 'b'],
    timeouts: timeoutsOf(release),
    notifications: [{ least: 'critical', target: { kind: 'command', argv: ['true'] } }],
  });
}

function expectWhole(release: Release, state: ClusterState): void {
  const { peerIds, epochs } = factsOf(release);
  const members = Object.entries(peerIds).map(([node, peerId], at) => {
    return { member: { node, peerId, number: at + 1 }, role: 'voter', mode: 'online' };
  });
  expect(Object.values(state.members)).toMatchObject(members);
  expect(state.members['node1']?.capacity).toEqual({ memory: 8 });
  expect(state).toMatchObject({ clusterId: clusterOf(release), mode: 'online', deleted: ['gone'] });
  expect(state.timing?.wanted).toEqual(timeoutsOf(release));
  const groups = Object.entries(state.groups);
  expect(Object.fromEntries(groups.map(([name, { epoch }]) => [name, epoch]))).toEqual(epochs);
  expect(state.lastEpoch).toBe(Math.max(...Object.values(epochs)));
  expect(state.groups['jobs']).toMatchObject({
    mode: 'online',
    revision: 2,
    definition: {
      preferred: ['node1', 'node2'],
      policy: { priority: 7, restarts: { count: 5, windowMs: 90_000 } },
      resources: [{ parameters: { environment: ['QUEUE=night'] }, stopTimeoutMs: 7_000 }],
    },
  });
  expect(state.groups['shop']).toMatchObject({
    mode: 'standby',
    definition: {
      policy: { uses: { memory: 2 }, failback: { fromMinute: 120, toMinute: 240 } },
      resources: [
        { type: 'disk', parameters: { identity: 'naa.600140500000000000000000000000a1' } },
        { type: 'filesystem', parameters: { disk: 'disk', directory: '/srv/shop' } },
        { type: 'floating-ip', parameters: { address: '192.0.2.10/24', device: 'public0' } },
        { type: 'systemd', needs: ['data', 'address'], parameters: { unit: 'shop.service' } },
      ],
    },
  });
  // What `holdfast show` prints can be applied again. Two groups have what a later release has forbidden.
  const shown = groups
    .filter(([name]) => name !== 'queue' && (name !== 'db' || release !== 'febdd923'))
    .map(([, { definition }]) => writtenGroup(definition));
  const text = JSON.stringify({ groups: shown });
  const { faults } = checkGroupsFile('shown', text, Object.keys(peerIds));
  expect(faults.filter(({ severity }) => severity === 'error')).toEqual([]);
}

describe.each(RELEASES)('the files of %s', (release) => {
  it.each(['node1', 'node2'])('give %s its settings, its key and the whole state', async (node) => {
    const { config, state } = await open(release, copyOf(release), node);
    expectSettings(release, config);
    expect((await loadIdentity(config.dataDirectory)).peerId).toBe(factsOf(release).peerIds[node]);
    expectWhole(release, state);
  });

  it('have a snapshot with entries after it', async () => {
    const directory = join(placeOf(copyOf(release), 'node2').dataDirectory, 'log');
    const owner = { clusterId: clusterOf(release), node: 'node2' };
    const formats = { store: 1, entry: 99, state: 99 };
    const store = await LevelLogStore.open({ directory, ...owner, formats });
    const { snapshot, entries } = await store.load().finally(() => store.close());
    expect(snapshot?.meta.index).toBeGreaterThan(10);
    expect(entries.length).toBeGreaterThan(10);
  });

  it('fail the check on node3, which has missed the last changes', async () => {
    const { state } = await open(release, copyOf(release), 'node3');
    expect(Object.keys(state.groups)).toContain('jobs');
    expect(() => expectWhole(release, state)).toThrow(/jobs: 2 .* jobs: 3/);
  });

  it('are refused after one byte of the log has changed', async () => {
    const directory = copyOf(release);
    const [path = ''] = globSync(`${placeOf(directory, 'node1').dataDirectory}/log/*.log`);
    const bytes = readFileSync(path);
    writeFileSync(path, bytes.with(1_000, (bytes[1_000] ?? 0) ^ 1));
    await expect(open(release, directory, 'node1')).rejects.toMatchObject({
      code: 'DATABASE_CORRUPT',
    });
  });
});

describe.each(RELEASES.filter((release) => isSince(release, '483e3789')))('%s', (release) => {
  it('has written a backup with the whole state and the settings', async () => {
    const { state, config, node } = await readBackup(join(copyOf(release), 'backup'));
    expectWhole(release, state);
    expectSettings(release, savedConfig('backup', config, node));
  });

  it('has written a record that the witness gives to a member, and to no stranger', async () => {
    const directory = join(copyOf(release), 'pair');
    const cluster = `pair-${release}`;
    const { members } = JSON.parse(readFileSync(`${directory}/witness/${cluster}.json`, 'utf8'));
    const records = new Records(join(directory, 'witness'), 1);
    const key = await records.open();
    expect(key.export({ format: 'pem', type: 'pkcs8' })).toBe(
      readFileSync(join(folderOf(release), 'pair/witness/witness.key'), 'utf8'),
    );
    const ask = (key: string) => records.answer({ cluster, key, members, swap: null } as Request);
    const reply = await ask(members.keys[0]);
    const { state } = await open(release, directory, 'node1');
    const peerIds = Object.values(state.members).map(({ member }) => member.peerId);
    expect(state.witness).toMatch(/:17401\//);
    expect(JSON.stringify(parseRecord('text' in reply ? reply.text : ''))).toMatch(
      new RegExp(peerIds.join('|')),
    );
    expect(await ask('stranger')).toHaveProperty('refused');
  });
});

describe.each(RELEASES.filter((release) => isSince(release, 'febdd923')))('%s', (release) => {
  it('has written a label that names its leg', () => {
    const leg = readFileSync(join(folderOf(release), 'mirror-leg'));
    const hasGeneration = isSince(release, '924a8414');
    expect(decodeLabel(leg)).toEqual({
      cluster: clusterOf(release),
      mirror: 'mirror-1',
      node: 'node1',
      leg: 'leg-1',
      legBytes: 2 ** 30,
      blockBytes: 512,
      ...(hasGeneration && { version: 2 }),
    });
    expect(decodeGeneration(leg.subarray(GENERATION_AT))).toEqual(
      hasGeneration ? { lineage: 'lineage-1', pairing: 3, count: 5 } : null,
    );
  });

  it('has written a stamp with its token and its time', async () => {
    const directory = folderOf(release);
    const setup = new Setup(null, new AbortController().signal);
    const mark = await readMark({} as Service, { directory } as Site, setup);
    const [token] = readFileSync(join(directory, 'holdfast.id'), 'utf8').split('\n');
    expect(mark?.identity.split('/')[0]).toBe(token);
    expect(mark?.stamp).toEqual({ atMs: 4_000_000_000_001 });
  });
});
