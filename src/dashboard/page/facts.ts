/** Loads all that the page shows. */

import type { HistoryEntry } from '../../cluster/state.ts';
import type {
  Answer,
  ClusterStatus,
  LatencyStatus,
  Timeline,
} from '../../operator/api/operator.ts';
import { ask } from './daemon.ts';
import type { User } from './roles.ts';

export type Facts = Readonly<{
  /** When the status arrived, on the browser's wall clock. */
  atMs: number;
  user: User;
  /** The address of the operator's Grafana. */
  grafana: Answer<string | null>;
  status: Answer<ClusterStatus>;
  history: Answer<readonly HistoryEntry[]>;
  timelines: Answer<readonly Timeline[]>;
}>;

/** Loads the past only if the log has grown, or if the roles have changed. */
export async function loadFacts(old: Facts | null): Promise<Facts> {
  const [{ data: user }, status] = await Promise.all([
    ask<User>('/v1/user'),
    ask<ClusterStatus>('/v1/status'),
  ]);
  const atMs = Date.now();
  const isSameUser = JSON.stringify(user) === JSON.stringify(old?.user);
  const past = <T>(path: string, known: Answer<T> | undefined) =>
    isSameUser && known?.appliedIndex === status.appliedIndex ? known : ask<T>(path);
  const [history, timelines, grafana] = await Promise.all([
    past('/v1/history', old?.history),
    past('/v1/timeline', old?.timelines),
    old?.grafana ?? ask<string | null>('/v1/grafana'),
  ]);
  return { atMs, user, grafana, status, history, timelines };
}

/** Takes a second if a node is dead, so the status does not wait for it. Old figures would mislead. */
export async function loadLatencies(): Promise<readonly LatencyStatus[]> {
  return (await ask<LatencyStatus[]>('/v1/latency').catch(() => null))?.data ?? [];
}
