/** The dashboard shows the true result of each order, and the keyboard can give one. Real daemons, a real browser. */
import type { Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { NODES } from '../../../src/demo/cluster/embedded-config.ts';
import type { ClusterStatus } from '../../../src/operator/api/operator.ts';
import { LIMIT_MS } from '../support/workspace.ts';
import { misfitsOf, picture, violationsOf } from './browser.ts';
import {
  HERE,
  LAST_WORDS,
  operatorsStage,
  POLLING,
  press,
  pressInside,
  type Stage,
  textWith,
  WEB,
} from './operators-stage.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

let stage: Stage;

beforeAll(async () => {
  stage = await operatorsStage();
  await stage.defineWeb();
});

afterAll(() => stage?.down());

async function web() {
  const status = await stage.cluster.ask<ClusterStatus>('node1', '/v1/status');
  return status?.groups.find(({ group }) => group === WEB);
}

const focused = (page: Page) => page.locator(':focus').textContent();

async function tabTo(page: Page, name: string, key = 'Tab'): Promise<void> {
  const target = page.getByRole('button', { name, exact: true }).and(page.locator(':focus'));
  for (let presses = 0; presses < 60 && (await target.count()) === 0; presses += 1)
    await page.keyboard.press(key);
  expect(await focused(page)).toBe(name);
}

test('a move and an edit need only the keyboard, and Enter in the reason sends the order', async () => {
  const page = await stage.open();
  const { keyboard } = page;
  const from = (await web())?.owner;
  await page.getByRole('button', { name: `Move ${WEB}`, disabled: false }).waitFor();
  await tabTo(page, `Move ${WEB}`);
  await keyboard.press('Enter');
  await page.getByRole('dialog').waitFor();
  await keyboard.press('Shift+Tab');
  await keyboard.type('a loud fan');
  await keyboard.press('Enter');
  const notice = await textWith(page, '#notices', 'Move web: done');
  const to = (await web())?.owner;
  expect(to).not.toBe(from);
  expect(notice).toContain(`web is served on ${to}`);
  expect(await page.locator('#history').textContent()).toContain('because a loud fan');
  expect(await focused(page)).toBe(`Move ${WEB}`);
  await picture(page, 'order-done');

  await tabTo(page, WEB, 'Shift+Tab');
  await keyboard.press('Enter');
  await tabTo(page, `Edit ${WEB}`);
  await keyboard.press('Enter');
  await page.getByLabel('Definition').and(page.locator(':focus')).waitFor();
  for (const key of ['ArrowDown', 'End', 'Enter']) await keyboard.press(key);
  await keyboard.type('    priority: 7');
  await keyboard.press('Control+Enter');
  await textWith(page, '#changes', 'priority: 0 → 7');
  await tabTo(page, 'Apply');
  await keyboard.press('Enter');
  await textWith(page, '#notices', 'Edit web: done');
  expect((await stage.definition())['priority']).toBe(7);
  expect(await focused(page)).toBe(`Edit ${WEB}`);
});

test('a long answer begins at its top on a phone, and the keyboard scrolls it', async () => {
  const page = await stage.open();
  await page.setViewportSize({ width: 390, height: 260 });
  await page
    .locator('#groups')
    .getByRole('button', { name: `Why ${WEB}` })
    .click();
  await page.getByRole('dialog').waitFor();
  const scrolled = () => page.evaluate<number>("document.getElementById('dialog-body').scrollTop");
  expect(await scrolled()).toBe(0);
  expect(await focused(page)).toMatch(/^web is served by/);
  expect(await violationsOf(page)).toEqual([]);
  await page.keyboard.press('End');
  await expect.poll(scrolled, POLLING).toBeGreaterThan(0);
  await page.keyboard.press('Escape');
  expect(await focused(page)).toBe(`Why ${WEB}`);
});

test('a reason survives Escape and a reload', async () => {
  const page = await stage.open();
  await pressInside(page, 'Restart');
  await page.getByLabel('Reason').fill('ticket 4711');
  await page.keyboard.press('Escape');
  await page.reload();
  await pressInside(page, 'Restart');
  expect(await page.getByLabel('Reason').inputValue()).toBe('ticket 4711');
});

test('a restart, and the restart and the reload of a resource, end with their results', async () => {
  const page = await stage.open();
  const before = (await web())?.epoch ?? 0;
  await pressInside(page, 'Restart');
  await press(page, 'Restart it');
  await textWith(page, '#notices', 'Restart web: done');
  expect((await web())?.epoch).toBeGreaterThan(before);
  await pressInside(page, 'Reload or restart a resource…');
  await press(page, 'Do it');
  await textWith(page, '#dialog-error', 'RELOAD_UNSUPPORTED');
  await page.getByRole('combobox', { name: 'Action' }).selectOption('restart');
  await press(page, 'Do it');
  await textWith(page, '#notices', 'app of web is restarted');
});

test('a long wait can be left: the result comes after a reload and a dead daemon', async () => {
  const page = await stage.open();
  await stage.post(`/v1/groups/${WEB}/move`, { to: 'node1' });
  await textWith(page, `.group[data-group=${WEB}] .line`, 'served by node1');
  const letStop = stage.switchOn('slow-stop');
  await pressInside(page, 'Stop');
  await press(page, 'Stop it');
  await textWith(page, '#dialog-progress', 'web is stopping on node1');
  await picture(page, 'order-waiting');
  await press(page, 'Close');
  // The button has gone with the stop.
  await expect.poll(() => focused(page), POLLING).toBe(WEB);
  await page.reload();
  await textWith(page, '#notices', 'Stop web: in progress');
  stage.cluster.powerOff(HERE);
  await textWith(page, '#notices', 'not known yet, because the daemon does not answer');
  letStop();
  stage.cluster.startDaemon(HERE);
  await textWith(page, '#notices', /Stop web: done\s+web is stopped/);
  await stage.cluster.rejoined(HERE);
});

test('an order whose answer is lost is unknown until its result is known', async () => {
  const page = await stage.open();
  await page.route('**/v1/orders', (route) => route.abort());
  await page.route('**/start', async (route) => {
    await route.fetch();
    await route.abort();
  });
  await press(page, `Start ${WEB}`);
  await press(page, 'Start it');
  await textWith(page, '#dialog-error', /Result unknown\s+The command may or may not/);
  await page.unroute('**/v1/orders');
  await textWith(page, '#notices', /Start web: done\s+web is served/);
});

test('a disabled button takes the focus and gives its reason, and a restarted dashboard claims no result', async () => {
  const page = await stage.open();
  const letStop = stage.switchOn('slow-stop');
  await pressInside(page, 'Restart');
  await press(page, 'Restart it');
  await textWith(page, '#dialog-progress', 'In progress');
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: `Move ${WEB}`, disabled: true }).waitFor();
  await tabTo(page, `Move ${WEB}`, 'Shift+Tab');
  await page.keyboard.press('Enter');
  await textWith(page, 'dialog', 'It is stopping.');
  await stage.restartDashboard();
  letStop();
  await stage.enter(page);
  await textWith(page, '#notices', 'Restart web: result unknown');
  await press(page, 'Dismiss Restart web');
  expect(await page.locator('#notices').innerText()).toBe('');
});

