/**
 * What an operator sees of real daemons when something is wrong: a program that fails on every node, a typing error in
 * a file, and a lost quorum. One scenario; the group `web` keeps failing from the second chapter on.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { EXIT } from '../../../src/cli/exit-codes.ts';
import { GROUP } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { type EmbeddedCluster, HOLDFAST } from '../../tools/demo/embedded-cluster.ts';
import { calmOf } from '../support/calm.ts';
import { holdfast, LIMIT_MS, on, workspace } from '../support/workspace.ts';
import { launch, misfitsOf, WIDTHS } from './browser.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const WORDS = 'FATAL: cannot bind port 80';
const PROBLEM = `web failed on all 3 nodes: "${WORDS}"; next try in [\\d. mins]+`;
const POLLING = { timeout: PATIENCE_MS };

let cluster: EmbeddedCluster;

beforeAll(async () => {
  cluster = await workspace();
  await cluster.start();
  await calmOf(cluster);
});

afterAll(() => cluster?.down());

const type = (...argv: readonly string[]) => on(cluster, 'node2', ...argv);

/** `apply` keeps its timeout of five minutes. If it waited for that, it would be killed, and have no exit status. */
function apply(name: string, resource: object) {
  const file = join(dirname(cluster.config.path), `${name}.yaml`);
  writeFileSync(file, JSON.stringify({ groups: [{ name, resources: [resource] }] }));
  return type('apply', '-f', file);
}

test('a healthy cluster passes the check, and says since when it serves', async () => {
  await expect
    .poll(() => type('status', '--check'), POLLING)
    .toMatchObject({
      status: 0,
      stdout: expect.stringMatching(/^HOLDFAST OK - 1 of 1 groups served[^\n]*\n$/),
    });
  expect((await type('status', GROUP)).stdout).toMatch(
    /^ledger +serving .* \d\d:\d\d:\d\d +online$/m,
  );
});

test('a program that fails everywhere is one line of status, and why has the detail', async () => {
  const command = ['/bin/sh', '-c', `echo '${WORDS}' >&2; exit 1`];
  const applied = await apply('web', { type: 'application', command });
  expect(applied.status, applied.stderr).toBe(EXIT.refused);
  expect(applied.stderr).toContain(`detail: web failed on all 3 nodes: "${WORDS}"\n`);
  const status = async () => (await type('status')).stdout;
  await expect
    .poll(status, POLLING)
    .toMatch(new RegExp(`^ {2}critical: ${PROBLEM} -> holdfast why web$`, 'm'));
  expect((await status()).split(WORDS)).toHaveLength(2);
  const why = (await type('why', 'web')).stdout.replace(/\s+/g, ' ');
  expect(why).toMatch(/^web failed on all 3 nodes.*the process ended with status 1.*\.log/);
  expect(why).not.toContain('RESOURCE');
});

async function openDashboard(): Promise<Page> {
  const argv = [HOLDFAST, '--socket', cluster.config.socketOf('node2'), 'dashboard', '--json'];
  const served = spawn(process.execPath, argv, {
    stdio: ['ignore', 'pipe', 'inherit'],
    env: cluster.environment,
  });
  onTestFinished(() => void served.kill('SIGKILL'));
  const [line] = await once(createInterface(served.stdout), 'line');
  const browser = await launch();
  onTestFinished(() => browser.close());
  const page = await browser.newPage();
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(JSON.parse(line).link);
  return page;
}

test('the dashboard shows that line once', async () => {
  const page = await openDashboard();
  await page.getByRole('heading', { name: 'Not served: web' }).waitFor();
  await page
    .locator('#dangers')
    .getByText(new RegExp(`^${PROBLEM}$`))
    .waitFor();
  expect(await page.locator('#dangers code').allTextContents()).toEqual(['holdfast why web']);
  // The whole history has each failure, but it is folded.
  expect(await page.getByText(WORDS).filter({ visible: true }).count()).toBe(1);
  for (const width of Object.values(WIDTHS)) expect(await misfitsOf(page, width)).toEqual([]);
});

test('a group that is down fails the check, but not that of another group', async () => {
  await expect
    .poll(() => type('status', '--check'), POLLING)
    .toMatchObject({
      status: 2,
      stdout: expect.stringMatching(/^HOLDFAST CRITICAL - web failed on all 3 nodes[^\n]*\n$/),
    });
  await expect.poll(() => type('status', GROUP, '--check'), POLLING).toMatchObject({ status: 0 });
});

const MISTYPED = 'naa.60014050000000000000000000000bad';

test.each([
  ['program', { type: 'application', command: ['/bin/ngnix'] }, 'COMMAND_NOT_FOUND (/bin/ngnix)'],
  ['disk', { type: 'disk', identity: MISTYPED }, `DISK_NOT_FOUND (identity=${MISTYPED})`],
])('apply does not wait for a mistyped %s', async (name, resource, cause) => {
  const { status, stderr } = await apply(name, resource);
  expect(status, stderr).toBe(EXIT.refused);
  expect(stderr).toContain(`detail: ${name} cannot start: ${cause} on all 3 nodes\n`);
});

test.each([
  ['why legder', EXIT.refused, 'did you mean: ledger'],
  ['status legder', EXIT.refused, 'did you mean: ledger'],
  ['status --watch', EXIT.usage, '`holdfast watch --status`'],
  ['apply web.yaml', EXIT.usage, '`holdfast apply -f web.yaml`'],
  ['apply -f missing.yaml', EXIT.configuration, 'remedy: correct the path of the file'],
])('`%s` gets a hint', async (line, status, hint) => {
  expect(await type(...line.split(' '))).toMatchObject({
    status,
    stderr: expect.stringContaining(hint),
  });
});

test('a check that cannot tell says so', async () => {
  const socket = join(dirname(cluster.config.path), 'none.sock');
  const ends = [
    await holdfast(cluster, ['--socket', socket, 'status', '--check']),
    await type('status', 'legder', '--check'),
    await type('status', '--check', '--no-such-option'),
  ];
  for (const { status, stdout } of ends)
    expect([status, stdout]).toEqual([3, expect.stringMatching(/^HOLDFAST UNKNOWN - [^\n]+\n$/)]);
});

test('a node without quorum fails the check', async () => {
  for (const node of ['node1', 'node3']) cluster.powerOff(node);
  await expect
    .poll(() => type('status', GROUP, '--check'), POLLING)
    .toMatchObject({
      status: 2,
      stdout: expect.stringContaining('HOLDFAST CRITICAL - no majority: 1 of 3 voters reached'),
    });
});

test('its own dashboard gives the remedy, and sends nobody to the dead nodes', async () => {
  const page = await openDashboard();
  expect(await page.locator('#remedy').textContent()).toContain('bring back members');
  expect(await page.locator('#verdict').textContent()).not.toContain('holdfast dashboard');
});
