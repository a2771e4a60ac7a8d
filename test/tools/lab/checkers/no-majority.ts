/**
 * P5: a node that has been without a majority for a lease answers for no address, and its applications do not run,
 * except while their group stops gracefully.
 *
 * The journal tells when a node had no majority for certain. Two running daemons count as connected if frames can pass
 * in both directions, also through a third one. A server that may reach the witness counts as having a majority.
 */
import { LONGEST_STAY_MS } from '../../../../src/lease/guardian/messages.ts';
import type { JournalEntry } from '../journal.ts';
import { PUBLIC } from '../kernel/network.ts';
import { isReplayed } from '../recording/log-tail.ts';
import type { Recording } from '../recording/record.ts';
import { type Checker, contains, moment, overlap, type Period, periodOf } from './checker.ts';
import { excusesOf } from './excuses.ts';
import { clockOffsets } from './late-writes.ts';

/** The journal notes a cut just before the switch makes it, and timers are not exact. */
const MARGIN_MS = 1_000;
const INTERCONNECTS = [1, 2];
const AWAY: readonly JournalEntry['kind'][] = ['off', 'frozen', 'witness-lost'];
/** Both kinds of witness are on the storage host. */
const STORAGE = { node: 0, network: 0 };

export const noMajority: Checker<Recording> = {
  name: 'no-majority',
  lacks: ({ groups }) => (groups.length > 0 ? null : 'no group has an address'),
  check: (record) =>
    record.heard.length === 0
      ? ['deaf: no node was heard at all']
      : record.nodes.flatMap((node) => checkNode(record, node)),
};

function checkNode(record: Recording, node: number): readonly string[] {
  const excuses = excusesOf(record, node);
  const extended = longLeases(record, node);
  const { frames, stamps } = signsOfLife(record, node);
  return withoutMajority(record, node).flatMap((period) => {
    const mustBeSilent = { ...period, fromAt: period.fromAt + record.timeouts.leaseMs + MARGIN_MS };
    const lastOf = (times: readonly number[], excused: readonly Period[]) =>
      times.findLast(
        (at) => contains(mustBeSilent, at) && !excused.some((excuse) => contains(excuse, at)),
      );
    const since = `node${node} had no majority since ${moment(record, period.fromAt)}`;
    const answeredAt = lastOf(frames, [...excuses.answers, ...extended]);
    const wroteAt = canFreeze(record, node, period)
      ? lastOf(stamps, [...excuses.runs, ...extended, ...gracefulStops(record, node)])
      : undefined;
    return [
      ...(answeredAt === undefined
        ? []
        : [`${since}, and still answered at ${moment(record, answeredAt)}`]),
      ...(wroteAt === undefined
        ? []
        : [`${since}, and its application ran at ${moment(record, wroteAt)}`]),
    ];
  });
}

/**
 * A daemon restart or a disarm gives the owner one extended lease (docs/reference/guarantees.md). The history shows
 * that lease only some time after its beginning, and a cut may keep the line back. So the lease also counts from its
 * cause on.
 */
function longLeases({ log, journal, timeouts, toAt }: Recording, node: number): readonly Period[] {
  const news = log.filter((entry) => !isReplayed(entry));
  const linesOf = (event: string) =>
    news.filter((entry) => entry.event === event && entry.facts['node'] === `node${node}`);
  const [grants, ends] = [linesOf('history: extended'), linesOf('history: extension-ended')];
  const causes = [
    ...journal
      .filter((entry) => entry.kind === 'daemon-started' && entry.node === node)
      .map(({ fromAt }) => ({ at: fromAt, isRestart: true })),
    ...news
      .filter(({ event }) => event === 'history: disarmed')
      .map(({ at }) => ({ at, isRestart: false })),
  ];
  const beginnings = [
    ...causes.filter((cause) => [...grants, ...ends].some(({ at }) => at >= cause.at)),
    ...grants.map(({ at, facts }) => ({ at, isRestart: /restart/.test(String(facts['detail'])) })),
  ];
  return beginnings.map(({ at, isRestart }) => {
    const endedAt = ends.find((end) => end.at >= at)?.at ?? toAt;
    const overAt = isRestart ? Math.min(endedAt, at + LONGEST_STAY_MS) : endedAt;
    // An ordinary lease may follow it.
    return { fromAt: at, untilAt: overAt + timeouts.leaseMs + MARGIN_MS };
  });
}

/** A disk-fenced group may stop gracefully without a majority (docs/reference/guarantees.md). */
function gracefulStops({ log, groups, toAt }: Recording, node: number): readonly Period[] {
  const own = log.filter((entry) => entry.node === node);
  return groups
    .filter(({ luns }) => luns.length > 0)
    .flatMap(({ name }) => {
      const timesOf = (phase: string) =>
        own.flatMap(({ event, at }) => (event === `group ${name} is ${phase} here` ? at : []));
      return timesOf('stopping').map((at) => ({
        fromAt: at - MARGIN_MS,
        untilAt: timesOf('down').find((downAt) => downAt >= at) ?? toAt,
      }));
    });
}

