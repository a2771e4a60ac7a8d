/** The probe before the first use of an address, on a made-up network. */
import { expect, it } from 'vitest';
import { DuplicateCheck } from '../../../src/resources/network/floating-ip/duplicate-check.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const TAKEN = '192.0.2.1/24';
const MAC = '02:00:00:00:00:01';

it.each([1, 2, 3])('finds a machine that answers only probe %i', async (answered) => {
  const clock = new VirtualClock();
  let sent = 0;
  const check = new DuplicateCheck(clock, async () => {
    sent += 1;
    return new Map(sent === answered ? [[TAKEN, MAC]] : []);
  });
  const holders = [TAKEN, '192.0.2.2/24'].map((address) => check.holderOf('eth0', address));
  await clock.advance(1_000);
  expect(await Promise.all(holders)).toEqual([MAC, null]);
});

it('shares probes only among addresses of one device and family that start together', async () => {
  const clock = new VirtualClock();
  const batches = new Set<readonly string[]>();
  const check = new DuplicateCheck(clock, async (_, addresses) => {
    batches.add(addresses);
    return new Map();
  });
  const checks = Array.from({ length: 100 }, (_, at) => check.holderOf('eth0', `10.0.0.${at}`));
  checks.push(check.holderOf('eth0', 'fd00::1'), check.holderOf('eth1', TAKEN));
  await clock.advance(1_000);
  checks.push(check.holderOf('eth0', TAKEN));
  await clock.advance(1_000);
  await Promise.all(checks);
  expect([...batches].map(({ length }) => length)).toEqual([64, 36, 1, 1, 1]);
});
