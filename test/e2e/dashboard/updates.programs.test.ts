/** What an open page asks for while nothing changes, and that it stays true all the same. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { aDashboard, PASSWORD } from '../../dashboard/a-dashboard.ts';
import { QUORATE } from '../../operator/server/fake-daemon.ts';
import { OUTAGE, REPORT } from '../../operator/server/fake-history.ts';
import { until } from '../../tools/until.ts';
import { LIMIT_MS } from '../support/workspace.ts';
import { launch, signIn } from './browser.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const ledger = QUORATE.groups[0] as GroupStatus;
const HEALTHY = Array.from({ length: 1_000 }, (_, at) => ({ ...ledger, group: `g${at}` }));

describe('an open dashboard', () => {
  let the: Awaited<ReturnType<typeof aDashboard>>;
  let browser: Browser;
  let page: Page;
  let clock: NodeJS.Timeout;
  let [owner, epoch] = ['node2', ledger.epoch];
  const paths: string[] = [];

  beforeAll(async () => {
    [the, browser] = await Promise.all([aDashboard(), launch()]);
    const downMs = Date.now() - 3_000;
    vi.spyOn(the.daemon, 'outages').mockImplementation(async ({ group = '' }) => {
      const [untilMs, sinceMs] = [Date.now(), downMs - 125_000];
      const open = { ...OUTAGE, startMs: downMs, endMs: null, to: null, knownMs: untilMs - downMs };
      const report = { ...REPORT, group, sinceMs, untilMs, owner, outages: [] };
      const data = [group === 'down' ? { ...report, owner: null, outages: [open] } : report];
      return { ...(await the.daemon.status({ current: false })), data };
    });
    const age = (): void => {
      const down = { ...ledger, group: 'down', served: false, unservedMs: Date.now() - downMs };
      const groups = [{ ...ledger, owner, epoch }, down, ...HEALTHY];
      the.daemon.clusterStatus = { ...QUORATE, groups };
    };
    age();
    clock = setInterval(age, 200);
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

  const recordsIn = (asked: Iterable<string>) =>
    [...asked].filter((path) => path.includes('/outages/'));

  test('loads only a few of a thousand records', async () => {
    await page.locator('[data-owners-of=g0] .owned').waitFor();
    expect(new Set(recordsIn(paths)).size).toBe(20);
  });

  test('loads no status while only time passes, and counts an outage on', async () => {
    const note = page.locator('[data-owners-of=down] .outages');
    await note.scrollIntoViewIfNeeded();
    await askedIn(3);
    const before = await note.textContent();
    expect(before).toMatch(/so far/);
    // An open outage is asked for again now and then, because it may have become a failure.
    const asked = new Set([...(await askedIn(3)), '/v1/groups/down/outages/recent']);
    expect(asked).toEqual(
      new Set(['/v1/status/digest', '/v1/latency', '/v1/groups/down/outages/recent']),
    );
    expect(await note.textContent()).not.toBe(before);
  });

  test('loads and moves a bar that comes into sight', async () => {
    const bar = (group: string) => page.locator(`[data-owners-of=${group}] .owned`);
    const widthOf = (group: string) => bar(group).getAttribute('style');
    expect(await bar('g999').count()).toBe(0);
    await page.locator('[data-owners-of=g999]').scrollIntoViewIfNeeded();
    const moves = async () => {
      const before = await widthOf('g999');
      await expect.poll(() => widthOf('g999'), { timeout: LIMIT_MS }).not.toBe(before);
    };
    // The records that come into sight arrive one by one, and the page draws all rows after them.
    await moves();
    await moves();
    const outOfSight = await widthOf('g0');
    await moves();
    expect(await widthOf('g0')).toBe(outOfSight);
  });

  test('shows a change that no event announces, and loads only the record of that group', async () => {
    await askedIn(2);
    paths.length = 0;
    [owner, epoch] = ['node3', epoch + 1];
    await page.locator('.group[data-group=ledger]').getByText('served by node3').waitFor();
    expect(recordsIn(new Set(paths)).filter((path) => !path.includes('/down/'))).toEqual([
      '/v1/groups/ledger/outages/recent',
    ]);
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
