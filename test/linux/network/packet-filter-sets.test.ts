/** Which addresses the packet filter lets pass, on an emulated kernel whose transactions take no time. */
import { describe, expect, it } from 'vitest';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { Kernel } from './a-kernel.ts';

const A = '192.0.2.1';
const B = '192.0.2.2';
const V6 = '2001:db8::1';
const ALL = [A, B, V6];

const filterOn = (kernel: Kernel, clusterId = 'shop') =>
  new PacketFilter({ clusterId, clock: kernel.clock, nftables: kernel });

describe.each([
  { kernelHas: 'all families', families: ['inet', 'arp', 'bridge'], ip: 'inet', arp: 'arp' },
  { kernelHas: 'no family arp', families: ['inet', 'bridge'], ip: 'bridge', arp: 'bridge' },
])('on a kernel with $kernelHas', ({ families, ip, arp }) => {
  /** All three addresses are guarded. `passing` also checks that ARP and IP agree. */
  async function aMachine() {
    const kernel = Object.assign(new Kernel(), { families });
    const filter = filterOn(kernel);
    await filter.guard(ALL);
    const passing = () => {
      for (const address of [A, B])
        expect(kernel.passes(address, arp)).toBe(kernel.passes(address, ip));
      return ALL.filter((address) => kernel.passes(address, ip));
    };
    return { kernel, filter, passing };
  }

  it('a guarded address passes only from its opening to the end of the lease', async () => {
    const { kernel, filter, passing } = await aMachine();
    expect(passing()).toEqual([]);
    expect(await filter.open([A, V6], 6_000)).toBe(true);
    kernel.nowMs = 5_999;
    expect(passing()).toEqual([A, V6]);
    kernel.nowMs = 6_000;
    expect(passing()).toEqual([]);
  });

  it.each([
    ['prolongs a lease', 100, 7_000],
    ['shortens a lease', 100, 2_000],
    ['follows a lease that has ended', 6_500, 9_000],
  ])('a renewal %s', async (_, atMs, untilMs) => {
    const { kernel, filter, passing } = await aMachine();
    await filter.open(ALL, 6_000);
    kernel.nowMs = atMs;
    await filter.open(ALL, untilMs);
    kernel.nowMs = untilMs - 1;
    expect(passing()).toEqual(ALL);
    kernel.nowMs = untilMs;
    expect(passing()).toEqual([]);
  });

  it('a renewal of the same addresses is one transaction that names none of them', async () => {
    const { kernel, filter } = await aMachine();
    await filter.open([B], 6_000);
    await filter.open(ALL, 6_000);
    kernel.transactions.length = 0;
    await filter.open(ALL, 7_000);
    expect(kernel.transactions).toEqual([expect.not.stringContaining(A)]);
  });

  it('opening other addresses closes the earlier ones', async () => {
    const { filter, passing } = await aMachine();
    await filter.open([A, V6], 6_000);
    await filter.open([B], 6_000);
    expect(passing()).toEqual([B]);
  });

  it('an empty list changes nothing', async () => {
    const { kernel, filter } = await aMachine();
    await filter.open([A], 6_000);
    kernel.transactions.length = 0;
    expect(await filter.open([], 9_000)).toBe(false);
    await filter.block([]);
    await filter.forget([]);
    expect(kernel.transactions).toEqual([]);
  });

  it('a lease that has ended blocks its addresses', async () => {
    const { filter, passing } = await aMachine();
    await filter.open([A], 6_000);
    expect([await filter.open([A], 0), passing()]).toEqual([false, []]);
  });

  it.each(['the same', 'another'])(
    'an address that %s process blocks is silent until the next renewal',
    async (who) => {
      const { kernel, filter, passing } = await aMachine();
      await filter.open(ALL, 6_000);
      await (who === 'another' ? filterOn(kernel) : filter).block([A, V6]);
      expect(passing()).toEqual([B]);
      await filter.open(ALL, 7_000);
      expect(passing()).toEqual(ALL);
    },
  );

  it('a forgotten address is no longer filtered, also after the next list', async () => {
    const { filter, passing } = await aMachine();
    await filter.open([A, V6], 6_000);
    await filter.forget([A, V6]);
    expect([await filter.isLive(A), passing()]).toEqual([false, [A, V6]]);
    await filter.open([B], 6_000);
    expect(passing()).toEqual(ALL);
  });

  it('after a flush, the next renewal guards each address that was open or blocked', async () => {
    const { kernel, filter, passing } = await aMachine();
    await filter.open([V6], 6_000);
    await filter.block([B]);
    await filter.open([A], 6_000);
    kernel.ruleset.clear();
    await filter.open([A], 7_000);
    expect(passing()).toEqual([A]);
    kernel.nowMs = 7_000;
    expect(passing()).toEqual([]);
  });

  it('after a flush, blocking an address silences it', async () => {
    const { kernel, filter, passing } = await aMachine();
    kernel.ruleset.clear();
    await filter.block([A]);
    expect(passing()).toEqual([B, V6]);
  });

  it.each(['in place of', 'on top of'])(
    'a renewal closes the addresses of a saved copy that was loaded %s the tables',
    async (how) => {
      const { kernel, filter, passing } = await aMachine();
      await filter.open(ALL, 6_000);
      const saved = structuredClone(kernel.ruleset);
      await filter.open([A], 6_000);
      if (how === 'on top of') kernel.loadOnTop(saved);
      else kernel.ruleset = saved;
      expect(passing()).toEqual(ALL);
      await filter.open([A], 7_000);
      expect(passing()).toEqual([A]);
    },
  );

  it('a renewal closes the addresses of a saved rule set that has no stamp', async () => {
    const { kernel, filter, passing } = await aMachine();
    await filter.open([A], 6_000);
    for (const table of kernel.ruleset.keys())
      await kernel.apply(
        `add element ${table} open4 { ${B} }\nadd element ${table} gate { 0xffff }`,
      );
    await filter.open([A], 7_000);
    expect(passing()).toEqual([A]);
  });

  it('any process learns from the kernel how long an address is live', async () => {
    const { kernel, filter } = await aMachine();
    await filter.open([A, V6], 6_000);
    kernel.nowMs = 1_000;
    const other = filterOn(kernel);
    const ends = [`${A}/24`, '2001:DB8:0::1/64', B].map((address) => other.liveUntilMs(address));
    expect(await Promise.all(ends)).toEqual([6_000, 6_000, -Infinity]);
    expect(await other.isLive(A)).toBe(true);
    kernel.nowMs = 6_000;
    expect(await other.isLive(A)).toBe(false);
  });

  it('removing the filter leaves no table, and a later list guards no former address', async () => {
    const { kernel, filter, passing } = await aMachine();
    await filter.open([A], 6_000);
    await filter.remove();
    expect([...kernel.ruleset.keys()]).toEqual([]);
    await filter.open([B], 6_000);
    expect(passing()).toEqual(ALL);
  });
});

