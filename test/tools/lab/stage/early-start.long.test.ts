/** The real databases start during the short wait, while the old owner still answers on their address. */
import { beforeAll, expect, it } from 'vitest';
import { MARIADB, POSTGRESQL, REDIS } from '../../sandbox/needs.ts';
import { DAEMON_PATTERN } from '../daemon-command.ts';
import { floatingAddress } from '../lab-config.ts';
import { SOON } from './runbook.ts';
import { Stage } from './stage.ts';

const PORTS = { postgresql: 5432, mariadb: 3306, redis: 6379 };
/** The wait lasts as long as the old owner answers, so a long lease leaves time to look. */
const TIMEOUTS = { detectionMs: 1_000, leaseMs: 30_000 };
const NONLOCAL_BIND = 'cat /proc/sys/net/ipv4/ip_nonlocal_bind';

let stage: Stage;

beforeAll(async () => {
  const needs = { ...POSTGRESQL, ...MARIADB, ...REDIS };
  stage = await Stage.open({ luns: 3, needs, timeouts: TIMEOUTS });
  return () => stage.close();
});

it('they listen on the next owner, which gets the addresses only when the old one is silent', async () => {
  const databases = Object.entries(PORTS).map(([type, port], lun) => {
    return { type, lun, address: floatingAddress(lun), port };
  });
  const groups = databases.map(({ type, lun }) => stage.serviceGroup(type, lun, { type }));
  await stage.apply(await Promise.all(groups));
  for (const { type } of databases) await stage.served(type, 1);
  await stage.daemons.whole();

  await stage.ok(1, `kill -STOP $(pgrep -of '${DAEMON_PATTERN}')`);
  await stage.lab.cut({ guest: 1, network: 1 }, { guest: 1, network: 2 });
  const listeners = () => stage.ok(2, 'ss -Hltnp');
  const listenerOf = async (place: string) =>
    (await listeners())
      .split('\n')
      .find((line) => line.includes(place))
      ?.match(/pid=\d+/)?.[0];
  const early = new Map<string, string | undefined>();
  for (const { address, port } of databases) {
    await expect.poll(listeners, SOON).toContain(`${address}:${port}`);
    early.set(`${address}:${port}`, await listenerOf(`${address}:${port}`));
    expect(await stage.ok(2, 'ip address')).not.toContain(address);
    expect(await stage.ok(1, 'ip address')).toContain(address);
    expect(await stage.ok(2, `ip route get ${address}`)).not.toContain('local');
  }
  expect(await stage.ok(2, NONLOCAL_BIND)).toBe('2');
  await expect.poll(() => stage.ok(2, 'holdfast why postgresql'), SOON).toMatch(/waited .* lease/);

  await stage.lab.guest(1).powerOff();
  for (const { type, address, port } of databases) {
    await stage.served(type, 2);
    await stage.client(`bash -c '</dev/tcp/${address}/${port}'`);
  }
  for (const [place, pid] of early) expect(await listenerOf(place)).toBe(pid);
  expect(await stage.ok(2, NONLOCAL_BIND)).toBe('0');
});
