/** A node with hundreds of floating addresses. */
import { deepEqual, equal } from 'node:assert/strict';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { guardedAddressesIn } from '../../../src/linux/network/filter-listing.ts';
import {
  addAddress,
  addressState,
  deleteAddress,
  deleteLink,
} from '../../../src/linux/network/network.ts';
import { nftablesLibrary } from '../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';
import { must } from '../support/shell.ts';
import type { Scenario } from './addresses.ts';

export const manyAddressScenarios: readonly Scenario[] = [
  {
    name: 'a hundred addresses fall silent in one transaction, and no change overtakes another',
    run: async () => {
      let transactions = 0;
      const through = nftablesLibrary();
      const apply = (script: string) => {
        transactions += 1;
        return through.apply(script);
      };
      const own = new PacketFilter({
        clusterId: 'many',
        clock,
        nftables: { name: 'library', apply },
      });
      const addresses = Array.from({ length: 100 }, (_, i) => `198.51.100.${100 + i}`);
      equal(await own.open(addresses, clock.now() + 60_000), true);
      transactions = 0;
      await Promise.all(addresses.map((address) => own.block([address])));
      equal(transactions, 1);
      deepEqual(
        new Set(await Promise.all(addresses.map((address) => own.isLive(address)))),
        new Set([false]),
      );
      const [first = '', second = ''] = addresses;
      await Promise.all([own.forget([first]), own.guard([first, second]), own.forget([second])]);
      // The table's family depends on the kernel.
      const tables = must('nft', 'list', 'ruleset').split(/^table /m);
      const guarded = guardedAddressesIn(tables.find((table) => table.includes(own.table)) ?? '');
      deepEqual([guarded.includes(first), guarded.includes(second)], [true, false]);
      await own.remove();
    },
  },
  {
    name: 'an address is not missed while hundreds of others are removed',
    run: async () => {
      const all = Array.from({ length: 1_500 }, (_, i) => `198.18.${i >> 8}.${i & 255}`);
      must('ip', 'link', 'add', 'many0', 'type', 'veth', 'peer', 'many1');
      await Promise.all(all.map((address) => addAddress('many0', address)));
      const [leaving, staying] = [all.slice(0, 300), all.slice(300)];
      const missed = new Set<string>();
      for (let at = 0; at < leaving.length; at += 10) {
        const states = Promise.all(staying.map((address) => addressState('many0', address)));
        await Promise.all(
          leaving.slice(at, at + 10).map((address) => deleteAddress('many0', address)),
        );
        for (const [i, state] of (await states).entries())
          if (state === 'absent') missed.add(staying[i] ?? '');
      }
      await deleteLink('many0');
      deepEqual([...missed], []);
    },
  },
];
