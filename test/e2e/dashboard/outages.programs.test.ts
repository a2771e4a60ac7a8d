/** The record of outages on the page, against real daemons and against `holdfast history --outages`. One scenario. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { OUTAGE_LIMIT } from '../../../src/cluster/outages/bound.ts';
import { NODES, PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { durationText } from '../../../src/lib/duration.ts';
import type { OutageReport } from '../../../src/operator/api/operator.ts';
import { ask } from '../../operator/server/unix-client.ts';
import type { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';
import { calmOf } from '../support/calm.ts';
import { dataFrom, LIMIT_MS, on, workspace } from '../support/workspace.ts';
import { applyShop, LAST_WORDS, obstacleOf, PROGRAMS, SHOP } from './a-shop.ts';
import { launch, misfitsOf, picture, violationsOf } from './browser.ts';
import { TeamDashboard } from './team-dashboard.ts';

vi.setConfig({ testTimeout: 2 * LIMIT_MS, hookTimeout: LIMIT_MS });

let cluster: EmbeddedCluster;
let dashboard: TeamDashboard;
let browser: Browser;
let page: Page;

const type = (...argv: readonly string[]) => on(cluster, 'node2', ...argv);
const toggle = (group: string) => page.getByRole('button', { name: group, exact: true }).click();
const texts = (selector: string) => page.locator(selector).allTextContents();

async function reportOf(group: string): Promise<OutageReport | undefined> {
  const argv = ['history', '--outages', '--group', group];
  return (await dataFrom<OutageReport[]>(cluster, 'node2', ...argv))[0];
}

async function expectFits(state: string): Promise<void> {
  for (const [name, width] of Object.entries({ phone: 390, desktop: 1100 })) {
    expect(await misfitsOf(page, width)).toEqual([]);
    await picture(page, `${state}-${name}`);
  }
  expect(await violationsOf(page)).toEqual([]);
}

/** The share of served time grows from moment to moment, so only the other figures are compared. */
async function expectFiguresOfCommand(group: string): Promise<void> {
  const { stdout } = await type('history', '--outages', '--group', group);
  const row = stdout.split('\n').find((line) => line.startsWith(`${group} `) && line.includes('%'));
  const figures = row?.split(/ {2,}/).slice(-3);
  const shown = async () =>
    (await texts('.availability dd')).map((text) => text.replace(/ outages?$/, ''));
  await expect
    .poll(shown, { timeout: PATIENCE_MS })
    .toEqual([expect.stringMatching(/^[\d.]+ %$/), ...(figures ?? [])]);
}

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS });
  await cluster.start();
  await calmOf(cluster);
  dashboard = new TeamDashboard(cluster, 'node2');
  await Promise.all([dashboard.account('ada', '--move', '*'), applyShop(cluster)]);
  [browser] = await Promise.all([launch(), dashboard.start()]);
  page = await dashboard.open(browser, 'ada');
  await toggle(SHOP);
});

afterAll(async () => {
  await browser?.close();
  await dashboard?.stop();
  cluster?.down();
});

test('a group without an outage was served all the time', async () => {
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  await page.locator('.chart').waitFor();
  await page.getByText('There are no alerts.').waitFor();
  expect(await texts('.availability dd')).toEqual(['100 %', '-', '-', '-']);
  await expectFits('healthy');
});

test('the chart of a failover names each resource, and has every part of the outage', async () => {
  cluster.powerOff('node1');
  await page.locator('#last', { hasText: /failover from node1 to node\d.*unplanned/ }).waitFor();
  await page.locator('.outage-list li', { hasText: 'failover from node1' }).waitFor();
  await page.locator('.total', { hasText: 'in all' }).waitFor();
  const { knownMs = 0, parts } = (await reportOf(SHOP))?.outages.at(-1) ?? {};
  expect(await texts('.total b')).toEqual([`${durationText(knownMs)} in all`]);
  expect(await texts('.outage-list b')).toEqual([durationText(knownMs)]);
  const names = await texts('.chart th[scope=row]');
  expect(names).toEqual(expect.arrayContaining(PROGRAMS.map((name) => `${name} serve`)));
  expect(names).toHaveLength(parts?.length ?? 0);
  const percents = await page.evaluate<number[]>(
    "[...document.querySelectorAll('.chart .bar')].map((bar) => parseFloat(bar.style.width))",
  );
  expect(percents.reduce((sum, percent) => sum + percent)).toBeCloseTo(100, 1);
  await expectFits('failed-over');
  cluster.startDaemon('node1');
  await cluster.rejoined('node1');
});