test('the standby of a node ends when its groups run elsewhere', async () => {
  const page = await stage.open();
  await expect.poll(web, POLLING).toMatchObject({ served: true });
  const owner = (await web())?.owner;
  await press(page, `Standby ${owner}`);
  await press(page, 'Set to standby');
  const notice = await textWith(page, '#notices', `Standby: ${owner}: done`);
  expect(notice).toMatch(new RegExp(`web is served on (?!${owner})`));
  await press(page, `Online ${owner}`);
  await press(page, 'Set online');
  await textWith(page, '#notices', `Online: ${owner}: done`);
});

test('a move that ends on another node has failed', async () => {
  const page = await stage.open();
  const owner = (await web())?.owner;
  const target = NODES.find((node) => node !== owner) ?? '';
  stage.switchOn(`broken-${target}`);
  await press(page, `Move ${WEB}`);
  await page.getByRole('combobox', { name: 'To' }).selectOption(target);
  await page.getByLabel('Reason').fill('new memory');
  await press(page, 'Move it');
  const error = await textWith(page, '#dialog-error', `and not on ${target}`);
  expect(error).toContain(LAST_WORDS);
  expect(await page.getByLabel('Reason').inputValue()).toBe('new memory');
  expect(await misfitsOf(page, 390)).toEqual([]);
  await picture(page, 'failed-move-phone');
});

test('a start that fails has the words of the program, and a cleanup ends when the group is served', async () => {
  const page = await stage.open();
  await pressInside(page, 'Stop');
  await press(page, 'Stop it');
  await textWith(page, '#notices', 'Stop web: done');
  const repairs = NODES.map((node) => stage.switchOn(`broken-${node}`));
  await press(page, `Start ${WEB}`);
  await press(page, 'Start it');
  expect(await textWith(page, '#dialog-error', 'Failed')).toContain(LAST_WORDS);
  await page.keyboard.press('Escape');
  await press(page, `Clean up ${WEB}`);
  for (const repair of repairs) repair();
  await press(page, 'Try again');
  await textWith(page, '#notices', /Clean up web: done\s+web is served/);
});

test('a deletion goes on after its dialog is closed, and the focus stays in the groups', async () => {
  const page = await stage.open();
  const letStop = stage.switchOn('slow-stop');
  await pressInside(page, 'Delete');
  await press(page, 'Delete it');
  await textWith(page, '#dialog-progress', 'web is stopping');
  await page.keyboard.press('Escape');
  expect(await focused(page)).toBe(`Delete ${WEB}`);
  letStop();
  await textWith(page, '#notices', /Delete web: done\s+web is deleted/);
  expect(await web()).toBeUndefined();
  await expect.poll(() => focused(page), POLLING).toBe('Groups');
});
