/** This machine's kernel answers the pings over its loopback device. */
import { randomInt } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { IcmpPings } from '../../../../src/daemon/detector/io/icmp-pings.ts';
import type { PulsePacket } from '../../../../src/detector/pulse.ts';
import { parseAddress } from '../../../../src/linux/network/address.ts';
import { EchoSocket } from '../../../../src/linux/network/echo-socket.ts';
import { requireKernel } from '../../../linux/support/kernel.ts';
import { until } from '../../../tools/until.ts';

await requireKernel('namespaces');

const TAG = Uint8Array.from({ length: 16 }, (_, index) => index);

/** A raw socket also gets the pings of all other tests, so each ping has a random sender. */
async function exchange(pings: IcmpPings, address: string): Promise<void> {
  const ping = { from: randomInt(2 ** 47), to: 2 ** 48 - 1, tick: 3, link: 1, mark: 2, tag: TAG };
  const packets: PulsePacket[] = [];
  const hasBoth = () => {
    packets.push(...pings.receive().filter(({ from }) => from === ping.from));
    pings.send(address, ping);
    return packets.length >= 2;
  };
  await until(hasBoth, { what: 'a ping and its echo' });
  for (const isEcho of [false, true]) expect(packets).toContainEqual({ ...ping, isEcho });
}

function open(): IcmpPings {
  const pings = new IcmpPings();
  onTestFinished(() => pings.close());
  return pings;
}

it.each(['127.0.0.1:7100', '[::1]:7100', 'localhost:7100'])(
  'the socket gets the ping to %s and its echo, with all fields',
  (address) => exchange(open(), address),
);

it('a bad address and a short packet do no harm', async () => {
  const [pings, stranger] = [open(), EchoSocket.open(4)];
  await exchange(pings, '127.0.0.1:7100');
  pings.send('nowhere', { from: 1, to: 2, tick: 3, link: 0, mark: 0, tag: TAG });
  stranger?.send(parseAddress('127.0.0.1'), new Uint8Array(4));
  stranger?.close();
  await exchange(pings, '127.0.0.1:7100');
});

it('an echo counts only from an address of the pinged peer', async () => {
  const [pings, stranger] = [open(), open()];
  const ping = { from: randomInt(2 ** 47), to: 2, tick: 1, link: 0, mark: 0, tag: TAG };
  const ticksOfEchoes = (socket: IcmpPings) =>
    socket
      .receive()
      .flatMap(({ isEcho, from, tick }) => (isEcho && from === ping.from ? tick : []));
  pings.send('127.0.0.2:7100', ping);
  pings.send('127.0.0.3:7100', { ...ping, to: 3, tick: 2 });
  stranger.send('127.0.0.3:7100', { ...ping, tick: 3 });
  await until(() => ticksOfEchoes(stranger).includes(3), { what: 'the reflected ping' });
  expect(ticksOfEchoes(pings)).toEqual([1, 2]);
});
