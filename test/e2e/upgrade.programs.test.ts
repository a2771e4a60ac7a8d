/**
 * From the pinned commit to this one, node by node, while clients write: nothing moves that need not
 * move, every command is understood while both run side by side, and nothing is lost. And back: a node
 * returns to its earlier release until the last member is upgraded. After that, the earlier release refuses the data.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { EXIT } from '../../src/cli/exit-codes.ts';
import type { HistoryEntry } from '../../src/cluster/state.ts';
import { GROUP, NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import type { Load } from '../../src/demo/ledger/load.ts';
import type { Answer } from '../../src/operator/api/operator.ts';
import { type EmbeddedCluster, HOLDFAST } from '../tools/demo/embedded-cluster.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { calmOf } from './support/calm.ts';
import { printOf } from './support/directory-print.ts';
import { layLater, layPrevious } from './support/releases.ts';
import {
  type Ended,
  endOf,
  holdfast,
  LIMIT_MS,
  problemIn,
  workspace,
} from './support/workspace.ts';

const ANSWERS = 10;

vi.setConfig({ testTimeout: LIMIT_MS * 2, hookTimeout: LIMIT_MS });

const place = suiteScratch('holdfast-releases-');
let cluster: EmbeddedCluster;
let load: Load;
let previous: string;

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS });
});

afterAll(() => {
  cluster.down();
});

const on = (node: string, ...argv: readonly string[]): Promise<Ended> =>
  holdfast(cluster, ['--socket', cluster.config.socketOf(node), ...argv]);

/** Whose sources this node's daemon runs. */
function programOf(node: string): string {
  const words = readFileSync(`/proc/${cluster.pidOf(node)}/cmdline`, 'utf8').split('\0');
  return words.find((word) => word.endsWith('holdfast.js')) ?? '';
}

/** In order, as a package's upgrade does it: the daemon ends by itself, and another one begins. */
async function replace(node: string, program: string): Promise<void> {
  const daemon = cluster.daemon(node);
  daemon.kill('SIGTERM');
  expect(await endOf(daemon), cluster.logOf(node)).toBe(0);
  cluster.startDaemon(node, program);
  await cluster.rejoined(node);
}

async function assignments(node: string): Promise<readonly HistoryEntry[]> {
  const { stdout } = await on(node, 'history', '--limit', '500', '--json');
  const { data } = JSON.parse(stdout) as Answer<readonly HistoryEntry[]>;
  return data.filter(({ event }) => event === 'assigned');
}

/** Whatever an operator may want in the middle of it; each is undone again. */
async function everyCommand(node: string): Promise<void> {
  const [other = ''] = NODES.filter((candidate) => candidate !== node);
  const commands = [
    ['maintenance', other],
    ['online', other],
    ['maintenance', '--group', GROUP],
    ['online', '--group', GROUP],
    ['invite', '--node', 'node9'],
    ['member', 'demote', other],
    ['member', 'promote', other],
  ];
  for (const words of commands) {
    const ended = await on(node, ...words);
    expect(ended.status, `${words.join(' ')}: ${ended.stderr}`).toBe(EXIT.ok);
  }
  await calmOf(cluster);
}

test('three of the previous release serve', async () => {
  previous = layPrevious(join(place, 'previous'));
  await cluster.start(previous);
  load = cluster.load();
  await calmOf(cluster);
  for (const node of NODES) expect(programOf(node)).toBe(previous);
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
});

test('one node tries this release, serves the group, and goes back', async () => {
  const { owner } = await calmOf(cluster);
  const [node = ''] = NODES.filter((other) => other !== owner);
  const moveTo = async (target: string): Promise<void> => {
    const moved = await on(node, 'move', GROUP, target);
    expect(moved.status, moved.stderr).toBe(EXIT.ok);
    expect((await calmOf(cluster)).owner).toBe(target);
    await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  };
  await replace(node, HOLDFAST);
  await calmOf(cluster);
  await moveTo(node);
  await moveTo(owner);
  await replace(node, previous);
  expect(programOf(node)).toBe(previous);
  await calmOf(cluster);
  await moveTo(node);
  expect((await on(node, 'group', 'unmove', GROUP)).status).toBe(EXIT.ok);
});

test('who owns nothing is replaced without anybody noticing', async () => {
  const before = await calmOf(cluster);
  for (const node of NODES.filter((other) => other !== before.owner)) {
    await replace(node, HOLDFAST);
    expect(programOf(node)).toBe(HOLDFAST);
    const after = await calmOf(cluster);
    expect([after.owner, after.epoch]).toEqual([before.owner, before.epoch]);
    await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  }
});

