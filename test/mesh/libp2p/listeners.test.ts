/** A node's listeners follow its committed addresses, also when the machine gets an address late. */
import { expect, test } from 'vitest';
import { HoldfastError } from '../../../src/lib/error.ts';
import { Listeners } from '../../../src/mesh/libp2p/listeners.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const addresses = (table: Record<string, string>) => new Map(Object.entries(table));

function machineWith(...local: string[]) {
  const clock = new VirtualClock();
  const bound = new Set<string>();
  const listen = async (_: string, address: string) => {
    if (!local.includes(address)) throw new HoldfastError('ADDRESS_NOT_LOCAL');
    bound.add(address);
    return { address, stop: async () => void bound.delete(address) };
  };
  const listeners = new Listeners({
    clock: clock.host(),
    listen,
    changed: () => undefined,
    failed: () => undefined,
  });
  listeners.want(addresses({ a: 'a1', b: 'b1' }));
  return { clock, local, bound, listeners };
}

test('the old address stays until the machine has the new one', async () => {
  const { clock, local, bound, listeners } = machineWith('a1', 'b1');
  await listeners.start(new Map(), true);
  listeners.want(addresses({ a: 'a2' }));
  await clock.advance(3_000);
  expect([...bound]).toEqual(['a1']);
  local.push('a2');
  await clock.advance(3_000);
  expect([...bound]).toEqual(['a2']);
  await listeners.stop();
  expect([...bound]).toEqual([]);
});

test('an interconnect without an address at the start is taken up when the address comes', async () => {
  const { clock, local, bound, listeners } = machineWith('a1');
  await listeners.start(new Map(), true);
  await clock.advance(3_000);
  expect([...bound]).toEqual(['a1']);
  expect(listeners.problems).toEqual([{ interconnect: 'b', code: 'ADDRESS_NOT_LOCAL' }]);
  local.push('b1');
  await clock.advance(3_000);
  expect([...bound]).toEqual(['a1', 'b1']);
  expect(listeners.problems).toEqual([]);
  await listeners.stop();
});

test('a machine that was renumbered while it was off starts with an address of its file', async () => {
  const { bound, listeners } = machineWith('a2');
  await expect(listeners.start(new Map(), false)).rejects.toMatchObject({
    code: 'ADDRESS_NOT_LOCAL',
  });
  await listeners.start(addresses({ a: 'a2' }), false);
  expect([...bound]).toEqual(['a2']);
  await listeners.stop();
});

/** `name.ip` is what the host name leads to. */
function machineWithName(name: { ip: string | null }, ...local: string[]) {
  const clock = new VirtualClock();
  const bound = new Set<string>();
  const listen = async (_: string, address: string) => {
    const { ip } = name;
    if (ip === '127.0.1.1') throw new HoldfastError('NAME_IS_LOOPBACK');
    if (ip === null || !local.includes(ip)) throw new HoldfastError('ADDRESS_NOT_LOCAL');
    bound.add(ip);
    const hasMoved = async () => name.ip !== ip;
    return { address, hasMoved, stop: async () => void bound.delete(ip) };
  };
  const ignore = () => undefined;
  const listeners = new Listeners({ clock: clock.host(), listen, changed: ignore, failed: ignore });
  listeners.want(addresses({ a: 'node1.example:7400' }));
  return { clock, bound, listeners };
}

test.each([null, 'outdated'])(
  'a node whose name leads to %s starts, and listens later',
  async (ip) => {
    const name = { ip };
    const { clock, bound, listeners } = machineWithName(name, 'a1');
    await listeners.start(new Map(), true);
    expect(listeners.problems).toEqual([{ interconnect: 'a', code: 'ADDRESS_NOT_LOCAL' }]);
    name.ip = 'a1';
    await clock.advance(3_000);
    expect([...bound]).toEqual(['a1']);
    await listeners.stop();
  },
);

test('a node whose name leads to its loopback device does not start', async () => {
  const { listeners } = machineWithName({ ip: '127.0.1.1' });
  await expect(listeners.start(new Map(), true)).rejects.toMatchObject({
    code: 'NAME_IS_LOOPBACK',
  });
});

test('a listener follows its name, but only to an address that the machine has', async () => {
  const name = { ip: 'a1' };
  const { clock, bound, listeners } = machineWithName(name, 'a1', 'a2');
  await listeners.start(new Map(), true);
  name.ip = 'elsewhere';
  await clock.advance(20_000);
  expect([...bound]).toEqual(['a1']);
  name.ip = 'a2';
  await clock.advance(20_000);
  expect([...bound]).toEqual(['a2']);
  await listeners.stop();
});
