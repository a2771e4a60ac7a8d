/** Loads all that the page shows, apart from the records of outages. */

import type {
  Answer,
  ClusterStatus,
  HistoryLine,
  LatencyStatus,
} from '../../operator/api/operator.ts';
import { ask } from './daemon.ts';
import type { KnownMember } from './other-nodes.ts';
import type { User } from './roles.ts';

export type Facts = Readonly<{
  /** When the node last confirmed the status, on the browser's wall clock. */
  atMs: number;
  user: User;
  /** The address of the operator's Grafana. */
  grafana: Answer<string | null>;
  status: Answer<ClusterStatus> & { readonly digest?: string };
  history: Answer<readonly HistoryLine[]>;
}>;

/** Asks only for a digest while nothing changes. The result then has the same `status` object as `old`. */
export async function loadFacts(old: Facts | null): Promise<Facts> {
  if (old !== null && (await isStillTrue(old))) return { ...old, atMs: Date.now() };
  return await reload(old);
}

async function isStillTrue({ status, history }: Facts): Promise<boolean> {
  // The dashboard shares each answer for a moment, so the past may have arrived without the newest entry.
  if (history.appliedIndex !== status.appliedIndex) return false;
  return (await ask<string>('/v1/status/digest')).data === status.digest;
}

/** Loads the past only if the log has grown, or if the roles have changed. */
async function reload(old: Facts | null): Promise<Facts> {
  const status = await ask<ClusterStatus>('/v1/status');
  const atMs = Date.now();
  // In this order, the roles are never older than the digest, which covers them.
  const { data: user } = await ask<User>('/v1/user');
  const isSameUser = JSON.stringify(user) === JSON.stringify(old?.user);
  const isSameLog = old !== null && isSameUser && old.history.appliedIndex === status.appliedIndex;
  const [history, grafana] = await Promise.all([
    isSameLog ? old.history : ask<readonly HistoryLine[]>('/v1/history'),
    old?.grafana ?? ask<string | null>('/v1/grafana'),
  ]);
  return { atMs, user, grafana, status, history };
}

/** What the dashboard can tell without its daemon. */
export type Bearings = Readonly<{ user: User; members: readonly KnownMember[] }>;

/** Null: the dashboard does not answer either, or the session has ended. */
export async function loadBearings(): Promise<Bearings | null> {
  return await Promise.all([ask<User>('/v1/user'), ask<KnownMember[]>('/v1/known-members')]).then(
    ([user, members]) => ({ user: user.data, members: members.data }),
    () => null,
  );
}

/** Takes a second if a node is dead, so the status does not wait for it. Old figures would mislead. */
export async function loadLatencies(): Promise<readonly LatencyStatus[]> {
  return (await ask<LatencyStatus[]>('/v1/latency').catch(() => null))?.data ?? [];
}
