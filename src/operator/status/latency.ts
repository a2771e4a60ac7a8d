/**
 * Measures the round trip to each member over each interconnect, as the duration of a TCP connect. The other host's
 * kernel answers it, so the result says nothing about the daemon there.
 */

import { parseAddress } from '../../mesh/address.ts';
import { probeTcp } from '../../mesh/libp2p/tcp-probe.ts';
import type { Answer, Daemon, LatencyStatus, MemberStatus } from '../api/operator.ts';

const LIMIT_MS = 1_000;
const GOOD_FOR_MS = 1_000;

/** Each measurement costs connections, so all clients of a daemon share it for a second. */
const newest = new WeakMap<object, { atMs: number; links: Promise<LatencyStatus[]> }>();

export async function latencies(
  daemon: Pick<Daemon, 'members'>,
): Promise<Answer<readonly LatencyStatus[]>> {
  const members = await daemon.members({ current: false });
  let measured = newest.get(daemon);
  if (measured === undefined || performance.now() - measured.atMs > GOOD_FOR_MS) {
    measured = { atMs: performance.now(), links: measure(members.data) };
    newest.set(daemon, measured);
  }
  return { ...members, data: await measured.links };
}

function measure(members: readonly MemberStatus[]): Promise<LatencyStatus[]> {
  const own = members.find(({ self }) => self)?.addresses ?? {};
  const others = members.filter(({ self }) => !self);
  const links = others.flatMap(({ node, addresses }) =>
    Object.entries(addresses).map(async ([interconnect, address]) => {
      const roundTripMs = await connectMs(address, own[interconnect] ?? null);
      return { node, interconnect, roundTripMs };
    }),
  );
  return Promise.all(links);
}

/** null: nothing answered within a second. A refusal is an answer too. */
async function connectMs(address: string, here: string | null): Promise<number | null> {
  const startedMs = performance.now();
  const result = await probeTcp(parseAddress(address), { from: here, timeoutMs: LIMIT_MS });
  return result === 'silent' ? null : performance.now() - startedMs;
}
