/**
 * Lets listeners look at the network when a device or an address has changed.
 * All listeners look at the same moment, so they share their queries of the kernel.
 */
import { WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { KernelEvents } from '../kernel-events.ts';
import { attributes } from './netlink.ts';

const PAUSE_MS: Millis = 10;
const AGAIN_MS: Millis = 2_000;
/** A look costs work for each listener. So the more listeners there are, the less often they look. */
const PAUSE_PER_LISTENER_MS: Millis = 0.5;
const [RTM_NEWLINK, IFLA_EVENT] = [16, 44];
/** IFLA_EVENT_BONDING_FAILOVER and IFLA_EVENT_NOTIFY_PEERS, of linux/if_link.h. */
const PORT_EVENTS: readonly unknown[] = [3, 4];
/** struct nlmsghdr and struct ifinfomsg */
const HEADER_BYTES = 32;

let portChanges = 0;
const listeners = new Set<() => Promise<void>>();
let events: KernelEvents | undefined;
/** Aborts when a listener comes. Null: no loop runs. */
let news: AbortController | null = null;

/** Calls `look` soon, after each event and every two seconds, until the signal aborts. That repeats a failed look. */
export function watchLinks(signal: AbortSignal, look: () => Promise<void>): void {
  if (signal.aborted) return;
  listeners.add(look);
  signal.addEventListener('abort', () => listeners.delete(look), { once: true });
  if (news === null) void lookAgainAndAgain();
  else news.abort(WITHDRAWN);
}

/** Grows when any device of this machine has moved to another port of a switch, as a bond does. Needs a listener. */
export const countPortChanges = (): number => portChanges;

async function lookAgainAndAgain(): Promise<void> {
  const clock = monotonicClock;
  while (listeners.size > 0) {
    news = new AbortController();
    const { signal } = news;
    const socket = emptiedSocket();
    await Promise.allSettled(Array.from(listeners, (look) => look()));
    await clock.after(Math.max(PAUSE_MS, listeners.size * PAUSE_PER_LISTENER_MS));
    const wait =
      socket?.wait({ clock, timeoutMs: AGAIN_MS, signal }) ?? clock.after(AGAIN_MS, signal);
    await wait.catch(() => {}); // A listener has come.
  }
  news = null;
}

function emptiedSocket(): KernelEvents | undefined {
  try {
    events ??= new KernelEvents('links');
    for (const event of events.waiting()) if (isPortChange(event)) portChanges += 1;
  } catch {
    // The process has no descriptor left. The monitors report that, and the next round tries again.
  }
  return events;
}

function isPortChange(event: Buffer): boolean {
  if (event.readUInt16LE(4) !== RTM_NEWLINK) return false;
  return PORT_EVENTS.includes(attributes(event, HEADER_BYTES).get(IFLA_EVENT)?.readUInt32LE());
}
