/** SM_NOTIFY on loopback. One socket plays rpcbind and rpc.statd. The scenario `nfs-locks` has the real ones. */
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { notifyOfRestart } from '../../../src/linux/network/status-notify.ts';

async function notify({ server = '127.0.0.1', hasStatd = true }) {
  const socket = createSocket('udp4');
  onTestFinished(() => void socket.close());
  await once(socket.bind(0, '127.0.0.1'), 'listening');
  const { port } = socket.address();
  const calls: string[] = [];
  socket.on('message', (call, from) => {
    calls.push(call.toString('hex', 12));
    const address = Buffer.from(hasStatd ? `127.0.0.1.${port >> 8}.${port & 255}` : '');
    const reply = Buffer.concat([call.subarray(0, 4), Buffer.alloc(24), address]);
    reply.writeUInt32BE(1, 4);
    reply.writeUInt32BE(address.length, 24);
    socket.send(reply, from.port, from.address);
  });
  const restart = { server, client: '127.0.0.1', state: 7, rpcbindPort: port };
  return { calls, confirmed: await notifyOfRestart(restart, AbortSignal.timeout(20_000)) };
}

it('a client hears the address of the server and its new state', async () => {
  const { calls, confirmed } = await notify({});
  expect(confirmed).toBe(true);
  const name = `00000009${Buffer.from('127.0.0.1').toString('hex')}000000`;
  expect(calls[1]).toBe(`000186b80000000100000006${'0'.repeat(32)}${name}00000007`);
});

it('a client without rpc.statd has not confirmed', async () => {
  expect((await notify({ hasStatd: false })).confirmed).toBe(false);
});

it('nothing is sent before the floating address is up', async () => {
  expect(await notify({ server: '192.0.2.199' })).toEqual({ calls: [], confirmed: false });
});
