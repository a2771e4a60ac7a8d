/** What a dashboard costs while it is open in Chromium and nothing changes. A relay counts the bytes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { assertDefined } from '../../src/lib/assert.ts';
import { launch } from '../../test/e2e/dashboard/browser.ts';
import { cpuMsOf } from './requests.ts';

export type DashboardCost = {
  readonly firstLoadBytes: number;
  readonly bytesPerSecond: number;
  /** Of a CPU. */
  readonly pagePercent: number;
  readonly serverPercent: number;
  /** With its idle work. */
  readonly daemonPercent: number;
};

type Options = { readonly program: string; readonly daemon: number; readonly seconds: number };

/** The page has loaded all that it shows by then. */
const LOADED_AFTER_MS = 2_000;

export async function dashboardCost({ program, daemon, seconds }: Options): Promise<DashboardCost> {
  await using browser = await launch();
  using server = spawn(process.execPath, [program, 'dashboard', '--json'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const [line] = await once(createInterface(server.stdout), 'line');
  const link = new URL(JSON.parse(line).link);
  const relay = await countingRelay(Number(link.port));
  link.port = String(relay.port);

  const page = await browser.newPage();
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('Performance.enable', { timeDomain: 'threadTicks' });
  const sample = async () => {
    const { metrics } = await devTools.send('Performance.getMetrics');
    const tasks = metrics.find(({ name }) => name === 'TaskDuration');
    return {
      atMs: performance.now(),
      bytes: relay.bytes(),
      pageMs: assertDefined(tasks, "the page's CPU time").value * 1_000,
      serverMs: cpuMsOf(assertDefined(server.pid, "the dashboard's pid")),
      daemonMs: cpuMsOf(daemon),
    };
  };
  await page.goto(link.href);
  await page.locator('#groups button').first().waitFor();
  const firstLoadBytes = relay.bytes();
  await pause(LOADED_AFTER_MS);
  const before = await sample();
  await pause(seconds * 1_000);
  const after = await sample();
  if (await page.locator('#cluster.outdated').count()) throw new Error('the page gets no answers');
  const perMs = (key: keyof typeof after): number =>
    (after[key] - before[key]) / (after.atMs - before.atMs);
  return {
    firstLoadBytes,
    bytesPerSecond: perMs('bytes') * 1_000,
    pagePercent: perMs('pageMs') * 100,
    serverPercent: perMs('serverMs') * 100,
    daemonPercent: perMs('daemonMs') * 100,
  };
}

/** Counts what the server sends. It does not keep the process alive. */
async function countingRelay(port: number) {
  let bytes = 0;
  const relay = createServer((browser) => {
    const server = connect(port, '127.0.0.1').on('data', (chunk) => {
      bytes += chunk.length;
    });
    // Either side may close at any time.
    pipeline(browser, server, browser, () => {});
  });
  await once(relay.listen(0, '127.0.0.1').unref(), 'listening');
  return { port: (relay.address() as AddressInfo).port, bytes: () => bytes };
}
