/** What only the mesh over libp2p can meet: strangers, garbage on sockets and streams, bad addresses. */
import { createServer, connect as tcpConnect } from 'node:net';
import * as lengthPrefixed from 'it-length-prefixed';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { Member } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { encode } from '../../../src/lib/codec.ts';
import { monotonicClock } from '../../../src/linux/clock.ts';
import { parseAddress } from '../../../src/mesh/address.ts';
import { Endpoint } from '../../../src/mesh/libp2p/endpoint.ts';
import { Libp2pMesh, type Libp2pMeshOptions } from '../../../src/mesh/libp2p/libp2p-mesh.ts';
import type { StreamKind } from '../../../src/mesh/libp2p/link.ts';
import { encodeFrame } from '../../../src/mesh/wire/codec.ts';
import { encodeHello } from '../../../src/mesh/wire/hello.ts';
import { must } from '../../resources/support/shell.ts';
import {
  INTERCONNECTS,
  linkState,
  type Name,
  received,
  refusals,
  type TestNode,
} from '../support/cluster.ts';
import { freePorts } from '../support/free-ports.ts';
import { Libp2pCluster } from '../support/libp2p-cluster.ts';
import { vote } from '../support/messages.ts';

let cluster: Libp2pCluster;
let endpoints: Endpoint[];

beforeEach(async () => {
  cluster = await Libp2pCluster.create(false);
  endpoints = [];
});
afterEach(async () => {
  for (const endpoint of endpoints) await endpoint.stop();
  await cluster.end();
});

/** By peer id, so that the first dials the others. */
function inOrder(): readonly [Member, Member, Member] {
  const [first, second, third] = [...cluster.members].sort((a, b) =>
    a.peerId < b.peerId ? -1 : 1,
  );
  return [assertDefined(first, 'one'), assertDefined(second, 'two'), assertDefined(third, 'three')];
}

function name(member: Member): Name {
  return member.node as Name;
}

/** Code that is not ours behind the key of a member: it writes what it likes into the streams. */
async function rogue(member: Member, strange = false): Promise<Endpoint> {
  const endpoint = new Endpoint({
    identity: await cluster.identity(name(member), strange),
    over: 'red',
    address: parseAddress(assertDefined(member.addresses['red'], 'red')),
    connectTimeoutMs: 2000,
    admits: () => true,
    onInbound: () => {},
    onStream: () => {},
  });
  await endpoint.start();
  endpoints.push(endpoint);
  return endpoint;
}

async function dial(endpoint: Endpoint, victim: Member) {
  const signal = AbortSignal.timeout(10_000);
  const address = parseAddress(assertDefined(victim.addresses['red'], 'red'));
  const connection = await endpoint.dial(victim.peerId, address, signal);
  const send = async (kind: StreamKind, ...chunks: Uint8Array[]): Promise<void> => {
    const stream = await endpoint.openStream(connection, kind, signal);
    for (const chunk of chunks) stream.send(chunk);
  };
  return { connection, send };
}

function framed(...frames: Uint8Array[]): Uint8Array {
  return Buffer.concat(frames.map((frame) => lengthPrefixed.encode.single(frame).subarray()));
}

function greetingOf(member: Member): Uint8Array {
  return encodeHello({
    clusterId: 'cluster',
    node: member.node,
    interconnect: 'red',
    incarnation: 1,
  });
}

async function twoNodes(first: Member, other: Member): Promise<readonly [TestNode, TestNode]> {
  const nodes = [await cluster.start(name(first)), await cluster.start(name(other))] as const;
  for (const over of INTERCONNECTS) {
    await cluster.until(() => linkState(nodes[0], name(other), over) === 'open', 'linked');
    await cluster.until(() => linkState(nodes[1], name(first), over) === 'open', 'linked');
  }
  return nodes;
}

async function stillWorks(from: TestNode, to: TestNode): Promise<void> {
  const message = vote({ from: from.member.node, to: to.member.node }, 4711);
  from.mesh.sendRaft(message);
  await cluster.until(
    () => received(to, 'raft').some((event) => event.message.term === 4711),
    'an honest frame arrives',
  );
}

