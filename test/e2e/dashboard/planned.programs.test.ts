/** What an operator has ordered looks planned from its first moment. The page itself notes each state that it shows. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { PATIENT_TIMEOUTS } from '../../../src/demo/cluster/embedded-config.ts';
import type { EmbeddedCluster } from '../../tools/demo/embedded-cluster.ts';
import { calmOf } from '../support/calm.ts';
import { type Ended, LIMIT_MS, on, workspace } from '../support/workspace.ts';
import { applyShop, SHOP } from './a-shop.ts';
import { launch } from './browser.ts';
import { TeamDashboard } from './team-dashboard.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const REGIONS = ['#verdict', '#dangers', '#groups .line', '#owners'];
const WATCH = `{
  window.seen = { alarms: new Set(), planned: new Set() };
  new MutationObserver(() => {
    for (const red of document.querySelectorAll('.bad')) seen.alarms.add(red.textContent || red.title);
    for (const text of document.querySelector('main').innerText.split('\\n'))
      if (/\\bfailed|\\bboot\\b|Not served/.test(text)) seen.alarms.add(text);
    for (const region of ${JSON.stringify(REGIONS)})
      for (const planned of document.querySelectorAll(region + '.planned, ' + region + ' .planned'))
        if (region !== '#owners' || planned.textContent.endsWith('so far')) seen.planned.add(region);
  }).observe(document.body, { subtree: true, childList: true, attributes: true, characterData: true });
}`;

let cluster: EmbeddedCluster;
let dashboard: TeamDashboard;
let browser: Browser;
let page: Page;

const type = (...argv: readonly string[]) => on(cluster, 'node2', ...argv);

beforeAll(async () => {
  cluster = await workspace({ timeouts: PATIENT_TIMEOUTS });
  await cluster.start();
  await calmOf(cluster);
  dashboard = new TeamDashboard(cluster, 'node2');
  await dashboard.account('ada', '--move', '*');
  [browser] = await Promise.all([launch(), dashboard.start()]);
  page = await dashboard.open(browser, 'ada');
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  await page.evaluate(WATCH);
});

afterAll(async () => {
  await browser?.close();
  await dashboard?.stop();
  cluster?.down();
});

async function stopAndStart(): Promise<Ended> {
  await type('stop', SHOP);
  await page.locator('.line', { hasText: /not served.*stopped/ }).waitFor();
  return await type('start', SHOP);
}

/** Resolves, after the order, with the regions that have shown it as planned. */
async function plannedRegions(order: () => Promise<Ended>): Promise<readonly string[]> {
  await page.evaluate('seen.alarms.clear(), seen.planned.clear()');
  expect(await order()).toMatchObject({ status: 0 });
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  return await page.evaluate('[...seen.planned]');
}

test('a first start is called a start, is shown as planned, and is no outage', async () => {
  const regions = await plannedRegions(() => applyShop(cluster));
  expect(regions).toEqual(expect.arrayContaining(REGIONS.slice(0, -1)));
  await page.locator('#last', { hasText: `${SHOP}: start on node1` }).waitFor();
  await page.getByRole('button', { name: SHOP, exact: true }).click();
  expect(await page.locator('[data-choice=chart] option').textContent()).toMatch(
    /^start on node1, /,
  );
  await page.getByText('No outage in this time.', { exact: true }).waitFor();
  expect(await page.evaluate('[...seen.alarms]')).toEqual([]);
});

test.each<[string, () => Promise<Ended>, RegExp]>([
  ['a restart of a resource', () => type('restart', SHOP, 'database'), /^restart on node\d$/],
  ['a restart', () => type('restart', SHOP), /^restart on node\d$/],
  ['an edit', () => applyShop(cluster, '2'), /^edit on node\d$/],
  ['a move', () => type('move', SHOP), /^move from node\d to node\d$/],
  ['a stop and a start', stopAndStart, /^stop on node\d, start on node\d$/],
])('%s is shown as planned, and never in red', async (_, order, name) => {
  const outages = page.locator('.outage-list li');
  const before = await outages.count();
  const regions = await plannedRegions(order);
  await outages.nth(before).waitFor();
  await outages.first().filter({ hasNotText: 'so far' }).waitFor();
  expect(await outages.first().locator('.mark').textContent()).toMatch(name);
  expect(await outages.first().textContent()).toContain(', planned: ');
  expect(await page.evaluate('[...seen.alarms]')).toEqual([]);
  // The axis shows a stop in grey.
  const expected = order === stopAndStart ? REGIONS.slice(0, -1) : REGIONS;
  expect(regions).toEqual(expect.arrayContaining(expected));
});

test('control: the page notes a failure', async () => {
  cluster.powerOff('node3');
  await page.locator('.node.bad').waitFor();
  expect(await page.evaluate('[...seen.alarms]')).not.toEqual([]);
});