describe('calls that overlap', () => {
  it('share one transaction if they all block', async () => {
    const kernel = new Kernel();
    const filter = filterOn(kernel);
    await filter.open(ALL, 6_000);
    kernel.transactions.length = 0;
    await Promise.all(ALL.map((address) => filter.block([address])));
    expect(kernel.transactions).toHaveLength(1);
    expect(ALL.filter((address) => kernel.passes(address, 'inet'))).toEqual([]);
  });

  it('take effect in their order', async () => {
    const kernel = new Kernel();
    const filter = filterOn(kernel);
    await Promise.all([filter.block([A]), filter.forget([A, B]), filter.block([B])]);
    expect([A, B].filter((address) => kernel.passes(address, 'inet'))).toEqual([A]);
  });
});

it('a block does not join a transaction that has already been made', async () => {
  const kernel = new Kernel();
  const filter = filterOn(kernel);
  await filter.block([A]);
  await filter.block([B]);
  expect(kernel.passes(B, 'inet')).toBe(false);
});

it('a second process that looks for the families leaves the tables as they are', async () => {
  const kernel = new Kernel();
  await filterOn(kernel).open([A], 6_000);
  const before = structuredClone(kernel.ruleset);
  expect(await filterOn(kernel).layout()).toBe('layers');
  expect(kernel.ruleset).toEqual(before);
});

it('the rules see a floating address before and after any address translation', async () => {
  const kernel = new Kernel();
  await filterOn(kernel).guard([A]);
  const chains = kernel.transactions
    .join('\n')
    .matchAll(/add chain (\w+) .* hook (\w*) priority (.*?);/g);
  expect([...chains].map((chain) => chain.slice(1).join(' '))).toEqual([
    'inet prerouting -300',
    'inet postrouting 300',
    'inet output -300',
    'arp input -300',
    'arp output -300',
  ]);
});

it('two clusters on one machine do not close the addresses of each other', async () => {
  const kernel = new Kernel();
  const shop = filterOn(kernel, 'shop');
  await shop.open([A], 6_000);
  await filterOn(kernel, 'mail').open([B], 6_000);
  expect([await shop.isLive(A), await shop.isLive(B)]).toEqual([true, false]);
});

it('a kernel without nftables fails with its own message, and is asked again later', async () => {
  const kernel = Object.assign(new Kernel(), { families: [] as string[] });
  const filter = filterOn(kernel);
  await expect(filter.open([A], 6_000)).rejects.toMatchObject({
    code: 'PACKET_FILTER_FAILED',
    context: { error: `Error: not supported: add table inet ${filter.table}` },
  });
  kernel.families = ['bridge'];
  expect(await filter.open([A], 6_000)).toBe(true);
});
