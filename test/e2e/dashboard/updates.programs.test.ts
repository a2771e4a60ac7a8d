/** What an open page asks for while nothing changes, and that it stays true all the same. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { aDashboard, PASSWORD } from '../../dashboard/a-dashboard.ts';
import { QUORATE } from '../../operator/server/fake-daemon.ts';
import { until } from '../../tools/until.ts';
import { LIMIT_MS } from '../support/workspace.ts';
import { launch, signIn } from './browser.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const ledger = QUORATE.groups[0] as GroupStatus;
const HEALTHY = Array.from({ length: 60 }, (_, at) => ({ ...ledger, group: `g${at}` }));

describe('an open dashboard', () => {
  let the: Awaited<ReturnType<typeof aDashboard>>;
  let browser: Browser;
  let page: Page;
  let clock: NodeJS.Timeout;
  let owner = 'node2';
  const paths: string[] = [];

  beforeAll(async () => {
    [the, browser] = await Promise.all([aDashboard(), launch()]);
    const history = await the.daemon.history({ limit: 1 });
    const data = history.data.map((entry) => ({
      ...entry,
      group: null,
      atMs: Date.now() - 125_000,
    }));
    vi.spyOn(the.daemon, 'history').mockResolvedValue({ ...history, data });
    const downMs = Date.now() - 3_000;
    const age = (): void => {
      const down = { ...ledger, group: 'down', served: false, unservedMs: Date.now() - downMs };
      const groups = [{ ...ledger, owner }, ...HEALTHY, down];
      the.daemon.clusterStatus = { ...QUORATE, groups };
    };
    age();
    clock = setInterval(age, 50);
    page = await browser.newPage({ ignoreHTTPSErrors: true });
    page.setDefaultTimeout(LIMIT_MS);
    page.on('request', (request) => paths.push(new URL(request.url()).pathname));
    await page.goto(the.origin);
    await signIn(page, 'ada', PASSWORD);
    await page.locator('[data-owners-of=down]').waitFor();
  });

  afterAll(async () => {
    clearInterval(clock);
    await browser?.close();
    await the?.stop();
  });

  /** Waits until the page has asked this often, and returns all that it has asked for. */
  async function askedIn(looks: number): Promise<ReadonlySet<string>> {
    paths.length = 0;
    await until(() => paths.filter((path) => path === '/v1/status/digest').length >= looks, {
      limitMs: LIMIT_MS,
    });
    return new Set(paths);
  }

  test('loads no status while only time passes, and counts an outage on, also out of sight', async () => {
    const note = () => page.locator('[data-owners-of=down] .outages').textContent();
    await askedIn(2);
    const before = await note();
    expect(before).toMatch(/so far/);
    expect(await askedIn(3)).toEqual(new Set(['/v1/status/digest', '/v1/latency']));
    expect(await note()).not.toBe(before);
  });

  test('moves a bar that comes into sight', async () => {
    const bar = (group: string) => page.locator(`[data-owners-of=${group}] .owned`);
    const widthOf = (group: string) => bar(group).getAttribute('style');
    const before = await widthOf('g59');
    await bar('g59').scrollIntoViewIfNeeded();
    await expect.poll(() => widthOf('g59'), { timeout: LIMIT_MS }).not.toBe(before);
    expect(await widthOf('g0')).toBe(before);
  });

  test('shows a change that no event announces', async () => {
    owner = 'node3';
    await page.locator('.group[data-group=ledger]').getByText('served by node3').waitFor();
  });

  test('follows a change of the roles', async () => {
    the.grant({ look: ['g1'] });
    await page.locator('.group[data-group=ledger]').waitFor({ state: 'detached' });
    expect(await page.locator('.group h3').allTextContents()).toEqual(['g1']);
  });

  test('notices a daemon that hangs, and its return', async () => {
    the.daemon.mute = true;
    await page.getByRole('heading', { name: 'node3 does not answer' }).waitFor();
    the.daemon.mute = false;
    await page.locator('#cluster:not(.outdated)').waitFor();
    expect(await page.getByRole('button', { name: 'Why g1' }).first().isEnabled()).toBe(true);
  });
});
