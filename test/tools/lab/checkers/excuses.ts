/** When a former owner may still answer. Each excuse is an exception to P4 in docs/limits.md, "The promises". */
import type { JournalEntry } from '../journal.ts';
import type { Recording } from '../recording/record.ts';
import { overlap, type Period, periodOf } from './checker.ts';

/** "A machine that was frozen beyond its lease may also answer, for at most 50 ms." */
const BEYOND_THE_LEASE_MS = 50;

/**
 * "An owner is cut off from the nodes and from the next owner's probe for its address, while its daemon does not run in
 * time. That includes a frozen machine, and a crashed daemon."
 */
export function excusesOf(record: Recording, node: number): readonly Period[] {
  const { detectionMs, leaseMs } = record.timeouts;
  const periods = (holds: (entry: JournalEntry) => boolean) =>
    record.journal.filter(holds).map((entry) => periodOf(entry, record));
  const unreachable = periods((entry) => hidesFromProbe(entry, node));
  const ofOtherVoters = periods((entry) => stopsDaemon(entry) && entry.node !== node);

  return record.journal.flatMap((entry) => {
    if (!stopsDaemon(entry) || entry.node !== node || entry.kind === 'off') return [];
    const period = periodOf(entry, record);
    // A daemon that was ended is missing for longer than the instant of its end.
    const isEnded = entry.kind === 'killed' || entry.kind === 'daemon-started';
    if (!unreachable.some((other) => overlap(period, other, isEnded ? leaseMs : 0))) return [];
    // "It may answer for 1.5 × detection after the daemon continues."
    const continuedAt = period.untilAt + 1.5 * detectionMs;
    // "The end of its lease is the only bound if that daemon never continues", or if a voter's "ends or stands still".
    const isLeaseTheBound =
      isEnded || ofOtherVoters.some((other) => overlap(period, other, detectionMs));
    const leaseEndsAt = period.fromAt + leaseMs + BEYOND_THE_LEASE_MS;
    const untilAt = isLeaseTheBound ? Math.max(continuedAt, leaseEndsAt) : continuedAt;
    return { fromAt: period.fromAt, untilAt: untilAt + stalledMs(record, period.untilAt, untilAt) };
  });
}

function stopsDaemon(entry: JournalEntry): entry is Exclude<JournalEntry, { kind: 'cut' }> {
  return entry.kind !== 'cut' && (!('process' in entry) || entry.process === 'daemon');
}

function hidesFromProbe(entry: JournalEntry, node: number): boolean {
  if (entry.kind === 'frozen') return entry.node === node;
  // The cut of any cable to the public switch may have swallowed the probe, or its answer.
  return entry.kind === 'cut' && entry.cut.network === 3;
}

/** A daemon does not continue while the host stalls. */
function stalledMs({ stalls }: Recording, fromAt: number, untilAt: number): number {
  return stalls
    .filter((stall) =>
      overlap({ ...stall, untilAt: stall.fromAt + stall.durationMs }, { fromAt, untilAt }),
    )
    .reduce((sum, { durationMs }) => sum + durationMs, 0);
}
