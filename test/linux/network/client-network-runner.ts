/**
 * Plays one scenario of `client-network.programs.test.ts`, in a network namespace of its own. That namespace holds the
 * switch, and the NICs `near` and `far` of this process. The machines of `SwitchStage` are on the same switch.
 */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { parseAddress } from '../../../src/linux/network/address.ts';
import { probeDuplicate, probeMachine } from '../../../src/linux/network/announce.ts';
import {
  announcements,
  BROADCAST,
  ethernet,
  neighbourQuestion,
} from '../../../src/linux/network/announcement-frames.ts';
import { HelloFrames } from '../../../src/linux/network/hello-frames.ts';
import { link, macBytes } from '../../../src/linux/network/network.ts';
import {
  open,
  received,
  sender as sendingSocket,
  transmit,
} from '../../../src/linux/network/packet-socket.ts';
import { must } from '../../resources/support/shell.ts';
import { SwitchStage } from '../../resources/support/switch-stage.ts';
import { until } from '../../tools/until.ts';

const ADDRESSES = ['192.0.2.50', '2001:db8::50'];
const MAC = '02:00:5e:00:00:50';
const ip = (command: string) => must('ip', ...command.split(' '));
const bridge = (command: string) => must('bridge', ...command.split(' '));
const stage = await SwitchStage.build();

/** The card has no address, and answers no ARP for the other devices of this namespace. */
function addCard(name: string): void {
  ip(`link add name ${name} type veth peer name to-${name}`);
  writeFileSync(`/proc/sys/net/ipv4/conf/${name}/arp_ignore`, '1');
  ip(`link set dev to-${name} master switch0 up`);
  ip(`link set dev ${name} up`);
}

async function hellos(): Promise<void> {
  const [sender, receiver] = [new HelloFrames(), new HelloFrames()];
  let number = 0;
  /** The devices on which a new hello from `from` arrives. A hello from `witness` shows that the wait is over. */
  const arrivals = async (from: string, witness: string, listening: readonly string[]) => {
    const [text, last] = [`hello ${++number}.`, `last ${number}.`];
    const arrived: (readonly [string, string])[] = [];
    await until(() => {
      for (const device of listening) receiver.broadcast(device, Buffer.from('listening'));
      sender.broadcast(from, Buffer.from(text));
      sender.broadcast(witness, Buffer.from(last));
      for (const { device, payload } of receiver.receive().hellos)
        arrived.push([device, String(payload)]);
      return arrived.filter(([, payload]) => payload.startsWith(last)).length >= 5;
    });
    return [
      ...new Set(arrived.flatMap(([device, payload]) => (payload.startsWith(text) ? device : []))),
    ];
  };
  addCard('third');
  ip(`link add name virtual link far address ${MAC} up type macvlan mode bridge`);
  deepEqual(await arrivals('near', 'third', ['far']), ['far'], 'beside a virtual MAC');

  bridge('link set dev to-near isolated on');
  bridge('link set dev to-far isolated on');
  deepEqual(await arrivals('near', 'third', ['far']), [], 'between isolated ports');

  ip('link del dev near');
  deepEqual(await arrivals('near', 'third', ['far']), [], 'from a missing device');
  addCard('near');
  deepEqual(await arrivals('near', 'third', ['far']), ['far'], 'from a device that is new');

  // The port is in the wrong VLAN, and passes the clients' VLAN with its tag.
  const tagged = Buffer.concat([Buffer.from('000788b5', 'hex'), Buffer.from('tagged')]);
  const near = await link('near');
  const arrived: string[] = [];
  await until(() => {
    transmit(sendingSocket(), ethernet(BROADCAST, macBytes(near.mac), 0x8100, tagged), near);
    sender.broadcast('near', Buffer.from('plain'));
    arrived.push(...receiver.receive().hellos.map(({ payload }) => String(payload)));
    return arrived.filter((payload) => payload === 'plain').length >= 5;
  });
  ok(!arrived.includes('tagged'), 'from another VLAN');
  for (const socket of [sender, receiver]) socket.close();
}

async function clients(): Promise<void> {
  const frames = new HelloFrames();
  ip(`link add name virtual link near address ${MAC} up type macvlan mode bridge`);
  ip('address add 192.0.2.50/24 dev virtual');
  ip('address add 2001:db8::50/64 dev virtual nodad');
  for (const address of ADDRESSES) {
    const watch = (watched: string) => frames.watchClients(new Map([['near', [watched]]]));
    await until(() => {
      frames.broadcast('near', Buffer.from('hello'));
      watch(address);
      return stage.answersClient(address) && watch(address).get('near') === 'client';
    });
    const other = address.replace(/50$/, '51');
    watch(other);
    ok(stage.answersClient(address));
    deepEqual(watch(other), new Map(), 'a packet for another address');
  }
  frames.close();
}

