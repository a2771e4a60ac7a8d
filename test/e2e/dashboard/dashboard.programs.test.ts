/**
 * The dashboard in a real browser on a running cluster: what it shows, what it does when the owner's
 * power is cut, what a keyboard can do, and what axe says. One scenario; each chapter leaves a whole
 * cluster to the next.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { GROUP, NODES } from '../../../src/demo/cluster/embedded-config.ts';
import { PATIENCE_MS } from '../../../src/demo/cluster/local-cluster.ts';
import { ask } from '../../operator/server/unix-client.ts';
import { type EmbeddedCluster, HOLDFAST } from '../../tools/demo/embedded-cluster.ts';
import { freeEndpoints } from '../../tools/demo/loopback.ts';
import { calmOf } from '../support/calm.ts';
import { endOf, LIMIT_MS, workspace } from '../support/workspace.ts';
import { launch, misfitsOf, picture, signIn, violationsOf, WIDTHS } from './browser.ts';

vi.setConfig({ testTimeout: LIMIT_MS, hookTimeout: LIMIT_MS });

type Written = { readonly revision: string; readonly priority?: number };

const REASON = 'the fan of node1 is loud <b>&';

describe('the dashboard', () => {
  let cluster: EmbeddedCluster;
  let browser: Browser;
  let page: Page;
  let link = '';
  let seenBy = '';
  let served: ChildProcess;
  const requests: string[] = [];
  const complaints: string[] = [];

  beforeAll(async () => {
    cluster = await workspace();
    await cluster.start();
    const { owner } = await calmOf(cluster);
    seenBy = NODES.find((node) => node !== owner) ?? '';
    const argv = [HOLDFAST, '--socket', cluster.config.socketOf(seenBy), 'dashboard', '--json'];
    served = spawn(process.execPath, argv, {
      stdio: ['ignore', 'pipe', 'inherit'],
      env: cluster.environment,
    });
    link = await firstLine(served);
    browser = await launch();
    page = await browser.newPage({ viewport: { width: 1100, height: 740 } });
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('request', (request) => requests.push(request.url()));
    page.on('pageerror', (error) => complaints.push(String(error)));
    page.on('console', (message) => {
      if (message.type() === 'error') complaints.push(message.text());
    });
    await page.goto(link);
    await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  });

  afterAll(async () => {
    await browser?.close();
    served?.kill('SIGKILL');
    await cluster?.down();
  });

  const text = async (selector: string): Promise<string> =>
    (await page.locator(selector).textContent()) ?? '';

  /** The page must live on when the owner dies; on a busy machine the group may have come here. */
  async function ownedElsewhere(): ReturnType<typeof calmOf> {
    const now = await calmOf(cluster);
    if (now.owner !== seenBy) return now;
    const path = `/v1/groups/${GROUP}/move`;
    await ask(cluster.config.socketOf(seenBy), 'POST', path, { body: '{}' });
    await cluster.served({ not: seenBy, after: now.epoch });
    return await calmOf(cluster);
  }

  const toggleGroup = () => page.getByRole('button', { name: GROUP, exact: true }).click();

  test('shows who is there, over which interconnects, how far away, and who serves', async () => {
    expect(page.url()).not.toContain('token');
    await page.getByText('There are no alerts.').waitFor();
    expect(await text('#nodes')).toContain('leader');
    for (const node of NODES) await page.locator(`th[data-node=${node}]`).waitFor();
    await page
      .locator('[data-line=lan-b]')
      .getByText(/^\d+\.\d ms$/)
      .first()
      .waitFor();
    await toggleGroup();
    expect(await page.locator('.resources .mark').allTextContents()).toEqual(
      Array(3).fill('started'),
    );
    expect(await text('.inside .history')).toContain('served by');
    await page.locator('.chart .bar').first().waitFor();
    for (const width of Object.values(WIDTHS)) expect(await misfitsOf(page, width)).toEqual([]);
  });

  test('says why a group is where it is', async () => {
    const { owner } = await calmOf(cluster);
    await page
      .locator('#groups')
      .getByRole('button', { name: `Why ${GROUP}` })
      .click();
    await page.getByRole('dialog', { name: `Why ${GROUP}` }).waitFor();
    expect(await text('#dialog-body')).toContain(`${GROUP} is served by ${owner}`);
    for (const width of Object.values(WIDTHS)) expect(await misfitsOf(page, width)).toEqual([]);
    await page.keyboard.press('Escape');
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
  });

  test.each(['light', 'dark'] as const)('has nothing that axe objects to, %s', async (theme) => {
    await page.getByLabel('Colours').selectOption(theme);
    await page.getByText('Whole history').click();
    expect(await violationsOf(page)).toEqual([]);
    await page.getByRole('button', { name: `Move ${GROUP}` }).click();
    await page.getByRole('dialog').waitFor();
    expect(await violationsOf(page)).toEqual([]);
    await page.keyboard.press('Escape');
    await page.getByText('Whole history').click();
  });

  test('control: axe finds a button without a name and words without contrast', async () => {
    const other = await browser.newPage();
    await other.setContent(
      '<html lang="en"><title>t</title><main><h1>h</h1><button></button>' +
        '<p style="color:#bbb;background:#fff">pale</p></main>',
    );
    const found = (await violationsOf(other)).map(({ id }) => id);
    expect(found).toEqual(expect.arrayContaining(['button-name', 'color-contrast']));
    await other.close();
  });

  test('shows a failover as it happens, and its chart', async () => {
    const { owner, epoch } = await ownedElsewhere();
    cluster.powerOff(owner);
    await page.locator(`th[data-node=${owner}]`).getByText('dead').waitFor();
    const next = await cluster.served({ not: owner, after: epoch });
    await page.locator('.line', { hasText: `served by ${next.node}` }).waitFor();
    await page.locator('#last', { hasText: `failover from ${owner} to ${next.node}` }).waitFor();
    expect(await text('#dangers')).toContain(`${owner} is dead`);
    expect(await text('[data-choice=chart] option:checked')).toContain(
      `failover from ${owner} to ${next.node}`,
    );
    await page.locator('.chart th', { hasText: /^server serve$/ }).waitFor();
    await page.locator('.inside li', { hasText: 'failover' }).first().waitFor();
    await page.getByRole('heading', { name: `Needs attention: ${owner}` }).waitFor();
    await page.locator('.line', { hasText: /since \w+ +\d+ \d\d:/ }).waitFor();
    await page.locator('[data-action=move]:not([aria-disabled])').waitFor();
    expect(await page.locator('.chart tr:not(:has(.bar, .on-node))').count()).toBe(0);
    await picture(page, 'after');
    await page.getByLabel('Colours').selectOption('light');
    await toggleGroup();
    await page.getByText('Whole history').click();
    cluster.startDaemon(owner);
    await cluster.rejoined(owner);
  });

  test('moves a group by keyboard alone, after a confirmation, and keeps the reason', async () => {
    const { owner, epoch } = await calmOf(cluster);
    const button = page.getByRole('button', { name: `Move ${GROUP}`, disabled: false });
    await button.focus();
    await page.keyboard.press('Enter');
    const dialog = page.getByRole('dialog', { name: `Move ${GROUP}` });
    await dialog.waitFor();
    expect(await page.locator(':focus').textContent()).toBe('Cancel');
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'hidden' });
    expect((await cluster.served()).epoch).toBe(epoch);

    await button.focus();
    await page.keyboard.press('Enter');
    await dialog.waitFor();
    await page.keyboard.press('Shift+Tab');
    await page.keyboard.type(REASON);
    await page.keyboard.press('Tab');
    await page.keyboard.press('Tab');
    expect(await page.locator(':focus').textContent()).toBe('Move it');
    await page.keyboard.press('Enter');
    await dialog.waitFor({ state: 'hidden' });
    const next = await cluster.served({ not: owner, after: epoch });
    await page
      .locator('#history li', { hasText: `because ${REASON}` })
      .first()
      .waitFor();
    expect(await text('#history')).toMatch(
      /was told to hand it over.* \(by .* \(uid \d+\), because/,
    );
    await page.getByText(`served by ${next.node}`).first().waitFor();
  });

  test('on the network, an account signs in, edits a group under its name, and signs out', async () => {
    const { path, socketOf, dataOf } = cluster.config;
    const place = ['--config', path, '--node', seenBy, '--data-directory', dataOf(seenBy)];
    const argv = (...args: string[]) => [HOLDFAST, 'dashboard', ...args, ...place];
    const output = execFileSync(
      process.execPath,
      argv('account', 'ada', '--define', GROUP),
    ).toString();
    expect(output).toContain('as root on every node');
    const file = join(dirname(path), 'dashboard.yaml');
    const [address = ''] = freeEndpoints(1);
    writeFileSync(file, readFileSync(file, 'utf8').replace('0.0.0.0:7443', address));
    const service = spawn(process.execPath, argv('serve', '--json'), {
      env: { ...process.env, HOLDFAST_SOCKET: socketOf(seenBy) },
    });
    onTestFinished(() => void service.kill('SIGKILL'));
    const remote = await browser.newPage({ ignoreHTTPSErrors: true });
    const press = (name: string) => remote.getByRole('button', { name, exact: true }).click();
    const response = await remote.goto(await firstLine(service));
    expect(await response?.securityDetails()).toMatchObject({
      subjectName: seenBy,
      protocol: 'TLS 1.3',
    });
    await signIn(remote, 'ada', 'wrong');
    await remote.getByText('SIGN_IN_REFUSED').waitFor();
    expect(await violationsOf(remote)).toEqual([]);
    await signIn(remote, 'ada', /^password.*: (.*)$/m.exec(output)?.[1] ?? '');
    await press(GROUP);
    await press(`Output ${GROUP}`);
    await remote.getByRole('dialog', { name: `Output of ${GROUP}` }).waitFor();
    await press('Close');
    await press(`Edit ${GROUP}`);
    const area = remote.getByLabel('Definition');
    const before = await area.inputValue();
    await area.fill(before.replace('preferred', 'prefered'));
    await press('Show changes');
    await remote.locator('#dialog-error', { hasText: /line \d+: .*prefered/ }).waitFor();
    await area.fill(before.replace(/(preferred:\s+- )node1/, '$1node2'));
    await press('Show changes');
    await remote.locator('dialog pre', { hasText: /node1.*node2/ }).waitFor();
    await press('Apply');
    await remote.locator('.inside li', { hasText: 'by ada@dashboard' }).first().waitFor();
    await press('Sign out');
    await remote.getByLabel('Password').waitFor();
    expect(await remote.content()).not.toContain(GROUP);
    await remote.close();
  });

  test.each([
    ['its revision', (text: string) => text],
    ['no revision', (text: string) => text.replace(/ *revision: .*\n/, '')],
  ])('refuses a text with %s after an edit since the preview, and keeps it', async (_, edited) => {
    const socket = cluster.config.socketOf(seenBy);
    const post = (path: string, body: object) =>
      ask(socket, 'POST', path, { body: JSON.stringify(body) });
    const read = async () =>
      ((await post('/v1/show', { name: GROUP })).json['data'] as { groups: Written[] }).groups[0];
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const before = await read();
    const [theirs, ours] = [1, 2].map((step) => (before?.priority ?? 0) + step);
    const edit = page.getByRole('button', { name: `Edit ${GROUP}`, exact: true });
    if (!(await edit.isVisible())) await press(GROUP);
    const area = page.getByLabel('Definition');
    // The dashboard shares each answer for a moment.
    await vi.waitFor(async () => {
      await page.keyboard.press('Escape');
      await edit.click();
      expect(await area.inputValue()).toContain(`revision: ${before?.revision}`);
    }, PATIENCE_MS);
    const typed = edited(await area.inputValue())
      .replace(/ *priority: .*\n/, '')
      .replace('    resources:', `    priority: ${ours} # mine\n    resources:`);
    await area.fill(typed);
    await press('Show changes');
    await page.locator('dialog pre', { hasText: `→ ${ours}` }).waitFor();
    expect((await post('/v1/apply', { groups: [{ ...before, priority: theirs }] })).status).toBe(
      200,
    );
    await press('Apply');
    const error = page.locator('#dialog-error', { hasText: 'REVISION_MISMATCH' });
    expect(await error.textContent()).toMatch(
      new RegExp(`you read it:\\s+priority: . → ${theirs}`),
    );
    await picture(page, 'stale-edit');
    expect(await area.inputValue()).toBe(typed);
    const after = await read();
    expect(after?.priority).toBe(theirs);
    // The browser reports the status of the refusal.
    expect(complaints.splice(0)).toEqual([expect.stringContaining('409')]);
    await area.fill(typed.replace(/revision: .*/, `revision: ${after?.revision}`));
    await press('Show changes');
    await page.locator('dialog pre', { hasText: `priority: ${theirs} → ${ours}` }).waitFor();
    await press('Apply');
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
    expect((await read())?.priority).toBe(ours);
  });

  test('loads nothing from elsewhere, and the browser has nothing to complain about', () => {
    const origin = new URL(link).origin;
    expect(requests.length).toBeGreaterThan(10);
    expect(requests.filter((url) => !url.startsWith(origin))).toEqual([]);
    expect(complaints).toEqual([]);
  });

  test('keeps the last state when the daemon is gone, and comes back with it', async () => {
    cluster.powerOff(seenBy);
    await page.locator('#verdict', { hasText: 'DAEMON_UNREACHABLE' }).waitFor();
    await page.getByRole('heading', { name: `${seenBy} does not answer` }).waitFor();
    expect(await page.locator('.outdated #groups').isVisible()).toBe(true);
    expect(
      await page.locator('#cluster').getByRole('button', { disabled: false }).allTextContents(),
    ).toEqual([GROUP]);
    cluster.startDaemon(seenBy);
    await cluster.rejoined(seenBy);
    await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  });

  test('restarts a resource, and restarts, stops, starts and deletes a group', async () => {
    const press = (name: string) => page.getByRole('button', { name, exact: true }).click();
    const order = async (verb: string) => {
      await press(`${verb} ${GROUP}`);
      await press(`${verb} it`);
    };
    const { epoch } = await calmOf(cluster);
    if ((await page.locator('.inside').count()) === 0) await toggleGroup();
    await press(`Reload or restart a resource… ${GROUP}`);
    await page.getByRole('combobox', { name: 'Resource' }).selectOption('server');
    await page.getByRole('combobox', { name: 'Action' }).selectOption('restart');
    await press('Do it');
    await page.locator('.inside li', { hasText: 'was asked for a restart of server' }).waitFor();
    expect((await calmOf(cluster)).epoch).toBe(epoch);

    await order('Restart');
    const restarted = await cluster.served({ after: epoch });
    await order('Stop');
    await page.locator('.group .line', { hasText: /not served.*stopped/ }).waitFor();
    await order('Start');
    await cluster.served({ after: restarted.epoch });
    await order('Delete');
    await page.getByText('No groups.').first().waitFor();
  });

  test('ends when it is interrupted', async () => {
    served.kill('SIGINT');
    expect(await endOf(served)).toBe(0);
  });
});

async function firstLine(child: ChildProcess): Promise<string> {
  const { stdout } = child;
  if (stdout === null) throw new Error('the dashboard has no output');
  const line = await new Promise<string>((resolve, reject) => {
    createInterface({ input: stdout }).once('line', resolve);
    child.once('exit', (code) => reject(new Error(`the dashboard ended with ${code}`)));
  });
  return (JSON.parse(line) as { readonly link: string }).link;
}
