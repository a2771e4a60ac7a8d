/** The page on a bad day, at three widths. A fake daemon provides more faults than one real scenario has time for. */
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type {
  GroupStatus,
  MemberStatus,
  MirrorStatus,
} from '../../../src/operator/api/operator.ts';
import { aDashboard, GRAFANA, PASSWORD } from '../../dashboard/a-dashboard.ts';
import { INQUORATE, QUORATE, SHARED, withVerdict } from '../../operator/server/fake-daemon.ts';
import { ALONE, COPYING, PAIRED } from '../../operator/status/a-replicated-group.ts';
import { LIMIT_MS } from '../support/workspace.ts';
import { launch, misfitsOf, picture, signIn, violationsOf, WIDTHS } from './browser.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

const [dead, leader, self] = QUORATE.members as [MemberStatus, MemberStatus, MemberStatus];
const ledger = QUORATE.groups[0] as GroupStatus;
const halfCut = { ...leader, links: [...leader.links.slice(0, 1), ...dead.links.slice(1)] };
const withAddress = (address: string) => [
  ...ledger.resources,
  { resource: 'floating-ip', type: 'floating-ip', state: 'started', code: null, address },
];
const unheard = { node: 'node1', code: 'NODE_DEAD', why: 'not heard' };
const BAD_DAY = {
  ...QUORATE,
  members: [dead, halfCut, self],
  groups: [
    {
      ...ledger,
      resources: withAddress('10.99.3.100'),
      candidates: [unheard, { node: 'node3', code: 'DISK_PATHS_LOST', why: 'DISK_PATHS_LOST' }],
      preflight: [{ node: 'node3', eligible: false, code: 'DISK_PATHS_LOST' }],
    },
    {
      ...ledger,
      group: 'mail',
      owner: 'node3',
      resources: withAddress('10.99.3.101'),
      candidates: [{ node: 'node2', code: null, why: 'eligible' }, unheard],
    },
  ],
};

function onMirror(
  group: string,
  otherLeg: MirrorStatus['legs'][number],
  mirror: Omit<MirrorStatus, 'resource' | 'legs'>,
): GroupStatus {
  const legs = [{ node: 'node2', state: 'current', isNodeAlive: true } as const, otherLeg];
  const resources = [{ resource: 'mirror', type: 'mirror', state: 'started', code: null }];
  return { ...ledger, group, resources, mirrors: [{ resource: 'mirror', legs, ...mirror }] };
}
const MIRRORED = [
  onMirror(
    'paired',
    { node: 'node3', state: 'current', isNodeAlive: true },
    { state: 'redundant' },
  ),
  onMirror(
    'copying',
    { node: 'node3', state: 'incomplete', isNodeAlive: true },
    { state: 'copying', copy: { doneBytes: 42, totalBytes: 100, leftMs: 190_000 } },
  ),
  onMirror(
    'stale',
    { node: 'node1', state: 'stale', isNodeAlive: false },
    { state: 'degraded', problem: { node: 'node1', code: 'NODE_DEAD', detail: 'it is not heard' } },
  ),
];
const REPLICATED = Object.entries({ paired: PAIRED, copying: COPYING, alone: ALONE }).flatMap(
  ([group, { groups }]) => groups.map((status) => ({ ...status, group })),
);

