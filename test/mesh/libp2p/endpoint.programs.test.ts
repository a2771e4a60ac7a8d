import { expect, it, onTestFinished, vi } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { parseAddress } from '../../../src/mesh/address.ts';
import { Endpoint } from '../../../src/mesh/libp2p/endpoint.ts';
import { NAMES } from '../support/cluster.ts';
import { Libp2pCluster } from '../support/libp2p-cluster.ts';
import { TcpGate } from '../support/tcp-gate.ts';

const CONNECT_TIMEOUT_MS = 2_000;

it('a handshake may take longer than a connect', async () => {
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
      ...{ admits: () => true, onInbound: vi.fn(), onStream: vi.fn() },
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
  monotonicClock.alarm(1.5 * CONNECT_TIMEOUT_MS, () => gate.heal());
  const { peerId } = await cluster.identity(NAMES[1], false);
  const dial = dialler.dial(peerId, parseAddress(addressOf(2)), new AbortController().signal);
  expect((await dial).status).toBe('open');
});