test('a failed move is one unplanned outage, with the words of the program', async () => {
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  writeFileSync(obstacleOf(cluster, 'node1'), '');
  await type('move', SHOP, 'node1');
  const item = page.locator('.outage-list li', { hasText: /failed move from .*then served by/ });
  expect(await item.textContent()).toMatch(new RegExp(`unplanned: .*web failed.*${LAST_WORDS}`));
  const { knownMs = 0 } = (await reportOf(SHOP))?.outages.at(-1) ?? {};
  expect(await texts('.total b')).toEqual([`${durationText(knownMs)} in all`]);
  await page.locator('.chart th', { hasText: 'web (failed)' }).first().waitFor();
  expect(await texts('.chart .on-node')).toContain('on node1');
  await expectFits('failed-move');
  await page.getByLabel(`Chart of ${SHOP}`).selectOption({ index: 1 });
  await page.locator('.chart th', { hasText: 'detect' }).waitFor();
  await page.getByLabel(`Chart of ${SHOP}`).selectOption({ index: 0 });
});

test('each period has the figures of the command, with planned, unplanned and unknown time apart', async () => {
  await type('restart', SHOP);
  await type('maintenance', '--group', SHOP);
  await type('online', '--group', SHOP);
  for (const period of ['day', 'year', 'month']) {
    const loaded = page.waitForResponse(`**/groups/${SHOP}/outages/${period}`);
    await page.getByLabel(`Period of ${SHOP}`).selectOption(period);
    await loaded;
    await expectFiguresOfCommand(SHOP);
  }
  expect(await texts('.availability dd')).not.toContain('-');
  expect(await page.locator('.gaps').textContent()).toContain('It was in maintenance for');
});

test('a group that fails everywhere has an open outage', async () => {
  for (const node of NODES) writeFileSync(obstacleOf(cluster, node), '');
  await type('restart', SHOP, '--no-wait');
  await page.locator('#dangers .bad', { hasText: 'failed on all 3 nodes' }).waitFor();
  await page.locator('.outage-list li:has(.bad)', { hasText: 'so far' }).waitFor();
  await page.locator(`[data-owners-of=${SHOP}] .mark.bad`, { hasText: 'so far' }).waitFor();
  await expectFits('failing');
  for (const node of NODES) rmSync(obstacleOf(cluster, node));
  await type('cleanup', SHOP);
  await toggle(SHOP);
});

test('a full record says what it has dropped, and still counts it', async () => {
  const file = join(cluster.directory, 'quick.yaml');
  writeFileSync(file, JSON.stringify({ groups: [{ name: 'quick', resources: [] }] }));
  await type('apply', '-f', file);
  await page.goto('about:blank');
  const restarts = OUTAGE_LIMIT + 3;
  let last = 0;
  for (let count = 0; count <= restarts; count += 1) {
    const { groups } = await cluster.seen('node2', 'quick is served again', (status) =>
      status.groups.some(({ group, served, epoch }) => group === 'quick' && served && epoch > last),
    );
    last = groups.find(({ group }) => group === 'quick')?.epoch ?? 0;
    if (count < restarts)
      await ask(cluster.config.socketOf('node2'), 'POST', '/v1/groups/quick/restart', {
        body: '{}',
      });
  }
  await page.goBack();
  await toggle('quick');
  await page.locator('.gaps', { hasText: /3 outages up to .* no longer fit/ }).waitFor();
  expect(await page.locator('.outage-list li').count()).toBe(OUTAGE_LIMIT);
  await expectFiguresOfCommand('quick');
  expect((await texts('.availability dd'))[2]).toMatch(new RegExp(` in ${restarts} outages$`));
  await expectFits('full-record');
  await toggle('quick');
});

test('without a majority, the time is unknown, and neither served nor failed', async () => {
  await page.locator('.line', { hasText: SHOP }).getByText('served by').waitFor();
  await toggle(SHOP);
  for (const node of ['node1', 'node3']) cluster.powerOff(node);
  await page.locator('#remedy').waitFor();
  await page
    .locator(`[data-owners-of=${SHOP}] .mark.unknown`, { hasText: 'state unknown' })
    .waitFor();
  await page.locator('.outage-list .unknown', { hasText: 'state unknown' }).waitFor();
  await expectFits('broken');
});
