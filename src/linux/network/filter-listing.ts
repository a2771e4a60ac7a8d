/**
 * Reads the addresses from the output of `nft list table`. `packet-filter.ts` explains the sets.
 *
 * Reference: nft(8), "SETS".
 */
import type { Millis } from '../../lib/ids.ts';
import { parseAddress } from './address.ts';

const UNIT_MS: Readonly<Record<string, Millis>> = { d: 864e5, h: 36e5, m: 6e4, s: 1e3, ms: 1 };

/**
 * The end of each live address (monotonic), by its `canonical` form. `askedMs` is a moment before the listing, so no
 * end is too late.
 */
export function liveAddressesIn(listing: string, askedMs: Millis): ReadonlyMap<string, Millis> {
  const gateMs = leftMsOf(
    elementsOf(listing, 'gate').find((element) => element.startsWith('ip ')) ?? '',
  );
  const listed = [4, 6].flatMap((version) => elementsOf(listing, `open${version}`));
  return new Map(listed.map((address) => [canonical(address), askedMs + gateMs]));
}

export function guardedAddressesIn(listing: string): readonly string[] {
  return [4, 6].flatMap((version) => elementsOf(listing, `guarded${version}`));
}

export function stampsIn(listing: string): readonly string[] {
  return elementsOf(listing, 'stamp');
}

/** One form for all ways to write an address, with or without a prefix. */
export function canonical(address: string): string {
  const [host = ''] = address.split('/', 1);
  return host.includes(':') ? parseAddress(host).bytes.join() : host;
}

function elementsOf(listing: string, set: string): readonly string[] {
  const found = new RegExp(`set ${set} \\{[^{}]*elements = \\{([^}]*)\\}`).exec(listing)?.[1];
  return found?.trim().split(/,\s*/) ?? [];
}

/** An element reads `ip timeout 2s expires 1s996ms`. One without a time left has expired. */
function leftMsOf(element: string): Millis {
  const left = element.split(' expires ')[1] ?? '';
  let sumMs = 0;
  for (const [, count, unit = ''] of left.matchAll(/(\d+)(ms|[dhms])/g))
    sumMs += Number(count) * (UNIT_MS[unit] ?? 0);
  return sumMs;
}
