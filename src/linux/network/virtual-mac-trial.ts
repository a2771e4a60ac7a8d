/**
 * Tries whether a network carries the frames of a second MAC address. Many hypervisors and clouds drop them.
 *
 * The trial asks another machine for its MAC address twice: from the NIC's own address, and from a macvlan. The
 * answer is sent to the asking address, so the trial covers both directions. It uses no IP address of this node.
 */
import { createHash } from 'node:crypto';
import { isIP } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import { readFile } from '../files.ts';
import { probeNeighbour } from './announce.ts';
import {
  addMacvlan,
  deleteLink,
  link,
  macText,
  setIpv4Option,
  setIpv6Option,
  setLinkUp,
} from './network.ts';

export type Trial =
  | { readonly result: 'works' | 'dropped'; readonly partner: string }
  | { readonly result: 'unknown'; readonly detail: string };

const ATTEMPTS = 3;
const ANSWER_MS = 300;
const MOST_PARTNERS = 16;

/** `members` are IP addresses of other members. If none answers on this device, a known neighbour stands in. */
export async function tryVirtualMac(
  device: string,
  members: readonly string[],
  clock: Clock,
): Promise<Trial> {
  const answers = async (through: string, neighbour: string): Promise<boolean> => {
    const own = isIP(neighbour) === 4 ? '0.0.0.0' : linkLocal((await link(through)).mac);
    for (let left = ATTEMPTS; left > 0; left -= 1) {
      const options = { clock, timeoutMs: ANSWER_MS, unicast: true };
      if ((await probeNeighbour(through, { own, neighbour }, options)) !== null) return true;
    }
    return false;
  };
  try {
    const nic = await link(device);
    const known = [members.filter((member) => isIP(member) !== 0), await neighboursOn(device)];
    const partners = known.flatMap((some) => some.slice(0, MOST_PARTNERS));
    const answered = await Promise.all(partners.map((address) => answers(device, address)));
    const partner = partners[answered.indexOf(true)];
    if (partner === undefined)
      return { result: 'unknown', detail: 'no other machine answers there' };
    const works = await withMacvlan(device, nic.mac, (name) => answers(name, partner));
    return { result: works ? 'works' : 'dropped', partner };
  } catch (error) {
    if (!(error instanceof HoldfastError)) throw error;
    return { result: 'unknown', detail: error.message };
  }
}

/** Name and address follow from the NIC. So a switch learns one address, and no devices pile up. */
async function withMacvlan<T>(
  parent: string,
  nicMac: string,
  work: (name: string) => Promise<T>,
): Promise<T> {
  const digest = createHash('sha256').update(`${parent} ${nicMac}`).digest().subarray(0, 5);
  const name = `hftry${digest.toString('hex')}`;
  await addMacvlan({ name, parent, mac: `02:${macText(digest)}` });
  try {
    // The device must not answer for the node's own addresses.
    setIpv4Option(name, 'arp_ignore', 8);
    setIpv6Option(name, 'disable_ipv6', 1);
    await setLinkUp(await link(name), true);
    return await work(name);
  } finally {
    await deleteLink(name);
  }
}

const linkLocal = (mac: string): string => `fe80::${mac.replace(/(..):(..)/g, '$1$2')}`;

async function neighboursOn(device: string): Promise<readonly string[]> {
  const rows = (await readFile('/proc/net/arp', 'utf8'))
    .split('\n')
    .map((line) => line.split(/\s+/));
  return rows.flatMap(([address = '', , flags, , , on]) =>
    on === device && flags !== '0x0' ? address : [],
  );
}
