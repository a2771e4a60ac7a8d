/**
 * Shares queries for devices and addresses within one turn of the event loop. Otherwise one link event would make a
 * hundred watchers read the same list. An address change by this process invalidates the shared answers.
 */
import {
  type Addresses,
  type AddressState,
  addressChanges,
  addressesLike,
  findLink,
  type Link,
  stateAmong,
} from './network.ts';

const links = new Map<string, Promise<Link | null>>();
/** By family: whether the address has colons. */
const addresses = new Map<boolean, Promise<Addresses>>();
let seenChanges = 0;

export function glanceAtLink(name: string): Promise<Link | null> {
  return once(links, name, () => findLink(name));
}

export async function glanceAtAddress(device: string, address: string): Promise<AddressState> {
  const all = once(addresses, address.includes(':'), () => addressesLike(address));
  const [found, own] = await Promise.all([all, glanceAtLink(device)]);
  return stateAmong(found, own, address);
}

function once<K, V>(seen: Map<K, V>, key: K, read: () => V): V {
  if (addressChanges() !== seenChanges) forget();
  const before = seen.get(key);
  if (before !== undefined) return before;
  if (links.size + addresses.size === 0) setImmediate(forget).unref();
  const now = read();
  seen.set(key, now);
  return now;
}

function forget(): void {
  seenChanges = addressChanges();
  links.clear();
  addresses.clear();
}
