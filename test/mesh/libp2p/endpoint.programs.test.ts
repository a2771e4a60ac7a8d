import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { parseAddress } from '../../../src/mesh/address.ts';
import { Endpoint } from '../../../src/mesh/libp2p/endpoint.ts';
import { until } from '../../tools/until.ts';
import { NAMES } from '../support/cluster.ts';
import { Libp2pCluster } from '../support/libp2p-cluster.ts';
import { TcpGate } from '../support/tcp-gate.ts';

const CONNECT_TIMEOUT_MS = 2_000;

/** A dial whose connection is accepted, and whose handshake gets no answer until the gate is healed. */
async function aStuckDial() {
  const cluster = await Libp2pCluster.create(false);
  onTestFinished(() => cluster.end());
  const addressOf = (at: number) => assertDefined(cluster.members[at]?.addresses['red'], 'red');
  const start = async (at: 0 | 1) => {
    const endpoint = new Endpoint({
      identity: await cluster.identity(NAMES[at], false),
      over: 'red',
      address: parseAddress(addressOf(at)),
      connectTimeoutMs: CONNECT_TIMEOUT_MS,
      handshakeTimeoutMs: 30_000,
      admits: () => true,
      onInbound: vi.fn(),
      onStream: vi.fn(),
    });
    await endpoint.start();
    onTestFinished(() => endpoint.stop());
    return endpoint;
  };
  const [dialler] = await Promise.all([start(0), start(1)]);
  const gate = new TcpGate({ own: addressOf(2), target: addressOf(1) });
  await gate.start();
  onTestFinished(() => gate.stop());
  gate.cut();
  const { peerId } = await cluster.identity(NAMES[1], false);
  const dial = dialler.dial(peerId, parseAddress(addressOf(2)), new AbortController().signal);
  return { gate, dial, port: parseAddress(addressOf(2)).port };
}

it('a handshake may take longer than a connect', async () => {
  const { gate, dial } = await aStuckDial();
  monotonicClock.alarm(1.5 * CONNECT_TIMEOUT_MS, () => gate.heal());
  expect((await dial).status).toBe('open');
});

it('a handshake that waits asks the kernel of the peer each second', async () => {
  const { gate, dial, port } = await aStuckDial();
  // proc_net_tcp(5): the remote port, the state ESTABLISHED, the queues, the keepalive timer and its centiseconds.
  const hex = port.toString(16).toUpperCase().padStart(4, '0');
  const line = new RegExp(`:${hex} 01 \\S+ 02:(\\w+)`);
  const timer = await until(() => line.exec(readFileSync('/proc/net/tcp', 'utf8'))?.[1]);
  expect(Number.parseInt(timer, 16)).toBeLessThanOrEqual(100);
  gate.heal();
  await dial;
});