describe('what a stranger or a broken member can do', () => {
  test('garbage on a TCP connection harms nobody', async () => {
    const [first, other] = inOrder();
    const [a, b] = await twoNodes(first, other);
    const { host, port } = parseAddress(assertDefined(first.addresses['red'], 'red'));
    const garbage = [
      new Uint8Array(0),
      new Uint8Array(100_000).fill(0xff),
      Buffer.from('GET / HTTP/1.1\r\n\r\n'),
      Buffer.from('\x13/multistream/1.0.0\n\x07/noise\nxxxxxxxxxxxxxxxxxxxxx'),
    ];
    // On a busy machine, the first dial may have failed.
    const before = received(a, 'link');
    let closed = 0;
    for (const bytes of garbage) {
      const socket = tcpConnect({ host, port });
      socket.on('error', () => {});
      socket.on('close', () => {
        closed += 1;
      });
      socket.resume();
      socket.end(bytes);
    }
    await cluster.until(() => closed === garbage.length, 'it hung up on all of them');
    const since = received(a, 'link').slice(before.length);
    expect(since.filter(({ state }) => state === 'closed')).toEqual([]);
    await stillWorks(b, a);
  });

  test('a stranger that dials is turned away after the handshake and reported', async () => {
    const [small, large] = inOrder();
    const victim = await cluster.start(name(large));
    const endpoint = await rogue(small, true);
    const opened = await dial(endpoint, large)
      .then(({ connection, send }) =>
        send('raft', framed(greetingOf(small))).then(() => connection.status),
      )
      .catch(() => 'refused');
    expect(opened).not.toBe('open');
    await cluster.until(() => refusals(victim).includes('NOT_A_MEMBER'), 'it was reported');
    const { peerId } = await cluster.identity(name(small), true);
    expect(received(victim, 'refusal')[0]?.detail).toContain(peerId);
  });

  test('a stranger that answers at the address of a member is reported', async () => {
    const [small, large] = inOrder();
    await rogue(large, true);
    const node = await cluster.start(name(small));
    await cluster.until(() => refusals(node).includes('NOT_A_MEMBER'), 'it was reported');
    expect(received(node, 'refusal')[0]?.detail).toContain(
      assertDefined(large.addresses['red'], 'red'),
    );
    expect(linkState(node, name(large), 'red')).not.toBe('open');
  });

  test('a member that dials although it should be dialled is turned away', async () => {
    const [small, large] = inOrder();
    const node = await cluster.start(name(small));
    const endpoint = await rogue(large);
    const outcome = dial(endpoint, small)
      .then(({ send }) => send('raft', greetingOf(large)))
      .then(
        () => 'let in',
        () => 'turned away',
      );
    await cluster.until(() => refusals(node).includes('WRONG_DIALLER'), 'it was reported');
    expect(await outcome).toBe('turned away');
  });

  const hello = { clusterId: 'cluster', interconnect: 'red', incarnation: 1 };
  test.each([
    ['FRAME_GARBLED', 'no greeting', () => framed(new Uint8Array(50).fill(0xc1))],
    ['FRAME_GARBLED', 'a length beyond all bounds', () => new Uint8Array(9).fill(0xff)],
    [
      'WRONG_VERSION',
      'a later version',
      () => framed(encode({ versions: { oldest: 99, newest: 99 } })),
    ],
    ['WRONG_NODE', 'another name', () => framed(encodeHello({ ...hello, node: 'z' }))],
    [
      'WRONG_INTERCONNECT',
      'a crossed cable',
      (member: Member) =>
        framed(encodeHello({ ...hello, node: member.node, interconnect: 'blue' })),
    ],
    [
      'FRAME_GARBLED',
      'a garbled frame after the greeting',
      (member: Member) => framed(greetingOf(member), Uint8Array.of(1, 2, 3)),
    ],
    [
      'FRAME_GARBLED',
      'a message of the wrong shape',
      (member: Member) =>
        framed(greetingOf(member), encode([0, 1, 1, { from: member.node, to: 'b' }])),
    ],
  ])('%s: %s from a member ends the connection', async (code, _, bytes) => {
    const [small, large] = inOrder();
    const victim = await cluster.start(name(large));
    const { connection, send } = await dial(await rogue(small), large);
    await send('raft', bytes(small));
    await cluster.until(() => refusals(victim).includes(code), 'it was reported');
    await cluster.until(() => connection.status !== 'open', 'it was hung up on');
    expect(received(victim, 'raft')).toEqual([]);
  });

  test.each(['before', 'after'])('garbage for a heartbeat %s the greeting', async (when) => {
    const [small, large] = inOrder();
    const victim = await cluster.start(name(large));
    const { connection, send } = await dial(await rogue(small), large);
    if (when === 'after') await send('raft', framed(greetingOf(small)));
    await send('heartbeat', Uint8Array.of(0, 3, 1, 2, 3));
    await cluster.until(() => refusals(victim).includes('FRAME_GARBLED'), 'it was reported');
    await cluster.until(() => connection.status !== 'open', 'it was hung up on');
  });

  test('a member that greets and then opens no other stream is hung up on', async () => {
    const [small, large] = inOrder();
    const victim = await cluster.start(name(large));
    const { connection, send } = await dial(await rogue(small), large);
    await send('raft', framed(greetingOf(small)));
    await cluster.until(() => connection.status !== 'open', 'it was hung up on');
    expect(received(victim, 'link').map(({ state }) => state)).not.toContain('open');
  });

  test('a member that opens connection after connection keeps only the latest ones', async () => {
    const [small, large] = inOrder();
    await cluster.start(name(large));
    const endpoint = await rogue(small);
    const dialled: Awaited<ReturnType<typeof dial>>[] = [];
    for (let index = 0; index < 10; index += 1) dialled.push(await dial(endpoint, large));
    const open = () => dialled.filter(({ connection }) => connection.status === 'open').length;
    await cluster.until(() => open() <= 4, 'the old ones were closed');
    expect(dialled.at(-1)?.connection.status).toBe('open');
  });

  test('a newer connection replaces the one that was open', async () => {
    const [small, large] = inOrder();
    const victim = await cluster.start(name(large));
    const endpoint = await rogue(small);
    const open = async (term: number) => {
      const dialled = await dial(endpoint, large);
      const message = vote({ from: small.node, to: large.node }, term);
      const frame = encodeFrame({ kind: 'raft', message }, { incarnation: 1, sequence: term });
      await dialled.send('raft', framed(greetingOf(small), frame));
      await dialled.send('heartbeat', new Uint8Array(0));
      await dialled.send('snapshot', new Uint8Array(0));
      await cluster.until(
        () => received(victim, 'raft').some((event) => event.message.term === term),
        'its frame arrived',
      );
      return dialled.connection;
    };
    const first = await open(1);
    const second = await open(2);
    await cluster.until(() => first.status !== 'open', 'the old one was closed');
    const states = () => received(victim, 'link').map(({ state }) => state);
    await cluster.until(
      () => states().filter((state) => state === 'open').length === 2,
      'both were open in turn',
    );
    expect(second.status).toBe('open');
  });
});

