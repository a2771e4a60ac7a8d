/** What an owner concludes when it hears no hello of a running peer. The clock is virtual. */
import { expect, it } from 'vitest';
import { HelloRounds } from '../../../../src/daemon/detector/io/hello-rounds.ts';
import type { PingKeys } from '../../../../src/daemon/detector/io/ping-keys.ts';
import type { NodeEvent } from '../../../../src/daemon/events.ts';
import type { HelloSocket, Ports } from '../../../../src/daemon/world.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';
import { groupNamed } from '../../a-group.ts';

/** Returns the last result after a minute, and the moments of all reads. */
async function listenTo(overrides: Partial<HelloSocket>) {
  const clock = new VirtualClock();
  const peer = { state: 'alive', incarnation: 2, silentMs: 0 };
  const node = {
    config: { node: 'node1' },
    incarnation: 1,
    members: { all: [1, 2].map((number) => ({ node: `node${number}`, number })) },
    groups: { owned: () => ({}) },
    detection: { view: () => ({ nodes: { node2: peer } }) },
    replica: { state: { members: {}, groups: { g: { definition: groupNamed('g', []) } } } },
  };
  const clientPlace = async () => ({ device: 'eth0', address: '192.0.2.50/24' });
  let reach: unknown;
  const post = (event: NodeEvent) => {
    if (event.kind === 'reach-changed') reach = event.changes[0]?.reach;
  };
  const crash = (error: unknown) => {
    reach = error;
  };
  const ports = { clock, node, agents: new Map([['floating-ip', { clientPlace }]]), post, crash };
  const readsAtMs: number[] = [];
  const socket: HelloSocket = {
    broadcast: () => {},
    hasDropped: () => false,
    watchClients: () => new Map(),
    close: () => {},
    ...overrides,
    receive: () => {
      readsAtMs.push(clock.now());
      return overrides.receive?.() ?? { hellos: [], hasMore: false };
    },
  };
  const keys = { helloTag: () => null } as unknown as PingKeys;
  const rounds = new HelloRounds(ports as unknown as Ports, socket, keys);
  rounds.start();
  await clock.advance(60_000);
  rounds.stop();
  return { reach, readsAtMs };
}

const endless = { receive: () => ({ hellos: [], hasMore: true }) };

it('a silent network counts against the owner', async () => {
  expect((await listenTo({})).reach).toBe('never-linked');
});

it.each<[string, Partial<HelloSocket>]>([
  ['more hellos than a round reads', endless],
  ['a full buffer', { hasDropped: () => true }],
  ["a flood among the clients' packets", { watchClients: () => new Map([['eth0', 'flood']]) }],
])('the same silence proves nothing with %s', async (_, socket) => {
  expect((await listenTo(socket)).reach).toBe('flooded');
});

it('a flood gets one read in a turn of the event loop, and a bounded number in a round', async () => {
  const { readsAtMs } = await listenTo(endless);
  expect(new Set(readsAtMs).size).toBe(readsAtMs.length);
  expect(readsAtMs.length).toBeLessThanOrEqual(60 * 64);
});