describe('the dashboard on a bad day', () => {
  let the: Awaited<ReturnType<typeof aDashboard>>;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    [the, browser] = await Promise.all([aDashboard(), launch()]);
    the.daemon.clusterStatus = BAD_DAY;
    page = await browser.newPage({ ignoreHTTPSErrors: true });
    await page.goto(the.origin);
    await signIn(page, 'ada', PASSWORD);
    await page.getByRole('button', { name: 'ledger', exact: true }).click();
  });

  afterAll(async () => {
    await browser?.close();
    await the?.stop();
  });

  test('answers in order, and shows what is cut', async () => {
    const headings = await page.getByRole('heading', { level: 2 }).allTextContents();
    expect(headings.slice(0, 4)).toEqual([
      expect.stringMatching(/^Needs attention: node1, /),
      'Alerts',
      'Last event',
      'Groups',
    ]);
    const line = (name: string) => page.locator(`[data-line=${name}] td`).allTextContents();
    expect(await line('lan-b')).toEqual(['silent', 'cut', 'alone']);
    expect(await line('ledger')).toEqual(['unknown', 'holds it', 'cut']);
    expect(await line('mail')).toEqual(['unknown', 'ready', 'holds it']);
    expect(await page.locator('.legend dt').allTextContents()).toEqual(
      expect.arrayContaining(['here', 'silent', 'cut', 'alone', 'holds it', 'ready', 'unknown']),
    );
  });

  test('shows addresses, names a type only once, and links to Grafana', async () => {
    expect(await page.locator('.place').allTextContents()).toEqual(['10.99.3.100', '10.99.3.101']);
    expect(await page.locator('.resources li > :first-child').allTextContents()).toEqual([
      'disk',
      'server (application)',
      'floating-ip',
    ]);
    expect(await page.getByRole('link', { name: 'Grafana' }).getAttribute('href')).toBe(GRAFANA);
  });

  test("names each node's groups on its card", async () => {
    const groupsOf = (node: string) =>
      page.locator(`th[data-node=${node}] .own-groups`).allTextContents();
    expect(await Promise.all(['node1', 'node2', 'node3'].map(groupsOf))).toEqual([
      [],
      ['serves ledger'],
      ['serves mail'],
    ]);
  });

  test('keeps its last state when its node is off, and links to a node that was alive', async () => {
    await page.route('**/v1/**', (route) => route.abort());
    const link = page.locator('#way-out a');
    await link.waitFor();
    expect(await link.getAttribute('href')).toBe(`https://node2:${the.port}/`);
    expect(await page.locator('.outdated .place').first().isVisible()).toBe(true);
    expect(await misfitsOf(page, WIDTHS.phone)).toEqual([]);
    expect(await violationsOf(page)).toEqual([]);
    await page.unrouteAll();
    await link.waitFor({ state: 'detached' });
  });

  test('offers "Why" for each danger, and "Move" only where a node can take the group', async () => {
    expect(await page.locator('#dangers li:not(:has(button))').count()).toBe(0);
    await page.getByRole('button', { name: 'Move mail', disabled: false }).waitFor();
    expect(await page.getByRole('button', { name: 'Move ledger' }).isDisabled()).toBe(true);
  });

  test.each(Object.entries(WIDTHS))(
    'fits a %s, and axe objects to nothing',
    async (name, width) => {
      await page.emulateMedia({ colorScheme: name === 'tablet' ? 'dark' : 'light' });
      expect(await misfitsOf(page, width)).toEqual([]);
      await picture(page, name);
      expect(await violationsOf(page)).toEqual([]);
    },
  );

  test('shows a witness that fails, and its remedy', async () => {
    const problem = { code: 'WITNESS_UNREACHABLE', detail: 'no answer within 180 ms' };
    const address = `witness.example.org:7401/${'k'.repeat(43)}`;
    const witness = { address, votes: true, problem, countedBy: null };
    the.daemon.clusterStatus = { ...QUORATE, members: [leader, self], witness };
    const card = page.locator('.witness', { hasText: problem.code });
    await card.waitFor();
    expect(await misfitsOf(page, WIDTHS.phone)).toEqual([]);
    await card.getByRole('button').click();
    await page.getByText('keep both servers running').waitFor();
    await page.keyboard.press('Escape');
  });

  test('shows the legs of each mirror, and the progress of a copy or why none runs', async () => {
    the.daemon.clusterStatus = withVerdict({ ...QUORATE, groups: MIRRORED });
    await page.getByRole('button', { name: 'paired', exact: true }).waitFor();
    expect(await page.locator('.legs .good').allTextContents()).toEqual([
      'legs of mirror: node2 current, node3 current',
    ]);
    expect(await page.locator('.legs .warn').allTextContents()).toEqual([
      'legs of mirror: node2 current, node3 incomplete; copying to node3: 42 %, 3 min 10 s left',
      'legs of mirror: node2 current, node1 stale; no copy, because node1 is dead',
    ]);
    expect(await misfitsOf(page, WIDTHS.phone)).toEqual([]);
    expect(await violationsOf(page)).toEqual([]);
  });

  test('shows the primary and the standby of each replicated database, and a steady lag', async () => {
    the.daemon.clusterStatus = { ...PAIRED, groups: REPLICATED };
    await page.getByRole('button', { name: 'alone', exact: true }).waitFor();
    expect(await page.locator('.legs .good').allTextContents()).toEqual([
      'legs of data: n1 current (primary), n2 current (standby); lag under 16 MiB; over net-a',
    ]);
    expect(await page.locator('.legs .warn').allTextContents()).toEqual([
      'legs of data: n1 current (primary), n2 incomplete; copying to n2: 42 %, 3 min 10 s left; over net-a',
      'legs of data: n1 current (primary), n2 stale; no copy, because n2 is dead',
    ]);
    for (const [name, width] of Object.entries(WIDTHS)) {
      expect(await misfitsOf(page, width)).toEqual([]);
      await picture(page, `replicated-${name}`);
    }
    expect(await violationsOf(page)).toEqual([]);
  });

  test('offers no order without a majority, and explains that', async () => {
    the.daemon.clusterStatus = { ...INQUORATE, volumes: [SHARED] };
    await page.getByRole('button', { name: 'Why NO_QUORUM' }).click();
    await page.getByRole('dialog', { name: 'Why NO_QUORUM' }).getByText('What to do').waitFor();
    await page.keyboard.press('Escape');
    const name = /^(Move|Standby|Online|Start|Stop|Restart|Edit|Delete) /;
    expect(await page.getByRole('button', { name, disabled: false }).count()).toBe(0);
  });

  test('shows a volume and its expelled member, but only to a user who may see it', async () => {
    the.daemon.clusterStatus = { ...BAD_DAY, volumes: [SHARED] };
    await page.getByRole('button', { name: 'shared', exact: true }).click();
    expect(await page.locator('[data-line=shared] td').allTextContents()).toEqual([
      'unmounted',
      'mounted',
      'expelled',
    ]);
    expect(await misfitsOf(page, WIDTHS.phone)).toEqual([]);
    await page.locator('#volumes').getByRole('button', { name: 'Why shared' }).click();
    await page.getByText('It joins again when its kernel has unmounted.').waitFor();
    await page.keyboard.press('Escape');
    the.grant({ look: ['ledger'] });
    await page.locator('[data-line=shared]').waitFor({ state: 'detached' });
  });

  test('fits a phone with seven nodes and the longest names, and offers a reader no orders', async () => {
    const more = [4, 5, 6, 7].map((at) => ({
      ...dead,
      node: `${at}`.padStart(64, 'n'),
      refused: 'WRONG_CLUSTER',
    }));
    const groups = INQUORATE.groups.flatMap((group) => [
      group,
      { ...group, group: 'g'.repeat(64) },
    ]);
    the.grant({ look: ['*'] });
    the.daemon.clusterStatus = { ...INQUORATE, groups, members: [...INQUORATE.members, ...more] };
    await page.locator('#verdict.bad', { hasText: 'cannot reach a majority' }).waitFor();
    await page.locator('#verdict.bad #way-out').waitFor();
    await page
      .getByRole('button', { name: /^(Move|Standby|Stop|Restart|Edit|Delete|Output) / })
      .first()
      .waitFor({ state: 'detached' });
    expect(await page.locator('#nodes').textContent()).toContain('refused: WRONG_CLUSTER');
    expect(await misfitsOf(page, WIDTHS.phone)).toEqual([]);
  });

  test('the browser objects only to the issuer of the certificate, which an operator can accept', async () => {
    await expect((await browser.newPage()).goto(the.origin)).rejects.toThrow(
      'ERR_CERT_AUTHORITY_INVALID',
    );
  });

  test('control: a button outside the screen and a broken date are found', async () => {
    const other = await browser.newPage();
    await other.setContent(
      '<button style="margin-left:500px">far</button><p style="width:9px"><time>Dec 1</time>',
    );
    expect(await misfitsOf(other, WIDTHS.phone)).toEqual(['far', 'Dec 1']);
  });
});