/** A client floods `near`. Its frames leave from the switch's port, because the bridge may check IP headers. */
async function floods(): Promise<void> {
  const frames = new HelloFrames();
  const [near, port] = [await link('near'), await link('to-near')];
  const send = (count: number, to: Uint8Array, type: number, payload: Buffer) => {
    const frame = ethernet(to, macBytes(MAC), type, payload);
    for (let sent = 0; sent < count; sent += 1) transmit(sendingSocket(), frame, port);
  };
  const arrived: string[] = [];
  const awaitHello = (text: string) =>
    until(() => {
      frames.broadcast('near', Buffer.from('listening'));
      send(1, BROADCAST, 0x88b5, Buffer.from(text));
      arrived.push(...frames.receive().hellos.map(({ payload }) => String(payload)));
      return arrived.includes(text);
    });
  await awaitHello('before');
  send(20_000, macBytes(near.mac), 0x88b5, Buffer.from('junk'));
  await awaitHello('after');
  deepEqual([arrived.includes('junk'), frames.hasDropped()], [false, false], 'for one node');

  const watch = () => frames.watchClients(new Map([['near', ['192.0.2.50', '192.0.2.52']]]));
  const sendPackets = (count: number, lastByte: number) => {
    const packet = Buffer.concat([Buffer.alloc(16), Buffer.of(192, 0, 2, lastByte)]);
    send(count, macBytes(near.mac), 0x0800, packet);
  };
  watch();
  for (const lastByte of [49, 53]) sendPackets(2_000, lastByte);
  sendPackets(1, 52);
  equal(await until(() => watch().get('near')), 'client', 'among packets for other addresses');
  sendPackets(2_000, 51);
  sendPackets(1, 52);
  equal(await until(() => watch().get('near')), 'flood', 'among packets that pass the filter');

  send(20_000, BROADCAST, 0x88b5, Buffer.from('junk'));
  await until(() => frames.hasDropped(), { what: 'the loss of broadcasts is noticed' });
  const { hellos, hasMore } = frames.receive();
  ok(hasMore && hellos.length <= 64, 'one call reads only a few');
  frames.close();
}

/** Plays a switch that answers each broadcast for `address` from its table. Returns its end. */
async function answerFor(address: string): Promise<() => void> {
  const far = await link('far');
  const wanted = parseAddress(address);
  const question = neighbourQuestion(macBytes((await link('near')).mac), wanted);
  const [answer = Buffer.alloc(0)] = announcements(macBytes(MAC), wanted);
  answer.set(macBytes(far.mac), 6);
  const fd = open(far, question.readUInt16BE(12));
  const timer = setInterval(() => {
    for (const frame of received(fd)) if (frame.equals(question)) transmit(fd, answer, far);
  }, 2).unref();
  return () => clearInterval(timer);
}

/** What Linux' bridge does with `neigh_suppress` depends on the kernel. So this process answers in its place. */
async function suppression(): Promise<void> {
  const onOwner = (command: string) => stage.on('one', 'ip', ...command.split(' '));
  const bound = { clock, timeoutMs: 300 };
  onOwner(`link set dev wire address ${MAC}`);
  onOwner('address add 192.0.2.50/24 dev wire');
  onOwner('address add 2001:db8::50/64 dev wire nodad');
  for (const address of ADDRESSES)
    await until(() => probeMachine('near', address, bound), { what: `${address} answers` });

  ip('link set dev to-one type bridge_slave bcast_flood off mcast_flood off');
  for (const address of ADDRESSES) {
    equal(await probeDuplicate('near', address, bound), null, 'no broadcast reaches the owner');
    const stopAnswering = await answerFor(address);
    equal(await probeMachine('near', address, bound), true, `${address} lives`);
    onOwner(`address flush dev wire to ${address}`);
    equal(await probeDuplicate('near', address, bound), MAC, `the switch answers for ${address}`);
    equal(await probeMachine('near', address, bound), false, `${address} is dead`);
    stopAnswering();
  }
}

try {
  for (const card of ['near', 'far']) addCard(card);
  const scenarios: Record<string, () => Promise<void>> = { hellos, clients, floods, suppression };
  const scenario = scenarios[process.argv[2] ?? ''];
  ok(scenario, 'the story exists');
  await scenario();
  console.log('passed');
} finally {
  await stage.destroy();
}