test('side by side, both take every command from either', async () => {
  const { owner, epoch } = await calmOf(cluster);
  const [upgraded = ''] = NODES.filter((node) => node !== owner);
  expect(programOf(owner)).not.toBe(programOf(upgraded));
  await everyCommand(owner);
  await everyCommand(upgraded);
  const after = await calmOf(cluster);
  expect([after.owner, after.epoch]).toEqual([owner, epoch]);
  for (const node of NODES) expect(cluster.logOf(node)).not.toContain('DATA_FORMAT_UNKNOWN');
});

test('side by side, an upgraded node does not overwrite an edit of the previous release', async () => {
  const { owner } = await calmOf(cluster);
  const [upgraded = ''] = NODES.filter((node) => node !== owner);
  const file = join(place, 'edit.yaml');
  const apply = (node: string, text: string): Promise<Ended> => {
    writeFileSync(file, text);
    const argv = ['--socket', cluster.config.socketOf(node), 'apply', '--no-wait', '-f', file];
    return holdfast(cluster, argv, { program: programOf(node) });
  };
  const read = (await on(upgraded, 'show', GROUP)).stdout;
  const edited = (priority: number) => `${read}    priority: ${priority}\n`;
  expect((await apply(owner, edited(1).replace(/ *revision: .*\n/, ''))).status).toBe(EXIT.ok);
  const { stderr } = await apply(upgraded, edited(2));
  expect(stderr).toMatch(/REVISION_MISMATCH.*priority: 0 → 1/s);
  const revision = `revision: ${/has revision (\S+),/.exec(stderr)?.[1]}`;
  expect((await apply(upgraded, edited(2).replace(/revision: .*/, revision))).status).toBe(EXIT.ok);
  for (const node of NODES) expect(cluster.logOf(node)).not.toContain('DATA_FORMAT_UNKNOWN');
});

test('the owner hands over in order, once, and nothing is lost', async () => {
  const { owner, epoch } = await calmOf(cluster);
  await replace(owner, HOLDFAST);
  const after = await calmOf(cluster);
  expect(after.epoch).toBe(epoch + 1);
  const handed = (await assignments(owner)).find((entry) => entry.epoch === after.epoch);
  // The leader found no node silent: the owner has reported its stop.
  expect(handed?.evidence?.kind).not.toBe('silence');
  for (const node of NODES) expect(programOf(node)).toBe(HOLDFAST);
  await load.waitForAcknowledged(ANSWERS, PATIENCE_MS);
  await load.stop();
  expect(await load.verify()).toMatchObject({ ok: true, lost: 0, phantom: 0 });
});

test('a command of the next feature level is refused until the last member is upgraded', async () => {
  const later = layLater(join(place, 'later'));
  const [upgraded = ''] = NODES;
  await replace(upgraded, later);
  const unmove = (): Promise<Ended> => on(upgraded, 'group', 'unmove', GROUP);
  for (const node of NODES.filter((other) => other !== upgraded)) {
    await calmOf(cluster);
    expect((await unmove()).stderr).toContain('FEATURE_LEVEL_LOW');
    await replace(node, later);
  }
  await expect.poll(async () => (await unmove()).status, { timeout: PATIENCE_MS }).toBe(EXIT.ok);
  await calmOf(cluster);
});

test('after the last upgrade, the data are refused in words, and not touched', async () => {
  const { owner } = await calmOf(cluster);
  const [node = ''] = NODES.filter((other) => other !== owner);
  const later = cluster.daemon(node);
  later.kill('SIGTERM');
  expect(await endOf(later), cluster.logOf(node)).toBe(0);

  const data = cluster.config.dataOf(node);
  const before = printOf(data);
  const started = await holdfast(cluster, [...cluster.runArguments(node)]);
  expect(started.status).toBe(EXIT.notStarted);
  expect(started.stderr).toContain('DATA_FORMAT_UNKNOWN');
  expect(started.stderr).toMatch(/entry \d+, this release reads \d+/);
  expect(started.stderr).toContain('remedy:');
  const told = await holdfast(cluster, ['--json', ...cluster.runArguments(node)]);
  expect(problemIn(told.stdout.trim().split('\n').at(-1) ?? '').code).toBe('DATA_FORMAT_UNKNOWN');
  expect(printOf(data)).toEqual(before);

  // The others serve on, and the later release takes its data up again.
  cluster.startDaemon(node, join(place, 'later/src/holdfast.js'));
  await cluster.rejoined(node);
});
