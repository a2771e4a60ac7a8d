/** What one node concludes from the hellos on one network. */
import { expect, it } from 'vitest';
import {
  CLIENT_ROUNDS,
  ClientNetwork,
  SILENT_ROUNDS,
  worstOf,
} from '../../src/detector/client-network.ts';

const PEER = { node: 'node2', incarnation: 7 };
let peersRound = 0;

function silence(network: ClientNetwork, rounds: number, running = [PEER]): ClientNetwork {
  for (let round = 0; round < rounds; round += 1) network.beginRound(running);
  return network;
}

function hello(network: ClientNetwork, hearsUs = true): ClientNetwork {
  network.beginRound([PEER]);
  network.helloArrived({ from: PEER.node, round: ++peersRound, hearsUs });
  return network;
}

const linked = () => hello(silence(new ClientNetwork(), SILENT_ROUNDS));

it('a silence counts only when it has lasted', () => {
  const network = linked();
  expect(silence(network, 2).reach).toBe('linked');
  expect(silence(network, SILENT_ROUNDS - 3).reach).toBe('was-linked');
  expect(silence(network, 1).reach).toBe('lost');
  expect(hello(network).reach).toBe('linked');
});

it('a node that has never heard a peer has lost none', () => {
  const network = new ClientNetwork();
  expect(silence(network, SILENT_ROUNDS).reach).toBe('unsure');
  expect(silence(network, 1).reach).toBe('never-linked');
});

it('the silence of a daemon that does not run, or has only just started, proves nothing', () => {
  expect(silence(linked(), 100, []).reach).toBe('was-linked');
  const restarted = [{ ...PEER, incarnation: 8 }];
  const network = silence(linked(), SILENT_ROUNDS, restarted);
  expect(network.reach).toBe('was-linked');
  expect(silence(network, 1, restarted).reach).toBe('lost');
});

it.each([
  ['ends with its daemon', 0, 'was-linked'],
  ['ended long before its daemon', SILENT_ROUNDS, 'never-linked'],
])('beside a peer that was never heard, a link that %s', (_, roundsBefore, reach) => {
  const unheard = { node: 'node3', incarnation: 1 };
  const network = silence(linked(), roundsBefore, [PEER, unheard]);
  expect(silence(network, 100, [unheard]).reach).toBe(reach);
});

it('a silence in which frames were missed proves nothing', () => {
  const network = silence(linked(), SILENT_ROUNDS - 1);
  network.framesMissed();
  expect(silence(network, SILENT_ROUNDS - 1).reach).toBe('flooded');
  expect(silence(network, 1).reach).toBe('lost');
});

it('missed frames are no news while hellos arrive, or while no peer runs', () => {
  const network = linked();
  network.framesMissed();
  expect([network.reach, silence(network, SILENT_ROUNDS - 1).reach]).toEqual([
    'linked',
    'was-linked',
  ]);
  silence(network, 1, []).framesMissed();
  expect(network.reach).toBe('unsure');
});

it('a copy of a hello is no sign of life', () => {
  const network = silence(linked(), SILENT_ROUNDS);
  network.helloArrived({ from: PEER.node, round: peersRound, hearsUs: true });
  expect(network.reach).toBe('lost');
});

it('a client that gets through clears the node, until hellos come again', () => {
  const network = silence(linked(), SILENT_ROUNDS);
  network.clientArrived();
  expect([network.reach, network.wantsClients]).toEqual(['only-clients', false]);
  expect(silence(hello(network), SILENT_ROUNDS).reach).toBe('lost');

  const isolated = silence(new ClientNetwork(), 100);
  isolated.clientArrived();
  expect(isolated.reach).toBe('unsure');
});

it('a node that only clients reach is lost when they stop, as after the loss of its VLAN', () => {
  const network = silence(linked(), SILENT_ROUNDS);
  for (let packet = 0; packet < 10; packet += 1) {
    network.clientArrived();
    expect(silence(network, CLIENT_ROUNDS - 1).reach).toBe('only-clients');
  }
  expect(silence(network, 1).reach).toBe('lost');
});

it('a node that receives and cannot send is lost, although packets of clients arrive', () => {
  const network = linked();
  for (let round = 0; round < SILENT_ROUNDS; round += 1) hello(network, false).clientArrived();
  expect(network.reach).toBe('lost');
});

it('a group is as reachable as the worst of its networks', () => {
  expect(worstOf(['linked', 'lost', 'unsure'])).toBe('lost');
  expect(worstOf(['linked', 'unsure'])).toBe('unsure');
  expect(worstOf([])).toBeNull();
});
