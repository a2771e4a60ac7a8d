/** `firewall-runner.ts` compares the same reading with a real kernel. */
import { expect, it } from 'vitest';
import { FirewallRules } from '../../../src/linux/network/firewall-rules.ts';

const is = (left: object, right: unknown) => ({ match: { op: '==', left, right } });
const on = (device: string) => is({ meta: { key: 'iifname' } }, device);
const port = (number: number) => is({ payload: { protocol: 'tcp', field: 'dport' } }, number);
const FROM_OFFICE = is({ payload: { protocol: 'ip', field: 'saddr' } }, '198.51.100.7');
const ACCEPT = { accept: null };

function obstacleIn(rules: readonly (readonly object[])[], wanted: number | null = 80, table = {}) {
  const place = { family: 'inet', table: 'site' };
  const firewall = new FirewallRules([
    { table: { family: 'inet', name: 'site', ...table } },
    { chain: { ...place, name: 'input', hook: 'input', policy: 'drop' } },
    ...rules.map((expr, handle) => ({ rule: { ...place, chain: 'input', handle, expr } })),
  ]);
  return firewall.obstacle({ address: '192.0.2.10', port: wanted, device: 'hf01' }, 'eth0')?.kind;
}

it('a rule for the parent does not hold for the virtual MAC', () => {
  expect(obstacleIn([[on('eth0'), port(80), ACCEPT]])).toBe('only-parent');
  expect(
    obstacleIn([
      [on('eth0'), port(80), ACCEPT],
      [FROM_OFFICE, ACCEPT],
    ]),
  ).toBe('only-parent');
  expect(
    obstacleIn([
      [on('eth0'), port(80), ACCEPT],
      [on('hf*'), ACCEPT],
    ]),
  ).toBeUndefined();
});

it('a port is closed only if no client can pass', () => {
  expect(obstacleIn([[port(22), ACCEPT]])).toBe('closed');
  expect(obstacleIn([[FROM_OFFICE, port(80), ACCEPT]])).toBeUndefined();
});

it('without a known port, any rule for the virtual MAC is enough', () => {
  const parents = [on('eth0'), port(22), ACCEPT];
  expect(obstacleIn([parents], null)).toBe('only-parent');
  expect(obstacleIn([parents, [on('hf01'), port(80), ACCEPT]], null)).toBeUndefined();
});

it('a redirected packet and a dormant table are no obstacle', () => {
  expect(obstacleIn([[port(80), { redirect: { port: 8080 } }]])).toBeUndefined();
  expect(obstacleIn([], 80, { flags: 'dormant' })).toBeUndefined();
});
