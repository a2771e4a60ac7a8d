/**
 * Finds a name of this node that leads to its loopback device. Debian maps each machine's own name to 127.0.1.1, and
 * other systems map it to 127.0.0.1. A daemon would listen there, where no other machine reaches it.
 */
import { isIP } from 'node:net';
import { HoldfastError } from '../../lib/error.ts';
import { resolveHost } from './name-lookup.ts';

/** `host:port` for each interconnect. */
type Addresses = Readonly<Record<string, string>>;

/**
 * Accepts a loopback name if all `peers` are on loopback too. Without peers, it accepts only `localhost`.
 *
 * @throws HoldfastError NAME_IS_LOOPBACK
 */
export async function refuseLoopbackNames(
  own: Addresses,
  peers: readonly { readonly addresses: Addresses }[] = [],
  resolve = resolveHost,
): Promise<void> {
  for (const [interconnect, address] of Object.entries(own)) {
    const name = hostOf(address);
    const resolved = isIP(name) === 0 ? await resolve(name) : null;
    if (!isLoopback(resolved)) continue;
    const others = peers.flatMap(({ addresses }) => addresses[interconnect] ?? []).map(hostOf);
    const areHere = (await Promise.all(others.map(resolve))).every(isLoopback);
    if (others.length === 0 ? name === 'localhost' : areHere) continue;
    const detail = `${name} is ${resolved} on this machine`;
    throw new HoldfastError('NAME_IS_LOOPBACK', { interconnect, detail });
  }
}

function hostOf(address: string): string {
  return address.replace(/^\[|\]?:\d+$/g, '');
}

function isLoopback(address: string | null): boolean {
  return /^(127\.|::1$)/.test(address ?? '');
}
