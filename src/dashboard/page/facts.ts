/** Loads all that the page shows. */

import type { HistoryEntry } from '../../cluster/state.ts';
import type {
  Answer,
  ClusterStatus,
  LatencyStatus,
  Timeline,
} from '../../operator/api/operator.ts';
import { ask } from './daemon.ts';
import type { KnownMember } from './other-nodes.ts';
import type { User } from './roles.ts';

export type Facts = Readonly<{
  /** When the node last confirmed the status, on the browser's wall clock. */
  atMs: number;
  /** When the status arrived. The ages in it count up to this moment. */
  loadedMs: number;
  user: User;
  /** The address of the operator's Grafana. */
  grafana: Answer<string | null>;
  status: Answer<ClusterStatus> & { readonly digest?: string };
  history: Answer<readonly HistoryEntry[]>;
  timelines: Answer<readonly Timeline[]>;
}>;

/** Asks only for a digest while nothing changes. The result then has the same `status` object as `old`. */
export async function loadFacts(old: Facts | null): Promise<Facts> {
  if (old !== null && (await isStillTrue(old))) return { ...old, atMs: Date.now() };
  return await reload(old);
}

async function isStillTrue({ status, history, timelines }: Facts): Promise<boolean> {
  // The dashboard shares each answer for a moment, so the past may have arrived without the newest entry.
  if ([history, timelines].some(({ appliedIndex }) => appliedIndex !== status.appliedIndex))
    return false;
  return (await ask<string>('/v1/status/digest')).data === status.digest;
}

/** Loads the past only if the log has grown, or if the roles have changed. */
async function reload(old: Facts | null): Promise<Facts> {
  const status = await ask<ClusterStatus>('/v1/status');
  const atMs = Date.now();
  // In this order, the roles are never older than the digest, which covers them.
  const { data: user } = await ask<User>('/v1/user');
  const isSameUser = JSON.stringify(user) === JSON.stringify(old?.user);
  const past = <T>(path: string, known: Answer<T> | undefined) =>
    isSameUser && known?.appliedIndex === status.appliedIndex ? known : ask<T>(path);
  const [history, timelines, grafana] = await Promise.all([
    past('/v1/history', old?.history),
    past('/v1/timeline', old?.timelines),
    old?.grafana ?? ask<string | null>('/v1/grafana'),
  ]);
  return { atMs, loadedMs: atMs, user, grafana, status, history, timelines };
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
