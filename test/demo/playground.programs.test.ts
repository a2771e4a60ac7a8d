/**
 * `npm start`, which runs `holdfast demo --keep`, as a newcomer uses it: the printed commands in a shell, the dashboard
 * in a browser, and Ctrl-C.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { NODES, PATIENT_TIMEOUTS } from '../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../src/demo/cluster/local-cluster.ts';
import { marked, signalAll } from '../../src/demo/cluster/processes.ts';
import { readDuration } from '../../src/lib/duration.ts';
import type { ClusterStatus } from '../../src/operator/api/operator.ts';
import { launch, misfitsOf, violationsOf, WIDTHS } from '../e2e/dashboard/browser.ts';
import { endOf, LIMIT_MS } from '../e2e/support/workspace.ts';
import { CURL } from '../tools/sandbox/needs.ts';
import { provide } from '../tools/sandbox/packages.ts';
import { until } from '../tools/until.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const MAIN = join(import.meta.dirname, '../tools/demo/bundled.ts');

let playground: ChildProcess;
let output = '';
let browser: Browser;
let page: Page;

const printed = (pattern: RegExp): Promise<string> =>
  until(
    () => pattern.exec(output)?.[0],
    { what: `it prints ${pattern}`, limitMs: PATIENCE_MS },
    () => output,
  );
const environmentFile = () => printed(/(?<=^ {2}\. ).*/m);

async function shell(command: string): Promise<string> {
  const script = `. ${await environmentFile()}\n${command}`;
  return (await promisify(execFile)('sh', ['-c', script])).stdout;
}

/** Runs the suggested command that begins like this, exactly as it is printed. */
const typeSuggested = async (prefix: string) =>
  await shell(await printed(new RegExp(`^ {2}${prefix}.*`, 'm')));

/** Its own process group stands for the terminal, which sends Ctrl-C to all of it. */
function start(file: string, argv: readonly string[]): ChildProcess {
  output = '';
  const child = spawn(file, argv, { detached: true });
  for (const stream of [child.stdout, child.stderr])
    stream?.on('data', (chunk) => (output += chunk));
  return child;
}

beforeAll(async () => {
  provide(CURL);
  playground = start(process.execPath, [MAIN, '--keep']);
  const link = await printed(/http:\/\/127\S+/);
  browser = await launch();
  page = await browser.newPage({ viewport: { width: WIDTHS.desktop, height: 740 } });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(link);
});

afterAll(async () => {
  await browser?.close();
  playground.kill('SIGTERM');
  await endOf(playground);
});

test('the command line and curl reach the cluster', async () => {
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  expect(await typeSuggested('holdfast status')).toContain('ledger');
  expect(JSON.parse(await typeSuggested('curl')).data.groups).toMatchObject([{ group: 'ledger' }]);
});

test('the cluster that stays has the long timeouts', async () => {
  expect(JSON.parse(await typeSuggested('curl')).data.timeouts).toEqual(PATIENT_TIMEOUTS);
});

test("the dashboard shows the address at which the group answers, and its program's output", async () => {
  const owner = await printed(/(?<=kill-node )\w+/);
  const address = await printed(/(?<=records to it at )[\d.:]+\d/);
  await page.getByText(address, { exact: true }).first().waitFor();
  await page.getByRole('button', { name: 'ledger', exact: true }).click();
  await page.getByRole('button', { name: 'Output ledger' }).click();
  const dialog = page.getByRole('dialog', { name: 'Output of ledger' });
  await dialog.getByRole('heading', { name: `server on ${owner}` }).waitFor();
  expect(await dialog.locator('pre').first().textContent()).toContain('"listening"');
  expect(await violationsOf(page)).toEqual([]);
  await dialog.getByRole('button', { name: 'Close' }).click();
  await page.getByRole('button', { name: 'ledger', exact: true }).click();
});

test('the first screen of the dashboard follows a failover and a switchover', async () => {
  const owner = await printed(/(?<=kill-node )\w+/);
  const row = page.locator('[data-owners-of=ledger]');
  await page.locator(`th[data-node=${owner}]`).getByText('serves ledger').waitFor();
  await page.evaluate(`new MutationObserver(() => {
    window.wasBlank ||= !document.querySelector('[data-owners-of=ledger]').checkVisibility();
  }).observe(document.body, { attributes: true, childList: true, subtree: true })`);
  const lastNote = row.locator('.outages .mark').last();
  // The scenario has ended with a switchover.
  await lastNote.getByText(/^move from/).waitFor();
  await typeSuggested('kill-node');
  await lastNote.getByText(new RegExp(`^failover from ${owner} to node\\d: \\d`)).waitFor();
  expect(await page.evaluate('window.wasBlank')).toBe(false);
  await printed(/the client could not write for \d/);
  expect(await typeSuggested('holdfast why')).toContain('failed over');
  await expect(shell(`kill-node ${owner}`)).rejects.toThrow(`${owner} is not running`);

  await typeSuggested('revive-node');
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  await typeSuggested('holdfast move');
  await lastNote.getByText(/^move from node\d to node\d: \d/).waitFor();
  expect(await row.locator('.outage.planned').count()).toBe(2);
  const box = await row.boundingBox();
  expect((box?.y ?? Infinity) + (box?.height ?? 0)).toBeLessThan(740);
  expect(await violationsOf(page)).toEqual([]);
  for (const width of Object.values(WIDTHS)) expect(await misfitsOf(page, width)).toEqual([]);
});

