/**
 * The morning after: what real daemons tell about the outages of a group with a database, an application and a proxy.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { stringify } from 'yaml';
import { EXIT } from '../../src/cli/exit-codes.ts';
import { NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import { MARK } from '../../src/demo/cluster/processes.ts';
import { assertDefined } from '../../src/lib/assert.ts';
import { durationText } from '../../src/lib/duration.ts';
import type { Outage, OutageReport, Timeline } from '../../src/operator/api/operator.ts';
import { ask } from '../operator/server/unix-client.ts';
import type { EmbeddedCluster } from '../tools/demo/embedded-cluster.ts';
import { freeEndpoints } from '../tools/demo/loopback.ts';
import { until } from '../tools/until.ts';
import { calmOf } from './support/calm.ts';
import { dataFrom, holdfast, LIMIT_MS, on, workspace } from './support/workspace.ts';

vi.setConfig({ testTimeout: 2 * LIMIT_MS, hookTimeout: LIMIT_MS });

const GROUP = 'git';
/** Each listens only after this time. */
const START_MS = { db: 900, app: 300, proxy: 100 };
const PROGRAM = `
  const [name, node, directory, endpoint, startMs] = process.argv.slice(1);
  const fs = require('node:fs');
  fs.writeFileSync(directory + '/' + name + '.pid', String(process.pid));
  setTimeout(() => {
    if (fs.existsSync(directory + '/' + name + '.' + node + '.broken')) {
      console.error('FATAL: wrong password');
      process.exit(1);
    }
    require('node:net').createServer((socket) => socket.destroy()).listen(...endpoint.split(':').reverse());
  }, Number(startMs));`;

let cluster: EmbeddedCluster;
const said = async (...argv: readonly string[]) => (await on(cluster, 'node3', ...argv)).stdout;
const apply = (groups: readonly object[]) =>
  holdfast(cluster, ['--socket', cluster.config.socketOf('node1'), 'apply', '-f', '-'], {
    input: stringify({ groups }),
  });

async function report(...options: readonly string[]): Promise<OutageReport> {
  const argv = ['history', '--outages', '--group', GROUP, ...options];
  return assertDefined((await dataFrom<OutageReport[]>(cluster, 'node3', ...argv))[0], 'a report');
}

/** Waits for the end of the outage with this number, counted from 1. */
const ended = (number: number): Promise<Outage> =>
  until(async () => (await report()).outages.filter(({ endMs }) => endMs !== null)[number - 1], {
    what: `outage ${number} ends`,
    limitMs: LIMIT_MS,
    intervalMs: 300,
  });

function expectWhole({ parts, knownMs, unknownMs }: Outage, resources = Object.entries(START_MS)) {
  expect(parts?.reduce((sum, { durationMs }) => sum + durationMs, 0)).toBe(knownMs + unknownMs);
  for (const [name, startMs] of resources) {
    const own = parts?.filter(({ resource, phase }) => resource === name && phase !== 'stop') ?? [];
    expect(
      own.reduce((sum, { ranMs }) => sum + ranMs, 0),
      name,
    ).toBeGreaterThanOrEqual(startMs);
  }
}

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS, growing: true });
  await cluster.start();
  await calmOf(cluster);
  const endpoints = freeEndpoints(3);
  const resources = Object.entries(START_MS).map(([name, startMs], at, all) => {
    const commandOn = (node: string) => [
      process.execPath,
      '-e',
      PROGRAM,
      name,
      node,
      cluster.directory,
      endpoints[at],
      `${startMs}`,
    ];
    return {
      name,
      type: 'application',
      needs: all.slice(0, at).map(([earlier]) => earlier),
      command: { 'per-node': Object.fromEntries(NODES.map((node) => [node, commandOn(node)])) },
      environment: { [MARK]: cluster.directory },
      readiness: { tcp: endpoints[at] },
    };
  });
  const { status, stderr } = await apply([{ name: GROUP, preferred: ['node1'], resources }]);
  expect(status, stderr).toBe(EXIT.ok);
});

afterAll(() => cluster.down());

test('a group that has only started has had no outage', async () => {
  expect(await said('history', '--outages', '--group', GROUP)).toMatch(
    /^no outage is recorded.*\ngit .* 100 % /s,
  );
  expect(await said('timeline', GROUP)).toMatch(/^git {2}epoch \d+ {2}start on node1/);
});

test('the chart of a move has a bar for each application, and its figures add up', async () => {
  expect(
    (await on(cluster, 'node3', 'move', GROUP, 'node2', '--because', 'new kernel')).status,
  ).toBe(EXIT.ok);
  const outage = await ended(1);
  expect(outage).toMatchObject({ isPlanned: true, from: 'node1', to: 'node2' });
  expect(outage.cause.detail).toContain('new kernel');
  expectWhole(outage);
  const chart = await said('timeline', GROUP);
  expect(chart).toContain(`move from node1 to node2  ${durationText(outage.knownMs)} in all`);
  for (const name of Object.keys(START_MS)) {
    expect(chart).toMatch(new RegExp(`^ +stop +${name} +node1 `, 'm'));
    expect(chart).toMatch(new RegExp(`^ +serve +${name} +node2 `, 'm'));
  }
});

