/**
 * A team's dashboard on real daemons when it has nothing to show: a mistyped role, no daemon, no majority. One
 * scenario.
 */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { GROUP } from '../../../src/demo/cluster/embedded-config.ts';
import type { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';
import { calmOf } from '../support/calm.ts';
import { LIMIT_MS, workspace } from '../support/workspace.ts';
import { launch, misfitsOf, picture, violationsOf, WIDTHS } from './browser.ts';
import { TeamDashboard } from './team-dashboard.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const WARNING = `warning: bob has a role for legder, but the cluster has no such group; did you mean ${GROUP}?\n`;

let cluster: EmbeddedCluster;
let dashboard: TeamDashboard;
let browser: Browser;

beforeAll(async () => {
  cluster = await workspace();
  await cluster.start();
  await calmOf(cluster);
  dashboard = new TeamDashboard(cluster, 'node2');
  await dashboard.account('ada', '--move', '*');
  [browser] = await Promise.all([launch(), dashboard.start()]);
});

afterAll(async () => {
  await browser?.close();
  await dashboard?.stop();
  cluster?.down();
});

async function expectLinksToOthers(page: Page): Promise<void> {
  await page.locator('#way-out').waitFor();
  expect(await page.locator('#way-out a').allTextContents()).toEqual(['node1', 'node3']);
  for (const link of await page.locator('#way-out a').all())
    expect(new URL((await link.getAttribute('href')) ?? '').port).toBe(dashboard.port);
}

test('a role for a mistyped group gets a warning, from the commands and on the page', async () => {
  const created = await dashboard.account('bob', '--look', 'legder');
  expect(created).toMatchObject({ status: 0, stdout: expect.stringContaining(WARNING) });
  expect((await dashboard.run('info')).stdout).toContain(WARNING);
  const page = await dashboard.open(browser, 'bob');
  await page.getByRole('heading', { name: 'Your account has no groups' }).waitFor();
  expect(await page.locator('#verdict.warn').textContent()).toContain('a role for legder, but');
  expect(await page.locator('body').textContent()).not.toMatch(/Define one|ledger/);

  await dashboard.run('account', 'bob', '--look', GROUP, '--move', 'legder');
  await page.getByRole('heading', { name: 'Your groups are served' }).waitFor();
  expect(await page.locator('#verdict').textContent()).toContain('a role for legder, but');

  expect((await dashboard.run('account', 'bob', '--look', GROUP)).stdout).not.toContain('warning');
  await page.getByText('a role for legder').waitFor({ state: 'detached' });
  await page.close();
});

test('a page that is reloaded while its daemon is down links to the other nodes, and signs out', async () => {
  const page = await dashboard.open(browser, 'ada');
  cluster.powerOff('node2');
  await page.reload();
  await page.getByRole('heading', { name: 'node2 does not answer' }).waitFor();
  await expectLinksToOthers(page);
  await picture(page, 'reloaded-without-daemon');
  expect(await violationsOf(page)).toEqual([]);
  await page.getByRole('button', { name: 'Sign out' }).click();
  await page.getByLabel('Password').waitFor();
  expect(await page.content()).not.toContain('node1');
  await page.close();
});

test('an account that is made without a daemon says that its groups were not checked', async () => {
  expect((await dashboard.account('bob', '--look', 'legder')).stdout).toContain('were not checked');
});

test('a dashboard whose daemon has never answered has the links too, and recovers', async () => {
  await dashboard.stop();
  await dashboard.start();
  const page = await dashboard.open(browser, 'ada');
  await expectLinksToOthers(page);
  cluster.startDaemon('node2');
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  expect(await page.locator('#way-out').count()).toBe(0);
  await page.close();
});

test('without a majority, the page gives the remedy before it offers another node', async () => {
  const page = await dashboard.open(browser, 'ada');
  for (const node of ['node1', 'node3']) cluster.powerOff(node);
  const remedy = page.locator('#verdict.bad #remedy');
  expect(await remedy.textContent()).toMatch(/bring back members.*holdfast cluster recover/);
  await page.locator('#remedy + #way-out', { hasText: 'If only node2 is cut off' }).waitFor();
  await page.locator('#way-out a').nth(1).waitFor();
  await expectLinksToOthers(page);
  for (const width of Object.values(WIDTHS)) expect(await misfitsOf(page, width)).toEqual([]);
  expect(await violationsOf(page)).toEqual([]);
  await page.close();
});