describe('a member list with mistakes', () => {
  test('a member without a usable address or key stops nobody', async () => {
    const [first, other] = inOrder();
    const [a, b] = await twoNodes(first, other);
    a.mesh.admit([
      ...cluster.members,
      { node: 'x', number: 9, peerId: 'no peer id', addresses: { red: 'nowhere', blue: '::1:1' } },
      { node: 'y', number: 10, peerId: 'no peer id', addresses: { red: '127.0.1.77:1' } },
    ]);
    expect(refusals(a)).toEqual(['ADDRESS_INVALID']);
    a.mesh.sendRaft(vote({ from: first.node, to: 'x' }, 1));
    expect(await a.mesh.probe('x', 'red', new AbortController().signal)).toBe('silent');
    await stillWorks(a, b);
    await stillWorks(b, a);
  });
});

describe('starting', () => {
  function meshOf(changes: Partial<Libp2pMeshOptions>, base: Libp2pMeshOptions): Libp2pMesh {
    return new Libp2pMesh({ ...base, ...changes });
  }

  async function options(): Promise<Libp2pMeshOptions> {
    const self = assertDefined(cluster.members[0], 'a');
    return {
      clusterId: 'cluster',
      self,
      incarnation: 1,
      identity: await cluster.identity('a', false),
      interconnects: INTERCONNECTS,
      redialMs: 50,
      connectTimeoutMs: 1000,
      clock: monotonicClock,
    };
  }

  test('a port in use is named, and nothing is left half open', async () => {
    const base = await options();
    const text = assertDefined(base.self.addresses['blue'], 'blue');
    const { host, port } = parseAddress(text);
    const server = createServer();
    await new Promise<void>((resolve) => server.listen(port, host, () => resolve()));
    await expect(meshOf({}, base).start()).rejects.toMatchObject({
      code: 'PORT_IN_USE',
      context: { address: text, interconnect: 'blue' },
    });
    await new Promise<void>((resolve) => server.close(() => resolve()));
    const again = meshOf({}, base);
    await again.start();
    await again.stop();
  });

  test('an address of another machine is named, if no interconnect is left', async () => {
    const base = await options();
    const addresses = { red: '192.0.2.77:7400', blue: '192.0.2.78:7400' };
    await expect(meshOf({ self: { ...base.self, addresses } }, base).start()).rejects.toMatchObject(
      {
        code: 'ADDRESS_NOT_LOCAL',
        context: { address: '192.0.2.77:7400', interconnect: 'red' },
      },
    );
  });

  test('an interconnect without an address is named', async () => {
    const base = await options();
    const interconnects = [...INTERCONNECTS, 'green'];
    await expect(meshOf({ interconnects }, base).start()).rejects.toMatchObject({
      code: 'ADDRESS_INVALID',
      context: { node: 'a', interconnect: 'green' },
    });
  });

  test('the identity of another member is refused', async () => {
    const base = await options();
    const identity = await cluster.identity('b', false);
    await expect(meshOf({ identity }, base).start()).rejects.toMatchObject({
      code: 'IDENTITY_MISMATCH',
    });
  });
});

