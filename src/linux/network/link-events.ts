/**
 * Lets listeners look at the network when a device or an address has changed.
 * All listeners look at the same moment, so they share their queries of the kernel.
 */
import { nextMoment, WITHDRAWN } from '../../lib/clock.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { KernelEvents } from '../kernel-events.ts';
import { attributes } from './netlink.ts';
import { IFA_CACHEINFO, IFA_F_DADFAILED, IFA_FLAGS, RTM_NEWADDR } from './network.ts';

const PAUSE_MS: Millis = 10;
const AGAIN_MS: Millis = 2_000;
/** A look costs work for each listener. So the more listeners there are, the less often they look. */
const PAUSE_PER_LISTENER_MS: Millis = 0.5;
const [RTM_NEWLINK, IFLA_EVENT] = [16, 44];
/** IFLA_EVENT_BONDING_FAILOVER and IFLA_EVENT_NOTIFY_PEERS, of linux/if_link.h. */
const PORT_EVENTS: readonly unknown[] = [3, 4];
/** struct nlmsghdr and struct ifinfomsg */
const HEADER_BYTES = 32;
/** struct nlmsghdr and struct ifaddrmsg */
const ADDRESS_HEADER_BYTES = 24;

let portChanges = 0;
const listeners = new Set<() => Promise<void>>();
let events: KernelEvents | undefined;
/** Aborts when a listener comes. Null: no loop runs. */
let news: AbortController | null = null;

/** Calls `look` soon, after each change and every two seconds, until the signal aborts. That repeats a failed look. */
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
    takeEvents();
    await Promise.allSettled(Array.from(listeners, (look) => look()));
    await clock.after(Math.max(PAUSE_MS, listeners.size * PAUSE_PER_LISTENER_MS));
    await untilChange(signal).catch(() => {}); // A listener has come.
  }
  news = null;
}

/** Waits for at most `AGAIN_MS`. */
async function untilChange(signal: AbortSignal): Promise<void> {
  const clock = monotonicClock;
  const untilMs = nextMoment(clock.now(), AGAIN_MS);
  do {
    const timeoutMs = untilMs - clock.now();
    await (events?.wait({ clock, timeoutMs, signal }) ?? clock.after(timeoutMs, signal));
  } while (takeEvents() === 'unchanged' && clock.now() < untilMs);
}

function takeEvents(): 'changed' | 'unchanged' {
  let isChanged = false;
  try {
    events ??= new KernelEvents('links');
    for (const event of events.waiting()) {
      if (isPortChange(event)) portChanges += 1;
      isChanged ||= !isRenewal(event);
    }
  } catch {
    // The process has no descriptor left. The monitors report that, and the next round tries again.
  }
  return isChanged ? 'changed' : 'unchanged';
}

/** Each floating address is renewed three times a minute. The kernel then reports an update later than its creation. */
function isRenewal(event: Buffer): boolean {
  if (event.readUInt16LE(4) !== RTM_NEWADDR) return false;
  const found = attributes(event, ADDRESS_HEADER_BYTES);
  // struct ifa_cacheinfo: two lifetimes, and the times of the creation and of the last update.
  const times = found.get(IFA_CACHEINFO);
  const isDuplicate = ((found.get(IFA_FLAGS)?.readUInt32LE() ?? 0) & IFA_F_DADFAILED) !== 0;
  return !isDuplicate && times?.readUInt32LE(8) !== times?.readUInt32LE(12);
}

function isPortChange(event: Buffer): boolean {
  if (event.readUInt16LE(4) !== RTM_NEWLINK) return false;
  return PORT_EVENTS.includes(attributes(event, HEADER_BYTES).get(IFLA_EVENT)?.readUInt32LE());
}
