/**
 * Removes what a stopped service left in the kernel: virtual MAC devices that are down, and packet filter tables. It
 * finds both by name. A table stays while the machine has an address that the table guards.
 *
 * Reference: nft(8) "LISTING", netlink(7).
 */
import { readFileSync } from 'node:fs';
import { guardedAddressesIn } from '../network/filter-listing.ts';
import { deleteLink, findLink, hasAddress } from '../network/network.ts';
import type { Nftables } from '../network/nftables.ts';

/** See `virtualMacDevice`. */
const DEVICE = /^\s*(hf[0-9a-f]{10}):/gm;
/** See `PacketFilter` and `KernelClients`. */
const TABLE = /^table (\w+ holdfast_[0-9a-f]{8}(?:_clients)?)$/gm;

export async function clearRemains(nftables: Nftables): Promise<void> {
  for (const [, name = ''] of readFileSync('/proc/self/net/dev', 'utf8').matchAll(DEVICE)) {
    const found = await findLink(name);
    if (found?.kind === 'macvlan' && !found.up) await deleteLink(name);
  }
  // A kernel without nf_tables refuses the question, and has no table.
  const { output } = await nftables.apply('list tables');
  for (const [, table = ''] of output.matchAll(TABLE)) {
    if (!(await isUsed(nftables, table))) await nftables.apply(`delete table ${table}`);
  }
}

async function isUsed(nftables: Nftables, table: string): Promise<boolean> {
  const { ok, output } = await nftables.apply(`list table ${table}`);
  if (!ok) return true;
  return (await Promise.all(guardedAddressesIn(output).map(hasAddress))).includes(true);
}
