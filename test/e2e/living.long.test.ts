/** Real daemons get new addresses, interconnects and timeouts, and one is replaced. The group never moves. */

import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import { NODES } from '../../src/demo/cluster/embedded-config.ts';
import type { InviteAnswer } from '../../src/operator/api/operator.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { dataFrom, joinWith, LIMIT_MS, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS });

let cluster: EmbeddedCluster;
let epoch: number | undefined;
let owner = '';
let other = '';
/** By node: its addresses on `lan-a` and `lan-c` after the change. */
let addresses: Record<string, Record<string, string | undefined>>;

beforeAll(async () => {
  cluster = await workspace({ growing: true });
  await cluster.startSan();
  for (const node of NODES) cluster.startDaemon(node);
  const [group] = (await cluster.whole(...NODES)).groups;
  epoch = group?.epoch;
  owner = group?.owner ?? '';
  other = owner === 'node3' ? 'node2' : 'node3';
  addresses = Object.fromEntries(
    NODES.map((node, at) => {
      const free = cluster.config.addresses[`node${at + 4}`] ?? {};
      return [node, { 'lan-a': free['lan-a'], 'lan-c': free['lan-b'] }];
    }),
  );
});

afterEach(async () => {
  expect((await cluster.whole(...NODES)).groups[0]?.epoch, cluster.logs()).toBe(epoch);
});

afterAll(() => cluster.down());

const logOf = (node: string) => join(cluster.config.dataOf(node), 'log');
const linked = (node: string) =>
  cluster.seen(node, 'lan-a and lan-c are up', ({ members }) =>
    members.every(
      ({ self, links }) =>
        self ||
        links.map((link) => `${link.interconnect} ${link.state}`).join() ===
          'lan-a alive,lan-c alive',
    ),
  );

test('one file changes the timeouts and every address, and swaps an interconnect', async () => {
  const file = join(cluster.directory, 'change.yaml');
  writeFileSync(
    file,
    JSON.stringify({
      timeouts: { detection: '700ms', lease: '9s' },
      interconnects: ['lan-a', 'lan-c'],
      addresses,
    }),
  );
  const { status, stdout, stderr } = await on(cluster, owner, 'apply', '-f', file);
  expect(status, stderr + cluster.logs()).toBe(0);
  expect(stdout).toMatch(
    /lease: 2400ms → 9s.*\+ interconnect lan-c.*~ interconnect lan-a.*- interconnect lan-b/s,
  );
  for (const node of NODES) await linked(node);
  expect((await on(cluster, other, 'why', 'timeouts')).stdout).toMatch(/lasts\s+9/);
});

test('a daemon starts with the committed addresses, although its file has the old ones', async () => {
  cluster.powerOff(other);
  await cluster.seen(owner, 'it is dead', ({ members }) =>
    members.some((member) => member.state === 'dead'),
  );
  cpSync(logOf(other), `${logOf(other)}.yesterday`, { recursive: true });
  cluster.startDaemon(other);
  await linked(other);
});

test('a machine that was put back replaces its former self, with a new key and its old settings', async () => {
  const find = async () =>
    (await cluster.status(owner))?.members.find(({ node }) => node === other);
  const before = await find();
  const settings = `${readFileSync(cluster.fileOf(other))}log: {level: info}\n`;
  cluster.sharingFile.delete(other);
  writeFileSync(cluster.fileOf(other), settings);
  const { token } = await dataFrom<InviteAnswer>(cluster, owner, 'invite', '--replace', other);
  const words = [
    '--replace',
    other,
    '--data-directory',
    cluster.config.dataOf(other),
    '--config',
    cluster.fileOf(other),
  ];
  const own = Object.entries(addresses[other] ?? {}).flatMap((pair) => [
    '--address',
    pair.join('='),
  ]);
  const early = await joinWith(cluster, token, ...words, ...cluster.addressWords('node8'));
  expect(early.stderr).toContain('DATA_DIRECTORY_LOCKED');
  cluster.powerOff(other);
  await cluster.seen(
    owner,
    'another node leads',
    ({ leader }) => leader !== null && leader !== other,
  );
  rmSync(logOf(other), { recursive: true });
  cpSync(`${logOf(other)}.yesterday`, logOf(other), { recursive: true });
  await once(cluster.startDaemon(other), 'exit');
  expect(cluster.logOf(other)).toContain('DATA_OUTDATED');
  const { status, stderr } = await joinWith(cluster, token, ...words, ...own);
  expect(status, stderr).toBe(0);
  expect(readdirSync(cluster.config.dataOf(other)).join()).toContain('replaced-');
  expect(readFileSync(cluster.fileOf(other), 'utf8')).toContain('level: info');
  cluster.startDaemon(other);
  await linked(other);
  const after = await find();
  expect(after?.number).toBe(before?.number);
  expect(after?.peerId).not.toBe(before?.peerId);
});
