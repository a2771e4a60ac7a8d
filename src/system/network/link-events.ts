/**
 * Lets listeners look at the network when a device or an address has changed. It runs one `ip monitor` for all of them,
 * because Node's event loop cannot wait on a netlink socket. It also polls, since `ip` may be missing.
 *
 * All listeners look at the same moment, so they share their queries of the kernel.
 *
 * Reference: ip-monitor(8), rtnetlink(7) RTNLGRP_LINK.
 */
import { WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { startLongLived } from '../process/long-lived.ts';

/** `setpriv` ends it together with this process. */
const ARGV = ['setpriv', '--pdeathsig', 'KILL', 'ip', '-o', 'monitor', 'link', 'address'];
const AGAIN_AFTER_MS: Millis = 5_000;
const REST_MS: Millis = 10;
const POLL_MS: Millis = 200;
const POLL_BESIDE_EVENTS_MS: Millis = 2_000;
/** A look costs work for each listener. So many listeners look less often. */
const REST_PER_LISTENER_MS: Millis = 0.5;

const listeners = new Set<() => Promise<void>>();
let listens = false;
let triedMs: Millis = -Infinity;
/** Aborts at the first event after the last look. Null: no loop runs. */
let news: AbortController | null = null;

/** Calls `look` soon, after each event and at each poll, until the signal aborts. A failed look is repeated then. */
export function watchLinks(signal: AbortSignal, look: () => Promise<void>): void {
  if (signal.aborted) return;
  listeners.add(look);
  signal.addEventListener('abort', () => listeners.delete(look), { once: true });
  listenForLinks();
  if (news === null) void lookAgainAndAgain();
  else news.abort(WITHDRAWN);
}

/** Starts `ip monitor` early, so that a takeover need not start it. */
export function listenForLinks(): void {
  const now = monotonicClock.now();
  if (listens || now - triedMs < AGAIN_AFTER_MS) return;
  listens = true;
  triedMs = now;
  void listen();
}

async function lookAgainAndAgain(): Promise<void> {
  while (listeners.size > 0) {
    news = new AbortController();
    await Promise.allSettled(Array.from(listeners, (look) => look()));
    await monotonicClock.after(Math.max(REST_MS, listeners.size * REST_PER_LISTENER_MS));
    const pollMs = listens ? POLL_BESIDE_EVENTS_MS : POLL_MS;
    await monotonicClock.after(pollMs, news.signal).catch(() => {});
  }
  news = null;
}

async function listen(): Promise<void> {
  const process = await startLongLived({ argv: ARGV, output: { kind: 'pipes' } }).catch(() => null);
  if (process === null) {
    listens = false;
    return;
  }
  process.unref();
  void process.ended.then(() => {
    listens = false;
  });
  const { pipes } = process;
  pipes?.output.on('data', () => news?.abort(WITHDRAWN));
  pipes?.errors.resume();
  for (const pipe of [pipes?.output, pipes?.errors, pipes?.input]) {
    if (pipe !== undefined && 'unref' in pipe && typeof pipe.unref === 'function') pipe.unref();
  }
}
