/** A thing belongs to one group: copied files, nested mounts and mistyped addresses, on real daemons. */
import { beforeAll, expect, it } from 'vitest';
import { guestAddress } from '../kernel/index.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage, type WrittenGroup } from './stage.ts';

let stage: Stage;

const group = (name: string, ...resources: object[]): WrittenGroup => ({
  name,
  preferred: ['node1', 'node2'],
  resources,
});
const address = (cidr: string) => ({ type: 'floating-ip', address: cidr, device: 'eth3' });
const floating = (n: number) => address(`${floatingAddress(n)}/24`);
const mount = (directory: string) => ({ type: 'filesystem', directory });

async function mustApply(...groups: WrittenGroup[]): Promise<void> {
  const { status, output } = await stage.apply(groups, '--yes');
  expect(status, output).toBe(0);
}

/** The storage host stands for another machine on the clients' network. Returns its MAC address. */
async function giveToOtherMachine(cidr: string): Promise<string> {
  await stage.ok(0, `ip address add ${cidr} dev eth3 ${cidr.includes(':') ? 'nodad' : ''}`);
  return await stage.ok(0, 'cat /sys/class/net/eth3/address');
}

beforeAll(async () => {
  stage = await Stage.open({ luns: 2, lunSizeMb: 64 });
  return () => stage.close();
});

beforeAll(async () => {
  const bind = { type: 'bind', directory: '/srv/all/bound' };
  await mustApply(group('shop', await stage.disk(0), mount('/srv/all/db'), bind, floating(0)));
});

it.each<[string, () => Promise<object[]>, string]>([
  ['the address of a group', async () => [floating(0)], 'group shop'],
  ['its disk', async () => [await stage.disk(0)], 'group shop'],
  ['a mount point above it', async () => [await stage.disk(1), mount('/srv/all')], 'group shop'],
  ["a member's address", async () => [address(`${guestAddress(2, 1)}/24`)], 'member node2'],
])('a second file with %s changes nothing', async (_, resources, holder) => {
  const { epoch } = await stage.served('shop');
  const { status, output } = await stage.apply([
    group('first'),
    group('copy', ...(await resources())),
  ]);
  expect(output).toContain(`already used by ${holder}`);
  expect(status).toBe(5);
  expect(await stage.group('first')).toBeUndefined();
  expect(await stage.group('shop')).toMatchObject({ phase: 'serving', epoch });
});

it('a hidden file system is degraded until the other mount has gone, and keeps its epoch', async () => {
  const { epoch } = await stage.served('shop', 1);
  const waitForHidden = (count: number) =>
    stage.waitForGroup('shop', `has ${count} hidden mounts`, ({ resources }) => {
      return resources.filter(({ code }) => code === 'FILESYSTEM_HIDDEN').length === count;
    });
  await stage.ok(1, 'mount -t tmpfs other /srv/all');
  await waitForHidden(2);
  await expect.poll(() => stage.log(1), { timeout: 30_000 }).toContain('other on /srv/all hides');
  await stage.ok(1, 'umount /srv/all');
  expect(await waitForHidden(0)).toMatchObject({ phase: 'serving', epoch });
});

it('one file moves an address from a running group to a new one', async () => {
  await mustApply(group('giver', floating(1)));
  await mustApply({ ...group('taker', floating(1)), preferred: ['node3'] }, group('giver'));
  expect(await stage.ok(3, 'ip -brief address')).toContain(floatingAddress(1));
  expect(await stage.ok(1, 'ip -brief address')).not.toContain(floatingAddress(1));
});

it.each([
  ['ipv4', `${floatingAddress(10)}/24`, false],
  ['ipv6', 'fd00:3::10/64', false],
  ['behind-virtual-mac', `${floatingAddress(11)}/24`, true],
])('a new address that another machine has is never added: %s', async (name, cidr, hasMac) => {
  const mac = await giveToOtherMachine(cidr);
  const monitor = await stage.ok(1, 'ip monitor address >/tmp/addresses 2>&1 & echo $!');
  const resources = hasMac
    ? [
        { type: 'virtual-mac', parent: 'eth3' },
        { type: 'floating-ip', address: cidr },
      ]
    : [address(cidr)];
  const watched = { preferred: [], only: ['node1'] };
  const seen = () => stage.ok(1, 'cat /tmp/addresses');
  const { status, output } = await stage.apply([{ ...group(name, ...resources), ...watched }]);
  expect(output).toContain(`${mac} already has ${cidr}`);
  expect(status).not.toBe(0);
  expect(await seen()).not.toContain(cidr);

  // The control: without the check, the node takes the address, and the monitor sees that.
  await mustApply({ ...group(name, { ...address(cidr), 'duplicate-check': false }), ...watched });
  await expect.poll(seen, { timeout: 30_000 }).toContain(cidr);
  await stage.ok(1, `kill ${monitor}`);
});

it('a running group is not stopped for an address that another machine has', async () => {
  await mustApply(group('edited', floating(30)));
  const { epoch } = await stage.served('edited');
  // No node has an address in this network, so only the definition names the device.
  const foreign = '10.88.0.7/24';
  await giveToOtherMachine(foreign);
  for (const mistyped of [
    [address(`${guestAddress(0, 3)}/24`)],
    [address(`${guestAddress(1, 3)}/24`)],
    [address(foreign)],
    [
      { type: 'virtual-mac', parent: 'eth3' },
      { type: 'floating-ip', address: foreign },
    ],
  ]) {
    const { status, output } = await stage.apply([group('edited', ...mistyped)], '--yes');
    expect(output).toContain('already has');
    expect(status).not.toBe(0);
  }
  expect(await stage.group('edited')).toMatchObject({ phase: 'serving', epoch });
});

it("a node's address on another network is neither used nor blocked", async () => {
  const own = guestAddress(1, 0);
  const { status, output } = await stage.apply([group('storage', address(`${own}/24`))]);
  expect(output).toContain(`already has ${own}`);
  expect(status).not.toBe(0);
  expect(await stage.ok(1, 'nft list ruleset')).not.toContain(own);
});

it('a duplicate of an address that has served prevents no repair, no restart of the daemon and no move', async () => {
  const cidr = `${floatingAddress(20)}/24`;
  await mustApply(group('old', address(cidr)));
  await giveToOtherMachine(cidr);
  await stage.ok(1, `ip address delete ${cidr} dev eth3`);
  await expect.poll(() => stage.ok(1, 'ip -brief address'), { timeout: 30_000 }).toContain(cidr);
  await stage.restartDaemon(1);
  await stage.ok(1, 'holdfast move old node2');
  expect(await stage.ok(2, 'ip -brief address')).toContain(cidr);
  expect(stage.log(1)).not.toContain(`already has ${cidr}`);
});
