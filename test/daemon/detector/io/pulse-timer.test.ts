/** The timer of the pulse on a virtual clock, with a peer that answers until the test ends that. */
import { expect, it, vi } from 'vitest';
import { PingKeys } from '../../../../src/daemon/detector/io/ping-keys.ts';
import { PulseTimer } from '../../../../src/daemon/detector/io/pulse-timer.ts';
import type { Tagged } from '../../../../src/daemon/world.ts';
import type { Heartbeat } from '../../../../src/detector/heartbeat.ts';
import type { Ping, PulsePacket } from '../../../../src/detector/pulse.ts';
import { FreezableClock } from '../../../tools/simulation/freezable-clock.ts';
import { VirtualClock } from '../../../tools/simulation/virtual-clock.ts';
import { aNode } from '../../a-node.ts';

function pingOfPeer(change: Partial<Ping> = {}): Tagged<PulsePacket> {
  const keys = new PingKeys(() => 'secret');
  keys.takeKey({ from: 'node1', incarnation: 7, pingKey: 'secret' } as Heartbeat);
  const ping = keys.tagged({ from: 2, to: 7, tick: 1, link: 0, mark: 0, ...change });
  return { ...(ping ?? expect.fail('no key')), isEcho: false };
}

async function aTimer() {
  const world = new VirtualClock();
  const clock = new FreezableClock(world);
  const inbox: Tagged<PulsePacket>[] = [pingOfPeer()];
  const send = vi.fn((_: string, ping: Tagged<Ping>) => void inbox.push({ ...ping, isEcho: true }));
  const socket = { send, receive: () => inbox.splice(0), close: vi.fn() };
  const node = aNode({ pulse: { asked: [{ node: 'node2', incarnation: 2, addresses: ['a'] }] } });
  const told: string[] = [];
  const keys = new PingKeys(() => 'secret');
  keys.takeKey({ from: 'node2', incarnation: 2, pingKey: 'secret' } as Heartbeat);
  const timer = new PulseTimer(
    {
      clock,
      node,
      post: (event) =>
        told.push(`${event.kind === 'pulse' ? event.level : event.kind} ${world.now()}`),
    },
    socket,
    keys,
  );
  timer.start();
  await world.advance(205);
  expect(told.splice(0)).toEqual(['answers 1040']);
  return { world, clock, inbox, socket, told, timer };
}

it('a peer is lost one detection after its last answered ping', async () => {
  const { world, inbox, socket, told, timer } = await aTimer();
  socket.send.mockImplementation(() => undefined);
  await world.advance(200);
  inbox.push(pingOfPeer({ tick: 2 }));
  timer.read();
  expect(told).toEqual(['late 1280', 'lost 1300', 'dark 1340', 'lost 1405']);
});

it('a thawed process accuses no peer, and finds a mark within one tick', async () => {
  const { world, clock, inbox, told } = await aTimer();
  clock.freeze();
  await world.advance(795);
  clock.thaw();
  await world.advance(1);
  inbox.push(pingOfPeer({ mark: 20 }));
  await world.advance(200);
  expect(told).toEqual(['check-lease 2000', 'marked 2010']);
});

it('a stall of one detection shows before the late tick, and a shorter one does not show', async () => {
  const { world, clock, timer } = await aTimer();
  clock.freeze();
  await world.advance(90);
  expect(timer.stallEndedMs).toBeNull();
  await world.advance(705);
  expect(timer.stallEndedMs).toBe(2_000);
  clock.thaw();
  await world.advance(500);
  expect(timer.stallEndedMs).toBe(2_000);
});

it('a stopped timer closes its socket, and sends no more', async () => {
  const { world, socket, timer } = await aTimer();
  timer.stop();
  socket.send.mockClear();
  await world.advance(200);
  expect([socket.send.mock.calls, socket.close.mock.calls]).toEqual([[], [[]]]);
});
