/** Runs the line for Node.js in docs/configure/clients.md on a real socket, and asks the kernel what it has set. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import koffi from 'koffi';
import { expect, test } from 'vitest';
import { ROOT } from '../tools/tiers.ts';

const PAGE = readFileSync(join(ROOT, 'docs/configure/clients.md'), 'utf8');
const IPPROTO_TCP = 6;
/** For each sysctl setting, the number of its socket option in tcp(7). */
const OPTIONS = { tcp_keepalive_time: 4, tcp_keepalive_intvl: 5, tcp_keepalive_probes: 6 };

const getsockopt = koffi
  .load('libc.so.6')
  .func('int getsockopt(int, int, int, _Out_ int *, _Inout_ int *)');

function optionOf(socket: Socket, option: number): number | undefined {
  const { fd } = Reflect.get(socket, '_handle') as { fd: number };
  const value = [0];
  expect(getsockopt(fd, IPPROTO_TCP, option, value, [Int32Array.BYTES_PER_ELEMENT])).toBe(0);
  return value[0];
}

test("the manual's keepalive for Node.js has the values of its sysctl settings", async () => {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  try {
    await once(socket, 'connect');
    runInNewContext(/socket\.setKeepAlive\(.*?\)/.exec(PAGE)?.[0] ?? '', { socket });
    const settings = Object.entries(OPTIONS).map(
      ([name, option]) => `net.ipv4.${name}=${optionOf(socket, option)}`,
    );
    expect(`sysctl ${settings.join(' ')}`).toBe(/sysctl net\.[^`]*/.exec(PAGE)?.[0]);
  } finally {
    socket.destroy();
  }
});