test('both ends of a connection send only small packets', async () => {
  const [first, second] = inOrder();
  await cluster.start(name(second));
  await dial(await rogue(first), second);
  for (const end of ['src', 'dst']) {
    const sockets = must('ss', '-tni', 'state', 'established', end, second.addresses['red'] ?? '');
    expect(Number(/ mss:(\d+)/.exec(sockets)?.[1])).toBeLessThanOrEqual(1200);
  }
});

test('both sides know why they refuse each other, and learn the version once they agree', async () => {
  const [left, right] = inOrder();
  const first = await cluster.start(name(left));
  const second = await cluster.start(name(right), { clusterId: 'another' });
  const seen = () => [
    first.mesh.greeting?.(right.node, 'red'),
    second.mesh.greeting?.(left.node, 'red'),
  ];
  await cluster.until(
    () => seen().every((each) => each?.refused === 'WRONG_CLUSTER'),
    'both refuse',
  );
  await second.mesh.stop();
  await cluster.start(name(right), { release: '1.2.3\u001b' });
  await cluster.until(() => seen()[0]?.release !== null, 'it has connected');
  expect(seen()[0]).toEqual({ release: '1.2.3?', refused: null });
});

test('a second daemon with the key of a member is refused, and the first keeps its links', async () => {
  const [member, other] = inOrder();
  const [first, peer] = [await cluster.start(name(member)), await cluster.start(name(other))];
  const isLinked = (over: string) =>
    linkState(first, name(other), over) === 'open' &&
    linkState(peer, name(member), over) === 'open';
  await cluster.until(() => INTERCONNECTS.every(isLinked), 'the links are open');
  const changes = () => received(peer, 'link').filter(({ node }) => node === member.node);
  const before = changes();
  const [red, blue] = await freePorts('127.0.1.9', 2);
  const addresses = { red: `127.0.1.9:${red}`, blue: `127.0.1.9:${blue}` };
  const copy = await cluster.start(name(member), { self: { ...member, addresses } });
  const isTold = (node: TestNode) => refusals(node).includes('DUPLICATE_NODE');
  await cluster.until(() => isTold(copy) && isTold(peer), 'both sides report the copy');
  expect(changes()).toEqual(before);
});

test.each([
  ['strangers', (at: number) => `127.0.3.${1 + (at % 100)}`, 40],
  ['the hosts of members', (at: number) => `127.0.1.${1 + (at % 3)}`, 3 * 32],
])('silent connections from %s keep no member out', async (_who, hostOf, mostOpen) => {
  const [member, victim] = inOrder();
  // No connection ends by its timeout.
  await cluster.start(name(victim), { connectTimeoutMs: 120_000 });
  const { host, port } = parseAddress(assertDefined(victim.addresses['red'], 'red'));
  const sockets = Array.from({ length: 300 }, (_, at) =>
    tcpConnect({ host, port, localAddress: hostOf(at) })
      .on('error', () => {})
      .resume(),
  );
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  await cluster.until(
    () => sockets.filter(({ closed }) => !closed).length <= mostOpen,
    'most are ended',
  );
  const node = await cluster.start(name(member));
  await cluster.until(() => linkState(node, name(victim), 'red') === 'open', 'the member is in');
  expect(sockets.some(({ closed }) => !closed)).toBe(true);
});
