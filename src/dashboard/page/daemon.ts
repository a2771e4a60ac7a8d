/** The page's requests to the daemon, and its subscription to the events. */

import type {
  Answer,
  ClusterEvent,
  ClusterStatus,
  Explanation,
  LatencyStatus,
  Timeline,
} from '../../api/operator.ts';
import type { HistoryEntry } from '../../cluster/state.ts';
import type { Problem } from '../../lib/error.ts';

/** A refusal becomes an error whose message has the code, the cause and the remedy. */
async function ask<T>(path: string, init: RequestInit = {}): Promise<Answer<T>> {
  const response = await fetch(path, init);
  if (response.ok) return await response.json();
  const { code, cause, remedy }: Problem = await response.json();
  throw new Error(`${code}: ${cause}. ${remedy}`);
}

const PAGE_OF_HISTORY = 200;

export const askStatus = () => ask<ClusterStatus>('/v1/status');
export const askTimelines = () => ask<readonly Timeline[]>('/v1/timeline');
export const askHistory = () =>
  ask<readonly HistoryEntry[]>(`/v1/history?limit=${PAGE_OF_HISTORY}`);
export const askLatencies = () => ask<readonly LatencyStatus[]>('/v1/latency');
export const askWhy = (kind: 'groups' | 'members', name: string) =>
  ask<Explanation>(`/v1/${kind}/${encodeURIComponent(name)}/why`);

/** An order; `reason` goes into the history. */
export async function order(path: string, body: object, reason: string): Promise<void> {
  await ask(path, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      ...(reason === '' ? {} : { 'x-holdfast-reason': encodeURIComponent(reason) }),
    },
    body: JSON.stringify(body),
  });
}

const KINDS = ['history', 'leader', 'configuration', 'link', 'local', 'log-problem'] as const;

/** The browser reconnects by itself after a broken connection, and asks for the events that it missed. */
export function follow(
  seen: (event: ClusterEvent) => void,
  connected: (is: boolean) => void,
): void {
  const source = new EventSource('/v1/events');
  source.addEventListener('open', () => connected(true));
  source.addEventListener('error', () => {
    connected(false);
    // The browser does not reconnect after an error status, which it gets while the daemon is down.
    if (source.readyState === EventSource.CLOSED) setTimeout(() => follow(seen, connected), 1_000);
  });
  for (const kind of KINDS) {
    source.addEventListener(kind, (event) => {
      seen(JSON.parse((event as MessageEvent<string>).data) as ClusterEvent);
    });
  }
}
