/** Reading the output of `nft list table`. */
import { expect, it } from 'vitest';
import {
  canonical,
  guardedAddressesIn,
  liveAddressesIn,
  stampsIn,
} from '../../../src/linux/network/filter-listing.ts';

const listingWith = (gate: string) => `table inet holdfast_0a1b2c3d {
  set gate {
    type ether_type
    flags timeout
    ${gate}
  }

  set stamp {
    type mark
    elements = { 0x0000002a }
  }

  set open4 {
    type ipv4_addr
    elements = { 192.0.2.1, 192.0.2.2,
           192.0.2.3 }
  }

  set guarded4 {
    type ipv4_addr
    elements = { 192.0.2.9 }
  }

  set open6 {
    type ipv6_addr
  }

  set guarded6 {
    type ipv6_addr
    elements = { 2001:db8::9 }
  }
}`;

const endOf = (gate: string) => liveAddressesIn(listingWith(gate), 100).get('192.0.2.3');

it('an empty set does not take the elements of the next one', () => {
  const open = [...liveAddressesIn(listingWith(''), 0).keys()];
  expect(open).toEqual(['192.0.2.1', '192.0.2.2', '192.0.2.3']);
});

it('finds the guarded addresses of both versions, and the stamp', () => {
  expect(guardedAddressesIn(listingWith(''))).toEqual(['192.0.2.9', '2001:db8::9']);
  expect(stampsIn(listingWith(''))).toEqual(['0x0000002a']);
});

it.each([
  ['996ms', 996],
  ['1s996ms', 1_996],
  ['11h59m', 43_140_000],
  ['1d', 86_400_000],
])('an address is live until the gate for IP expires in %s', (left, leftMs) => {
  const gate = `elements = { ip6 timeout 2d expires 5ms, ip timeout 2d expires ${left} }`;
  expect(endOf(gate)).toBe(100 + leftMs);
});

it.each([
  ['is empty', ''],
  ['has no time left', 'elements = { ip timeout 2s }'],
])('no address is live if the gate %s', (_, gate) => {
  expect(endOf(gate)).toBe(100);
});

it('all ways to write an address have one form, and other addresses have another', () => {
  expect(canonical('2001:DB8:0::1/64')).toBe(canonical('2001:db8::1'));
  expect(canonical('2001:db8::2')).not.toBe(canonical('2001:db8::1'));
  expect(canonical('192.0.2.1/24')).toBe('192.0.2.1');
});
