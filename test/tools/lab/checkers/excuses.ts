/**
 * When a former owner may still answer. Each excuse is an exception to P4 in docs/reference/guarantees.md.
 */

import type { JournalEntry } from '../journal.ts';
import { PUBLIC } from '../kernel/network.ts';
import type { Recording } from '../recording/record.ts';
import { overlap, type Period, periodOf, stalledMs } from './checker.ts';

/** "A machine that was frozen beyond its lease may also answer, for at most 50 ms." */
const BEYOND_THE_LEASE_MS = 50;

/** When a node's addresses may answer, and when its applications may run. */
export type Excuses = Readonly<Record<'answers' | 'runs', readonly Period[]>>;

/**
 * "An owner is cut off from the nodes and from the next owner's probe for its address, while its daemon does not run in
 * time. That includes a frozen machine, and a crashed daemon."
 */
export function excusesOf(record: Recording, node: number): Excuses {
  const { detectionMs, leaseMs } = record.timeouts;
  const periods = (holds: (entry: JournalEntry) => boolean) =>
    record.journal.filter(holds).map((entry) => periodOf(entry, record));
  const unreachable = periods((entry) => hidesFromProbe(record, entry, node));
  const ofOtherVoters = periods((entry) => stopsDaemon(entry) && entry.node !== node);

  const excuses = record.journal.flatMap((entry) => {
    if (!stopsDaemon(entry) || entry.node !== node || entry.kind === 'off') return [];
    const period = periodOf(entry, record);
    // A daemon that was ended is missing for longer than the instant of its end.
    const isEnded = entry.kind === 'killed' || entry.kind === 'daemon-started';
    if (!unreachable.some((other) => overlap(period, other, isEnded ? leaseMs : 0))) return [];
    // "It may answer for 1.5 × detection after the daemon continues."
    const continuedAt = period.untilAt + 1.5 * detectionMs;
    // "The end of its lease is the only bound if that daemon never continues", or if a voter's "ends or stalls".
    const isLeaseTheBound =
      isEnded || ofOtherVoters.some((other) => overlap(period, other, detectionMs));
    const leaseEndsAt = period.fromAt + leaseMs + BEYOND_THE_LEASE_MS;
    const runsUntilAt = isLeaseTheBound ? Math.max(continuedAt, leaseEndsAt) : continuedAt;
    // The kernel closes the packet filter at the end of the lease, or as soon as it runs again.
    const thawedAt = entry.kind === 'frozen' ? period.untilAt : period.fromAt;
    const filterClosesAt = Math.max(leaseEndsAt, thawedAt + BEYOND_THE_LEASE_MS);
    // A daemon does not continue while the host stalls.
    const upTo = (untilAt: number): Period => ({
      fromAt: period.fromAt,
      untilAt: untilAt + stalledMs(record, { fromAt: Math.min(period.untilAt, untilAt), untilAt }),
    });
    return { answers: upTo(Math.min(runsUntilAt, filterClosesAt)), runs: upTo(runsUntilAt) };
  });
  return { answers: excuses.map(({ answers }) => answers), runs: excuses.map(({ runs }) => runs) };
}

function stopsDaemon(entry: JournalEntry): entry is Exclude<JournalEntry, { kind: 'cut' }> {
  return entry.kind !== 'cut' && (!('process' in entry) || entry.process === 'daemon');
}

/**
 * The probe and its answer pass the cable of this node, and that of the node which takes a group over. A routed address
 * has no probe, so there it is enough that the nodes are cut off from each other.
 */
function hidesFromProbe(
  { assignments, fromAt, isRouted }: Recording,
  entry: JournalEntry,
  node: number,
): boolean {
  if (entry.kind === 'frozen') return entry.node === node;
  const networks = isRouted ? [PUBLIC, 1] : [PUBLIC];
  if (entry.kind !== 'cut' || !networks.includes(entry.cut.network)) return false;
  const ends = 'between' in entry.cut ? entry.cut.between : [entry.cut.guest];
  const successors = assignments.flatMap(({ node: owner, at }) => (at >= fromAt ? owner : []));
  return ends.some((end) => end === node || successors.includes(end));
}
