import { constants } from 'node:os';
import { describe, expect, it } from 'vitest';
import { callInThreadPool, cLibrary } from '../../src/linux/native.ts';
import {
  canonical,
  guardedAddressesIn,
  liveAddressesIn,
} from '../../src/linux/network/filter-listing.ts';
import { SharedQuery } from '../../src/linux/shared-query.ts';
import { until } from '../tools/until.ts';

describe('a shared query', () => {
  it('gives late callers one new answer, not the one that is under way', async () => {
    const reads: PromiseWithResolvers<string>[] = [];
    const query = new SharedQuery(() => {
      const read = Promise.withResolvers<string>();
      reads.push(read);
      return read.promise;
    });
    const first = query.ask();
    await until(() => reads.length === 1, { what: 'the first query runs' });
    const late = Array.from({ length: 1_000 }, () => query.ask());
    reads[0]?.reject(new Error('refused'));
    await expect(first).rejects.toThrow('refused');
    await until(() => reads.length > 1, { what: 'the second query runs' });
    reads[1]?.resolve('new');
    expect(new Set(await Promise.all(late))).toEqual(new Set(['new']));
    expect(reads).toHaveLength(2);
  });
});

describe('the thread pool', () => {
  it('takes a call from each of a thousand groups at once', async () => {
    const calls = Array.from({ length: 1_000 }, () =>
      callInThreadPool('storage', cLibrary().close, -1),
    );
    expect(new Set(await Promise.all(calls))).toEqual(new Set([-constants.errno.EBADF]));
  });
});

describe('the listing of the packet filter', () => {
  const listing = (gate: string) => `table inet holdfast {
    set gate { type ether_type
      elements = { ${gate}0xffff } }
    set open4 { type ipv4_addr
      elements = { 192.0.2.1,
                   192.0.2.2 } }
    set guarded4 { type ipv4_addr }
    set guarded6 { type ipv6_addr
      elements = { 2001:db8::8, 2001:db8::9 } }
    set open6 { type ipv6_addr
      elements = { 2001:db8::9 } }
  }`;

  it('gives each open address the end of the gate', () => {
    const gate = 'ip6 timeout 2s expires 1s, ip timeout 2m expires 1m1s5ms, ';
    expect(Object.fromEntries(liveAddressesIn(listing(gate), 100))).toEqual({
      '192.0.2.1': 61_105,
      '192.0.2.2': 61_105,
      [canonical('2001:DB8:0::9/64')]: 61_105,
    });
  });

  it('names the guarded addresses, live or not', () => {
    expect(guardedAddressesIn(listing(''))).toEqual(['2001:db8::8', '2001:db8::9']);
  });

  it('gives the addresses behind a closed gate no time', () => {
    expect(liveAddressesIn(listing(''), 100).get('192.0.2.1')).toBe(100);
  });
});
