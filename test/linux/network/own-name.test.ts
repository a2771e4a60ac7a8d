import { expect, it } from 'vitest';
import { refuseLoopbackNames } from '../../../src/linux/network/own-name.ts';

const HOSTS: Readonly<Record<string, string>> = {
  debian: '127.0.1.1',
  fedora: '::1',
  localhost: '127.0.0.1',
  good: '192.0.2.1',
  '192.0.2.2': '192.0.2.2',
  '127.0.0.2': '127.0.0.2',
};

const check = (own: string, peers: readonly string[]) =>
  refuseLoopbackNames(
    { lan: `${own}:7400` },
    peers.map((host) => ({ addresses: { lan: `${host}:7400` } })),
    async (host) => HOSTS[host] ?? null,
  );

it.each([
  ['debian', ['192.0.2.2']],
  ['fedora', ['good']],
  ['localhost', ['127.0.0.2', 'unknown']],
  ['debian', []],
])('refuses %s with the peers %j', async (own, peers) => {
  const context = { interconnect: 'lan', detail: `${own} is ${HOSTS[own]} on this machine` };
  await expect(check(own, peers)).rejects.toMatchObject({ code: 'NAME_IS_LOOPBACK', context });
});

it.each([
  ['good', ['192.0.2.2']],
  ['unknown', ['192.0.2.2']],
  ['debian', ['127.0.0.2', 'localhost']],
  ['localhost', []],
  ['127.0.0.2', []],
])('accepts %s with the peers %j', async (own, peers) => {
  await expect(check(own, peers)).resolves.toBeUndefined();
});
