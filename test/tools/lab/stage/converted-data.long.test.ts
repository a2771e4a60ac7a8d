/**
 * An edit upgrades a program that converts its data at the start, and then the edit fails or its owner dies.
 * Like Redis, an older version finds nothing in converted data, and serves an empty store.
 * Each test continues the one before it.
 */
import { beforeAll, expect, test, vi } from 'vitest';
import { CURL } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage } from './stage.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const POLLING = { timeout: 60_000, interval: 100 };
/** Version N keeps its orders in the file `N`, and takes over the file of any lower version. */
const STORE = `const fs = require('fs'), [version, flag] = process.argv.slice(1);
process.chdir('/srv/shop');
for (const file of fs.readdirSync('.')) if (Number(file) < version) fs.renameSync(file, version);
fs.appendFileSync(version, '', { flush: true });
if (flag) { console.log('unknown option ' + flag); process.exit(2); }
require('http').createServer(({ url }, answer) => {
  if (url !== '/') fs.appendFileSync(version, url, { flush: true });
  answer.end('version ' + version + ': ' + fs.readFileSync(version));
}).listen(7000);`;
const EXPORTER = { name: 'exporter', type: 'application', command: ['sleep', '--lisen=9121'] };

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ needs: CURL, timeouts: { detectionMs: 1_000, leaseMs: 6_000 } });
  return () => stage.close();
});

const ask = (path = '/') => stage.client(`curl -sm 2 ${floatingAddress(0)}:7000${path} || true`);

async function apply(argv: readonly string[], more: readonly object[] = [], flags = '') {
  const resources = [
    await stage.disk(0),
    { type: 'filesystem', directory: '/srv/shop' },
    { type: 'floating-ip', address: `${floatingAddress(0)}/24` },
    {
      name: 'store',
      type: 'application',
      command: [process.execPath, '-e', STORE, ...argv],
      readiness: { tcp: '127.0.0.1:7000' },
    },
    ...more,
  ];
  const shop = { name: 'shop', preferred: ['node1', 'node2'], resources };
  return await stage.apply([shop], `--yes ${flags}`, 3);
}

test('a mistaken addition is rolled back, and the upgrade beside it stays', async () => {
  expect(await apply(['1'])).toMatchObject({ status: 0 });
  expect(await ask('/order-42')).toBe('version 1: /order-42');
  const { status, output } = await apply(['2'], [EXPORTER]);
  expect(output).toMatch(
    /exporter: .*rolled back, except for the new program of store\n.*is served/s,
  );
  expect([status, await ask()]).toEqual([1, 'version 2: /order-42']);
});

test('a new program that fails after its conversion waits for the operator', async () => {
  const { status, output } = await apply(['3', 'typo']);
  expect(output).toMatch(/unknown option typo.*not rolled back.*apply --rollback shop/s);
  expect([status, await ask()]).toEqual([1, '']);
  expect(await stage.ok(3, 'holdfast why shop')).toContain('EDIT_FAILED');
  expect(await apply(['3'])).toMatchObject({ status: 0 });
  expect(await ask()).toBe('version 3: /order-42');
});

test('after a power loss right behind an upgrade, the next owner starts the new program', async () => {
  await apply(['4'], [], '--no-wait');
  await expect.poll(() => ask(), POLLING).toBe('version 4: /order-42');
  await stage.lab.guest(1).powerOff();
  await stage.served('shop', 2);
  expect(await ask()).toBe('version 4: /order-42');
});
