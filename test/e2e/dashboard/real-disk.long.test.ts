/**
 * A team's dashboards on the nodes of the native laboratory. The browser and a writing client are on the public
 * network.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { Load } from '../../../src/demo/ledger/load.ts';
import { PASSWORD } from '../../dashboard/a-dashboard.ts';
import { guestAddress, PUBLIC } from '../../tools/lab/kernel/network.ts';
import {
  FLOATING_IP,
  GROUP,
  installLedger,
  LEDGER_PORT,
  ledgerGroup,
} from '../../tools/lab/lab-config.ts';
import { Stage, type WrittenGroup } from '../../tools/lab/stage/stage.ts';
import { BROWSER } from '../../tools/sandbox/needs.ts';
import { LIMIT_MS } from '../support/workspace.ts';
import { CHROMIUM, launch, picture, signIn } from './browser.ts';

vi.setConfig({ testTimeout: 2 * LIMIT_MS, hookTimeout: 2 * LIMIT_MS });

/** The client waits 100 ms for a connection and pauses for 20 ms, so it may find the new owner this late. */
const POLLING_MS = 120;

let stage: Stage;
let browser: Browser;

beforeAll(async () => {
  stage = await Stage.open({ needs: BROWSER, prepare: installLedger });
  const { lab } = stage;
  await stage.apply([ledgerGroup({ disk: await lab.diskParameters(0) }) as WrittenGroup]);
  for (const { id } of lab.nodes) {
    const password = `printf %s '${PASSWORD}'`;
    await stage.ok(id, `${password} | holdfast dashboard account ada --look '*' --password-stdin`);
    await stage.ok(id, 'holdfast dashboard serve > /lab/dashboard.log 2>&1 &');
    await stage.ok(id, 'until grep -q address: /lab/dashboard.log; do sleep 0.1; done');
  }
  const names = lab.nodes.map(({ id }) => `MAP node${id} ${guestAddress(id, PUBLIC)}`).join(',');
  const script = join(lab.directory, 'chromium');
  const command = `ip netns exec ${lab.namespace} ${CHROMIUM} --no-proxy-server --host-resolver-rules='${names}'`;
  writeFileSync(script, `#!/bin/sh\nexec ${command} "$@"\n`, { mode: 0o755 });
  browser = await launch(script);
});

afterAll(async () => {
  await browser?.close();
  await stage?.close();
});

test("serves a group with a real disk and address, and follows the link to another node's dashboard", async () => {
  await stage.served(GROUP, 1);
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(LIMIT_MS);
  await page.goto('https://node1:7443/');
  await signIn(page, 'ada', PASSWORD);
  await page.getByRole('heading', { name: 'Everything is served' }).waitFor();
  expect(await page.locator('.group .place').textContent()).toBe(FLOATING_IP);
  const disk = page.locator(`[data-line=${GROUP}] td`);
  expect(await disk.allTextContents()).toEqual(['holds it', 'ready', 'ready']);
  await picture(page, 'real-disk-healthy');
  const load = new Load((argv) => stage.lab.client.spawn(argv), `${FLOATING_IP}:${LEDGER_PORT}`, [
    '--clients',
    '1',
  ]);
  await load.waitForAcknowledged(100, LIMIT_MS);

  await stage.lab.guest(1).powerOff();
  await page.getByRole('heading', { name: 'node1 does not answer' }).waitFor();
  await page.getByRole('link', { name: 'node3' }).click();
  await page.waitForURL('https://node3:7443/');
  await signIn(page, 'ada', PASSWORD);
  const { owner } = await stage.served(GROUP);
  await page.locator('.group .line', { hasText: `served by ${owner}` }).waitFor();
  await page.locator('#last', { hasText: `failover from node1 to ${owner}` }).waitFor();
  expect(await page.locator('#dangers').textContent()).toContain('node1 is dead');
  expect(await disk.nth(Number(owner?.at(-1)) - 1).textContent()).toBe('holds it');
  await page.getByRole('button', { name: GROUP, exact: true }).click();
  for (const resource of ['lun', 'data', 'address', 'server'])
    await page
      .locator('.chart th', { hasText: new RegExp(`^${resource} `) })
      .first()
      .waitFor();
  await picture(page, 'real-disk-failed-over');

  await load.waitForAcknowledged(100, LIMIT_MS);
  const { outages } = await load.stop();
  const felt = outages.find(({ before, after }) => before !== after);
  const note = await page.locator('.outages .bad', { hasText: 'failover' }).textContent();
  const [, count, unit] = /([\d.]+) (ms|s)$/.exec(note ?? '') ?? [];
  // The page rounds seconds to one decimal place.
  const shownMs = unit === 's' ? 1_000 * Number(count) + 50 : Number(count);
  expect(shownMs).toBeGreaterThanOrEqual((felt?.durationMs ?? Infinity) - POLLING_MS);
  expect(await load.verify()).toMatchObject({ ok: true, lost: 0 });
});
