/** What the fault loop needs of the native back end, without any daemon. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Watch } from '../clients.ts';
import { guestAddress, until } from '../kernel/index.ts';
import type { Lab } from '../lab.ts';
import { openLab } from '../open-lab.ts';

const READ = 'dd if=/dev/lab/lun0 of=/dev/null bs=4096 count=1 iflag=direct';
/** The initiator once gave up after four seconds. */
const CUT_MS = 6_000;

let lab: Lab;
beforeAll(async () => {
  lab = await openLab('native', { nodes: 1 });
});
afterAll(() => lab.down());

const reads = async (limitMs?: number) => (await lab.guest(1).exec(READ, limitMs)).status;

it('the watch still hears a node that has booted again', async () => {
  const watch = new Watch(lab, guestAddress(1, 3));
  await watch.ready;
  await lab.guest(1).powerOff();
  const offAt = Date.now();
  await lab.boot(1);
  expect(await until(() => watch.heard.find(({ at }) => at > offAt))).toMatchObject({ guest: 1 });
});

it('a command waits through a cut of the SAN', async () => {
  const cut = { guest: 1, network: 0 } as const;
  expect(await reads()).toBe(0);
  await lab.cut(cut);
  const [first, second] = [reads(), reads(CUT_MS)];
  expect(await second, 'no answer yet').toBe(-1);
  await lab.restore(cut);
  expect(await first).toBe(0);
});

it('commands fail while the paths do, and work afterwards', async () => {
  await lab.setPaths(1, 'failing');
  expect(await reads()).toBe(1);
  await lab.setPaths(1, 'working');
  expect(await reads()).toBe(0);
});

it('a node logs in again after a reboot of the target', async () => {
  await lab.storage.powerOff();
  await lab.boot(0);
  expect(await until(async () => (await reads()) === 0)).toBe(true);
});

it('a node boots without its storage, and finds it later', async () => {
  const cut = { guest: 1, network: 0 } as const;
  await lab.guest(1).powerOff();
  await lab.cut(cut);
  await lab.boot(1);
  expect(await reads()).toBe(1);
  await lab.restore(cut);
  expect(await until(async () => (await reads()) === 0)).toBe(true);
});