/** When the node was heard, and when its stampers gave a write to the kernel. */
function signsOfLife({ heard, landings }: Recording, node: number) {
  const offsets = clockOffsets(landings);
  return {
    frames: heard.flatMap(({ guest, at }) => (guest === node ? at : [])),
    stamps: landings.flatMap(({ stamp }) =>
      stamp.node === node ? stamp.guestMs + (offsets.get(stamp.epoch) ?? 0) : [],
    ),
  };
}

/** The kernel silences an address by itself, but only the daemon or the guardian can stop an application. */
function canFreeze(record: Recording, node: number, period: Period): boolean {
  const isOut = (process: string) =>
    record.journal.some(
      (entry) =>
        'process' in entry &&
        entry.process === process &&
        entry.node === node &&
        overlap(periodOf(entry, record), period, record.timeouts.leaseMs),
    );
  return !isOut('daemon') || !isOut('guardian');
}

/** The periods in which a node had no majority for certain. */
export function withoutMajority(record: Recording, node: number): readonly Period[] {
  const entries = record.journal.map((entry) => ({ entry, ...effectOf(entry, record) }));
  const changes = [...new Set(entries.flatMap(({ fromAt, untilAt }) => [fromAt, untilAt]))].sort(
    (a, b) => a - b,
  );
  const periods: Period[] = [];
  for (const [index, fromAt] of changes.entries()) {
    const untilAt = changes[index + 1];
    const lasting = entries.filter((span) => span.fromAt <= fromAt && fromAt < span.untilAt);
    if (
      untilAt === undefined ||
      mayHaveMajority(
        record,
        lasting.map(({ entry }) => entry),
        node,
      )
    )
      continue;
    const earlier = periods.at(-1)?.untilAt === fromAt ? periods.pop() : undefined;
    periods.push({ fromAt: earlier?.fromAt ?? fromAt, untilAt });
  }
  return periods;
}

/** A daemon that was stopped is missing until the next one starts. That start also ends a hang. */
function effectOf(entry: JournalEntry, record: Recording): Period {
  const period = periodOf(entry, record);
  if (!lacksDaemon(entry)) return period;
  const nextStart = record.log.find(
    ({ node, event, at }) => node === entry.node && event === 'starting' && at >= entry.fromAt,
  );
  const latestAt = entry.kind === 'hung' ? period.untilAt : record.toAt;
  return { ...period, untilAt: Math.min(latestAt, nextStart?.at ?? latestAt) };
}

function lacksDaemon(entry: JournalEntry): entry is JournalEntry & { readonly node: number } {
  return entry.kind === 'daemon-stopped' || (entry.kind === 'hung' && entry.process === 'daemon');
}

function mayHaveMajority(
  { nodes, hasWitness, isRouted }: Recording,
  lasting: readonly JournalEntry[],
  node: number,
): boolean {
  const isUp = (id: number) =>
    !lasting.some(
      (entry) =>
        'node' in entry && entry.node === id && (AWAY.includes(entry.kind) || lacksDaemon(entry)),
    );
  const sends = (from: number, to: number, network: number) =>
    isUp(from) && isUp(to) && passes(lasting, from, to, network);
  const reachesWitness = (id: number) =>
    sends(id, STORAGE.node, STORAGE.network) && sends(STORAGE.node, id, STORAGE.network);
  if (hasWitness && reachesWitness(node)) return true;
  const reaches = (from: number, to: number) =>
    isRouted
      ? sends(from, to, 1) && sends(from, to, PUBLIC)
      : INTERCONNECTS.some((network) => sends(from, to, network));
  const reachedFrom = (first: number) => {
    const reached = new Set([first]);
    // A set also visits what is added during the loop.
    for (const from of reached) for (const to of nodes) if (reaches(from, to)) reached.add(to);
    return reached;
  };
  const connected = [...reachedFrom(node)].filter((other) => reachedFrom(other).has(node));
  return connected.length > nodes.length / 2;
}

function passes(
  lasting: readonly JournalEntry[],
  from: number,
  to: number,
  network: number,
): boolean {
  return !lasting.some((entry) => {
    if (entry.kind !== 'cut' || entry.cut.network !== network) return false;
    const { cut } = entry;
    if ('between' in cut) return cut.between.includes(from) && cut.between.includes(to);
    if (cut.lossPercent !== undefined) return false;
    return (
      (cut.guest === from && cut.direction !== 'to-guest') ||
      (cut.guest === to && cut.direction !== 'from-guest')
    );
  });
}
