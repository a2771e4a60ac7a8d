/** This machine's kernel answers the pings over its loopback device. */
import { randomInt } from 'node:crypto';
import { expect, it, onTestFinished } from 'vitest';
import { IcmpPings } from '../../../src/daemon/adapters/icmp-pings.ts';
import type { PulsePacket } from '../../../src/detector/pulse.ts';
import { parseAddress } from '../../../src/linux/network/address.ts';
import { EchoSocket } from '../../../src/linux/network/echo-socket.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { until } from '../../tools/until.ts';

await requireKernel('namespaces');

/** A raw socket also gets the pings of all other tests, so each ping has a random sender. */
async function exchange(pings: IcmpPings, address: string): Promise<void> {
  const ping = { from: randomInt(2 ** 47), to: 2 ** 48 - 1, tick: 3, link: 1, mark: 2 };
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
  pings.send('nowhere', { from: 1, to: 2, tick: 3, link: 0, mark: 0 });
  stranger?.send(parseAddress('127.0.0.1'), new Uint8Array(4));
  stranger?.close();
  await exchange(pings, '127.0.0.1:7100');
});
