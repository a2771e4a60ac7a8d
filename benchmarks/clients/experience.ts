/**
 * From the lines of `clients.c` to what the clients had of one fault. Pure. Times are of one clock, in milliseconds.
 *
 * The *old server* is the one that the clients reached before the fault. The service is *ready* when a client has
 * first logged in to another one.
 */
import { assertDefined } from '../../src/lib/assert.ts';

const KINDS = ['connecting', 'connected', 'refused', 'stored', 'error'] as const;

export type ClientEvent = {
  /** Begins with `busy`, `waiting` or `new`. */
  readonly client: string;
  readonly kind: (typeof KINDS)[number];
  /** When the connect or the request began. */
  readonly beganMs: number;
  readonly endedMs: number;
  /** The server of `connected`, the error of `refused`, or the receipt of `stored`. */
  readonly text: string;
};

/** In the order of their arrival. */
type Events = readonly ClientEvent[];

export type Experience = {
  /** The longest time without an acknowledged write. It lasts until the end if the busy client never comes back. */
  readonly outageMs: number;
  /** The connections that were older than a second at the fault. */
  readonly connections: number;
  /** Those of them that had no error yet, a second after the service was ready. */
  readonly hung: number;
  /** The connects from the fault until the service was ready. */
  readonly connects: number;
  /** Those of them that failed or never ended, unless they were interrupted. */
  readonly failedConnects: number;
  /** Those that were under way when the old server stopped answering. They break like any open connection. */
  readonly interruptedConnects: number;
  /** The distinct errors of the failed connects. */
  readonly errors: readonly string[];
};

const OLD_AFTER_MS = 1_000;
export const TOLD_WITHIN_MS = 1_000;

/** Null for a torn line. `source` tells the clients of several programs apart. */
export function parseEvent(line: string, source: string): ClientEvent | null {
  const [client, word, began, ended, ...text] = line.split(' ');
  const kind = KINDS.find((known) => known === word);
  if (kind === undefined || text.length === 0) return null;
  return {
    client: `${client}@${source}`,
    kind,
    beganMs: Number(began) / 1_000,
    endedMs: Number(ended) / 1_000,
    text: text.join(' '),
  };
}

/** When the service was ready. Null: it is not yet. */
export function readyMsOf(events: Events, faultMs: number): number | null {
  const logins = events.filter(({ kind }) => kind === 'connected');
  const old = logins.findLast(({ endedMs }) => endedMs < faultMs);
  const server = assertDefined(old, 'a login before the fault').text;
  return logins.find(({ endedMs, text }) => endedMs >= faultMs && text !== server)?.endedMs ?? null;
}

/** It refuses a record in which the service never came back, so that silence cannot pass for a good result. */
export function experienceOf(
  events: Events,
  { faultMs, endMs }: { readonly faultMs: number; readonly endMs: number },
): Experience {
  const readyMs = assertDefined(readyMsOf(events, faultMs), 'a login to the next server');
  const old = oldConnections(events, faultMs);
  const isTold = ({ client, endedMs: sinceMs }: ClientEvent) =>
    errorOf(events, client, sinceMs) <= readyMs + TOLD_WITHIN_MS;
  const connects = connectsOf(events).filter(
    ({ beganMs, endedMs }) => endedMs >= faultMs && beganMs < readyMs,
  );
  const cutMs = cutMsOf(events, faultMs, readyMs);
  const broken = connects.filter(({ kind }) => kind !== 'connected');
  const failed = broken.filter(({ beganMs, endedMs }) => beganMs > cutMs || endedMs < cutMs);
  return {
    outageMs: Math.round(longestSilenceMs(events, faultMs, endMs)),
    connections: old.length,
    hung: old.filter((login) => !isTold(login)).length,
    connects: connects.length,
    failedConnects: failed.length,
    interruptedConnects: broken.length - failed.length,
    errors: [...new Set(failed.map(({ text }) => text))],
  };
}

/** How many acknowledged receipts the list of the service lacks. */
export function lostWrites(events: Events, list: string): number {
  const kept = new Set(list.split('\n'));
  return events.filter(({ kind, text }) => kind === 'stored' && !kept.has(text)).length;
}

function longestSilenceMs(events: Events, faultMs: number, endMs: number): number {
  const writes = events.filter(({ kind }) => kind === 'stored').map(({ endedMs }) => endedMs);
  const before = writes.findLast((atMs) => atMs < faultMs);
  const times = [
    assertDefined(before, 'a write before the fault'),
    ...writes.filter((atMs) => atMs >= faultMs).toSorted((a, b) => a - b),
    endMs,
  ];
  return times.reduce((most, atMs, i) => Math.max(most, atMs - (times[i - 1] ?? atMs)), 0);
}

/** The logins whose connections were old and open at the fault. A `new` client closes its connection at once. */
function oldConnections(events: Events, faultMs: number): Events {
  return events.filter(
    ({ client, kind, endedMs }) =>
      kind === 'connected' &&
      !client.startsWith('new') &&
      endedMs <= faultMs - OLD_AFTER_MS &&
      errorOf(events, client, endedMs) >= faultMs,
  );
}

/** When the client had its first error after `sinceMs`. Infinity: it had none. */
function errorOf(events: Events, client: string, sinceMs: number): number {
  const isError = (event: ClientEvent) =>
    event.kind === 'error' && event.client === client && event.endedMs >= sinceMs;
  return events.find(isError)?.endedMs ?? Infinity;
}

/** The last event of each connect. One that is still `connecting` never ends. */
function connectsOf(events: Events): Events {
  const last = new Map<string, ClientEvent>();
  for (const event of events) {
    const key = `${event.client} ${event.beganMs}`;
    if (event.kind === 'connecting')
      last.set(key, { ...event, endedMs: Infinity, text: 'no answer' });
    if (event.kind === 'connected' || event.kind === 'refused') last.set(key, event);
  }
  return [...last.values()];
}

/** When the old server stopped answering: at the first write that failed, or else after the last one that it stored. */
function cutMsOf(events: Events, faultMs: number, readyMs: number): number {
  const writes = events.filter(({ client }) => client.startsWith('busy'));
  const failed = writes.find(({ kind, endedMs }) => kind === 'error' && endedMs >= faultMs);
  const stored = writes.findLast(({ kind, endedMs }) => kind === 'stored' && endedMs < readyMs);
  return failed?.beganMs ?? stored?.endedMs ?? faultMs;
}