test('a failed move is one outage, and every command gives its whole length', async () => {
  const broken = join(cluster.directory, 'app.node1.broken');
  writeFileSync(broken, '');
  expect((await on(cluster, 'node3', 'move', GROUP, 'node1')).status).not.toBe(EXIT.ok);
  const outage = await ended(2);
  rmSync(broken);
  expect(outage).toMatchObject({
    isPlanned: false,
    takeovers: 2,
    cause: { kind: 'move' },
    setback: { resource: 'app', node: 'node1', detail: expect.stringContaining('wrong password') },
  });
  expectWhole(outage, [['db', 2 * START_MS.db]]);
  const length = durationText(outage.knownMs);
  const chart = await said('timeline', GROUP);
  expect(chart).toMatch(
    new RegExp(`failed move from node2, .* ${length} in all\n.* app \\(failed\\) +node1 `, 's'),
  );
  expect(await said('history', '--group', GROUP)).toMatch(
    new RegExp(`an unplanned outage of ${length} \\(db .*, app .*, proxy `),
  );
  expect((await said('why', GROUP)).replace(/\s+/g, ' ')).toContain(
    `an unplanned outage of ${length}`,
  );
  expect(await dataFrom<Timeline[]>(cluster, 'node1', 'timeline', GROUP)).toMatchObject([
    { outage },
  ]);
});

test('a crash that is repaired in place is an outage, with its resource', async () => {
  process.kill(Number(readFileSync(join(cluster.directory, 'app.pid'), 'utf8')), 'SIGKILL');
  const outage = await ended(3);
  expect(outage).toMatchObject({
    isPlanned: false,
    takeovers: 0,
    cause: { kind: 'failure', resource: 'app' },
  });
  expectWhole(outage, [
    ['app', START_MS.app],
    ['proxy', START_MS.proxy],
  ]);
});

test('the ordered restart of a resource is planned', async () => {
  expect((await on(cluster, 'node3', 'restart', GROUP, 'proxy')).status).toBe(EXIT.ok);
  expect(await ended(4)).toMatchObject({
    isPlanned: true,
    cause: { kind: 'restart', resource: 'proxy', detail: expect.stringContaining('uid') },
  });
});

test('the availability, a part of its time and the metrics agree with the outages', async () => {
  const { outages, availability, sinceMs, untilMs } = await report();
  const lengthMs = (isPlanned: boolean) =>
    outages.reduce((sum, outage) => sum + (outage.isPlanned === isPlanned ? outage.knownMs : 0), 0);
  const [plannedMs, unplannedMs] = [lengthMs(true), lengthMs(false)];
  const servedMs = untilMs - sinceMs - plannedMs - unplannedMs;
  expect(availability).toEqual({
    servedMs,
    planned: 2,
    plannedMs,
    unplanned: 2,
    possible: 0,
    unplannedMs,
    unknownMs: 0,
  });
  const { text } = await ask(cluster.config.socketOf('node1'), 'GET', '/metrics');
  expect(text).toContain('holdfast_outages_total{group="git",planned="false"} 2\n');
  expect(text).toContain(
    `holdfast_outage_seconds_total{group="git",planned="true"} ${plannedMs / 1_000}\n`,
  );
  const second = assertDefined(outages[1], 'the failed move');
  const at = (afterMs: number) => new Date(second.startMs + afterMs).toISOString();
  expect(await report('--since', at(100), '--until', at(600))).toMatchObject({
    outages: [second],
    availability: { servedMs: 0, unplannedMs: 500, plannedMs: 0 },
  });
  expect(await said('history', '--group', GROUP, '--until', at(-1))).not.toContain('failed');
  expect((await on(cluster, 'node3', 'history', '--since', '1h', '--until', '2h')).status).toBe(
    EXIT.usage,
  );
});

test('one apply of other groups pushes the entries out, and no answer denies what has happened', async () => {
  const before = (await report()).outages;
  const others = Array.from({ length: 200 }, (_, at) => ({ name: `other${at}`, resources: [] }));
  await apply(others);
  const history = await until(
    async () =>
      /^The entries before.*no such entry\n$/s.exec(await said('history', '--group', GROUP))?.[0],
    { what: 'the history forgets the group', limitMs: LIMIT_MS, intervalMs: 1_000 },
  );
  expect(history.replace(/\s+/g, ' ')).toContain('`holdfast history --outages --group git`');
  expect((await report()).outages).toEqual(before);
  expect(await said('timeline', GROUP, '--last', '3')).toContain('failed move from node2');
  expect((await said('why', GROUP)).replace(/\s+/g, ' ')).toContain('wrong password');
});
