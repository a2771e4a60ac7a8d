/** Settings of Redis that are harmless on a lone server, and that would lose or leak its keys in a cluster. */
import { beforeAll, expect, test, vi } from 'vitest';
import { REDIS } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { SOON } from './runbook.ts';
import { Stage } from './stage.ts';

vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });

const OPEN = "printf 'bind 127.0.0.1\\nprotected-mode no\\n'";
const SETTINGS = '/srv/db/data/redis.conf';

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({
    needs: REDIS,
    release: 'previous',
    // A busy test machine must not cause a failover.
    timeouts: { detectionMs: 2_000, leaseMs: 6_000 },
  });
  return () => stage.close();
});

const stranger = (command: string) =>
  stage.client(`redis-cli -h ${floatingAddress(0)} ${command} 2>&1 || true`);
const check = async (id: number) => (await stage.run(id, 'holdfast status --check')).output;
const expectCritical = (id: number, code: string) =>
  expect.poll(() => check(id), SOON).toMatch(new RegExp(`^HOLDFAST CRITICAL.*${code}`));

test('a Redis that the previous release has opened keeps serving, with a critical alert', async () => {
  await stage.apply([await stage.serviceGroup('db', 0, { type: 'redis' })]);
  await stage.served('db', 1);
  await stage.ok(1, `${OPEN} > ${SETTINGS}; holdfast restart db redis`);
  expect(await stranger('incr orders')).toBe('1');
  for (const id of [2, 3, 1]) await stage.restartDaemon(id);
  await expectCritical(3, 'SERVICE_WITHOUT_LOGIN');
  await stage.ok(3, 'holdfast move db node2');
  await stage.served('db', 2);
  expect(await stranger('incr orders')).toBe('2');
  await expectCritical(3, 'SERVICE_WITHOUT_LOGIN');
});

test('its own "bind" ends that alert', async () => {
  await stage.ok(2, `echo bind ${floatingAddress(0)} >> ${SETTINGS}`);
  await expect.poll(() => check(3), SOON).not.toContain('SERVICE_WITHOUT_LOGIN');
});

test('with "preload-file", no planned step stops it, and no node starts it after a power loss', async () => {
  await stage.ok(2, `echo preload-file rdb:/srv/db/backup.rdb >> ${SETTINGS}; sync ${SETTINGS}`);
  for (const command of ['restart db redis', 'move db node3', 'standby node2'])
    expect((await stage.run(3, `holdfast ${command}`)).output).toContain('RESTART_UNSAFE');
  await expectCritical(3, 'SERVICE_REPLACES_DATA');
  expect(await stranger('incr orders')).toBe('3');
  await stage.lab.guest(2).powerOff();
  await stage.waitForGroup('db', 'is refused on every node', ({ why }) => why.includes('GIVEN_UP'));
  expect((await stage.run(3, 'holdfast why db')).output).toContain('preload-file');
});

test('without that line, it has all its writes', async () => {
  await stage.ok(3, 'holdfast maintenance --group db --up-to filesystem');
  const { owner } = await stage.waitForGroup('db', 'is mounted', ({ upTo }) => !!upTo?.isUp);
  await stage.ok(Number(owner?.at(-1)), `sed -i /^preload/d ${SETTINGS}; holdfast start db`);
  await stage.served('db');
  expect(await stranger('get orders')).toBe('3');
});
