/**
 * Finds the times in which an owner cannot tell whether its clients are served. Slow is not dead, so the owner does
 * nothing about them. But the record of outages must not count them as served.
 */
import { clipped } from '../../cluster/apply/result.ts';
import { RECORD_LEVEL } from '../../cluster/level.ts';
import type { Cause } from '../../cluster/outages/schema.ts';
import { ROUND_MS, SILENT_ROUNDS } from '../../detector/client-network.ts';
import type { GroupId, Millis } from '../../lib/ids.ts';
import type { Context } from '../context.ts';
import type { Suspect } from './resource-report.ts';

export type Suspicion = { readonly cause: Cause; readonly sinceMs: Millis };

type Node = Context<'config' | 'replica' | 'reach' | 'detection'>;

type Signs = {
  readonly group: GroupId;
  readonly suspect: Suspect | null;
  /** Null: the lease is valid. */
  readonly lapsedMs: Millis | null;
};

/** A hello is read up to a round after it has come. */
export const silenceOf = (rounds: number): Millis => (rounds + 1) * ROUND_MS;

/** The previous release would record a suspicion as an outage, so there is none while it may be a member. */
export function suspicionOf(node: Node, signs: Signs, now: Millis): Suspicion | null {
  if (node.replica.state.level < RECORD_LEVEL) return null;
  const { group, suspect, lapsedMs } = signs;
  const here = { node: node.config.node };
  if (suspect !== null) {
    const { resource, code, detail, wellMs } = suspect;
    const cause = { kind: 'failure', ...here, resource, code, detail: clipped(detail) } as const;
    return { cause, sinceMs: wellMs };
  }
  const ofNetwork = (detail: string, sinceMs: Millis): Suspicion => ({
    cause: { kind: 'network', ...here, detail },
    sinceMs,
  });
  if (node.reach.of(group) === 'lost')
    return ofNetwork('neither a peer nor a client reached it', now - silenceOf(SILENT_ROUNDS));
  const heardMs = lapsedMs === null ? null : silentSinceMs(node, lapsedMs, now);
  return heardMs === null ? null : ofNetwork('it heard no other node', heardMs);
}

/**
 * Without a pulse, a lease runs on after a switch has failed. That switch may have carried the clients too.
 * Null: a peer was heard until shortly before the lease ended.
 */
function silentSinceMs({ config, detection }: Node, lapsedMs: Millis, now: Millis) {
  const { heartbeatMs, leaseMs } = config.timeouts;
  const peers = Object.values(detection.view(now, []).nodes).filter(
    ({ node }) => node !== config.node,
  );
  const heardMs = now - Math.min(...peers.map(({ silentMs }) => silentMs ?? Infinity));
  if (peers.length === 0 || lapsedMs - heardMs < 2 * heartbeatMs) return null;
  return Math.max(heardMs, lapsedMs - leaseMs);
}