/** Reads `33.2 s` or `1 min 23 s`. */
const millisOf = (text: string): number =>
  (text.match(/[\d.]+ (ms|s|min)/g) ?? []).reduce(
    (sum, part) => sum + (readDuration(part) ?? 0),
    0,
  );

test('the dashboard outlives all nodes, and does not understate their outage', async () => {
  const row = page.locator('[data-owners-of=ledger]');
  const { groups }: ClusterStatus = JSON.parse(await typeSuggested('curl')).data;
  const owner = groups[0]?.owner;
  const lastNote = () => row.locator('.outages .mark').last().textContent();
  for (const node of NODES.filter((node) => node !== owner)) await shell(`kill-node ${node}`);
  // The outage must be much longer than the takeover that ends it.
  await row.getByText(/^state unknown: \d\d\.\d s so far/).waitFor();
  const rightOf = async (selector: string) => {
    const { x = 0, width = 0 } = (await row.locator(selector).last().boundingBox()) ?? {};
    return Math.round(x + width);
  };
  expect(await rightOf('.outage.unknown')).toBe(await rightOf('.track'));
  expect(await rightOf('.owned')).toBeLessThan(await rightOf('.track'));

  await shell(`kill-node ${owner}`);
  await page.getByRole('heading', { name: `${owner} does not answer` }).waitFor();
  await page.getByText(/^This page shows the state of \w+ +\d+ \d\d:/).waitFor();
  await page.locator('.outdated').getByText('no answer for').waitFor();
  expect(await page.locator('#way-out').textContent()).toMatch(
    /holdfast dashboard on node\d or node\d/,
  );
  expect(await violationsOf(page)).toEqual([]);

  output = output.replaceAll('could not write', '');
  for (const node of NODES) await shell(`revive-node ${node}`);
  const waitedMs = millisOf(await printed(/(?<=could not write for ).*(?=, and)/));
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  await row
    .locator('.outages .mark')
    .last()
    .getByText(/^(outage on|failover from) [^:]*: (up to )?(\d\d\.\d s|\d+ min \d+ s)$/)
    .waitFor();
  // The client finds the owner only with its next attempt.
  expect(millisOf((await lastNote()) ?? '')).toBeGreaterThan(0.9 * waitedMs);
});

test('an unknown node is refused with the names of the real ones', async () => {
  await expect(shell('revive-node node9')).rejects.toThrow('name one of node1, node2, node3');
});

test('NO_PULSE is explained if, and only if, the status has it', async () => {
  const isExplained = output.includes('`status` will note NO_PULSE');
  await until(async () => (await shell('holdfast status')).includes('NO_PULSE') === isExplained, {
    what: `the status ${isExplained ? 'has' : 'lacks'} NO_PULSE`,
    limitMs: PATIENCE_MS,
  });
});

test('Ctrl-C leaves no process and no file', async () => {
  const directory = dirname(await environmentFile());
  expect(marked(directory)).not.toEqual([]);
  process.kill(-Number(playground.pid), 'SIGINT');
  expect(await endOf(playground)).toBe(0);
  await until(() => marked(directory).length === 0, { what: 'all its processes have ended' });
  expect(existsSync(directory)).toBe(false);
});

test.each([
  { victim: 'the playground', script: 'exec "$@"' },
  { victim: 'only its parent, such as npm,', script: '"$@"; exit' },
])('a SIGKILL for $victim leaves no process and no file', async ({ script }) => {
  const child = start('sh', ['-c', script, 'sh', process.execPath, MAIN, '--keep']);
  onTestFinished(() => signalAll([-Number(child.pid)], 'SIGKILL'));
  const directory = dirname(await environmentFile());
  expect(marked(directory)).not.toEqual([]);
  child.kill('SIGKILL');
  await until(() => !existsSync(directory) && marked(directory).length === 0, {
    what: 'its files and processes are gone',
  });
});
