/**
 * P5: a node that has been without a majority for a lease answers for no address, and its applications do not run.
 *
 * The journal tells when a node had no majority for certain. A link counts as working if any frame can pass it, also
 * through a third node. A server that may reach the witness counts as having a majority.
 */
import type { JournalEntry } from '../journal.ts';
import { isReplayed } from '../recording/log-tail.ts';
import type { Recording } from '../recording/record.ts';
import { type Checker, contains, moment, overlap, type Period, periodOf } from './checker.ts';
import { excusesOf } from './excuses.ts';
import { clockOffsets } from './late-writes.ts';

/** The journal notes a cut just before the switch makes it, and timers are not exact. */
const MARGIN_MS = 1_000;
const INTERCONNECTS = [1, 2];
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
  // "A restart of the daemon or a disarm gives the owner one long lease" (docs/limits.md).
  const hasLongLease = record.log.some(
    (entry) =>
      entry.event === 'history: extended' &&
      entry.facts['node'] === `node${node}` &&
      !isReplayed(entry),
  );
  if (hasLongLease) return [];
  const excuses = excusesOf(record, node);
  const { frames, stamps } = signsOfLife(record, node);
  return withoutMajority(record, node).flatMap((period) => {
    const mustBeSilent = { ...period, fromAt: period.fromAt + record.timeouts.leaseMs + MARGIN_MS };
    const lastOf = (times: readonly number[]) =>
      times.findLast(
        (at) => contains(mustBeSilent, at) && !excuses.some((excuse) => contains(excuse, at)),
      );
    const since = `node${node} had no majority since ${moment(record, period.fromAt)}`;
    const answeredAt = lastOf(frames);
    const wroteAt = canFreeze(record, node, period) ? lastOf(stamps) : undefined;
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
  const entries = record.journal.map((entry) => ({ entry, ...periodOf(entry, record) }));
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

function mayHaveMajority(
  { nodes, hasWitness }: Recording,
  lasting: readonly JournalEntry[],
  node: number,
): boolean {
  const isUp = (id: number) =>
    !lasting.some(
      (entry) => (entry.kind === 'off' || entry.kind === 'frozen') && entry.node === id,
    );
  const isLinked = (a: number, b: number, network: number) =>
    isUp(a) && isUp(b) && (passes(lasting, a, b, network) || passes(lasting, b, a, network));
  if (hasWitness && isLinked(node, STORAGE.node, STORAGE.network)) return true;
  const reached = new Set([node]);
  // A set also visits what is added during the loop.
  for (const from of reached)
    for (const to of nodes)
      if (INTERCONNECTS.some((network) => isLinked(from, to, network))) reached.add(to);
  return reached.size > nodes.length / 2;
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
