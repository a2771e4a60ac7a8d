/**
 * Turns the history into each group's periods of service and its outages, and chooses the time axis for them.
 * It uses no DOM, so its tests need no browser.
 *
 * The history only has what a majority has committed. So an outage that changes no epoch, such as a lease that lapses
 * and is renewed, has no period here.
 */
import type { HistoryEntry } from '../../../cluster/state.ts';
import type { GroupStatus, Timeline } from '../../api/operator.ts';

/** Times are those of the wall clock. `endMs` is null while the period lasts. */
export type Period = Readonly<
  { startMs: number; endMs: number | null } & (
    | { kind: 'served'; owner: string }
    | { kind: 'outage'; isPlanned: boolean; from: string; to: string | null }
  )
>;
export type Outage = Extract<Period, { kind: 'outage' }>;

export type Past = Readonly<{
  /** The entries and the timelines of one group, oldest first. */
  entries: readonly HistoryEntry[];
  timelines: readonly Timeline[];
  /** The time of the oldest entry that the cluster's history still has. */
  oldestMs: number;
}>;

/** Oldest first. A time about which the history says nothing has no period. */
export function periodsOf(
  status: Pick<GroupStatus, 'served' | 'owner'>,
  { entries, timelines, oldestMs }: Past,
): readonly Period[] {
  const periods: Period[] = [];
  let servedEpoch = 0;
  const endLast = (endMs: number, change = {}) => {
    const last = periods.pop();
    if (last !== undefined)
      periods.push({ ...last, endMs: Math.max(last.startMs, endMs), ...change });
  };
  const forgottenOwner = ownerBefore(entries, status);
  if (forgottenOwner !== null)
    periods.push({ kind: 'served', owner: forgottenOwner, startMs: oldestMs, endMs: null });

  for (const entry of entries) {
    const { event, epoch, node, atMs } = entry;
    const last = periods.at(-1);
    if (atMs === undefined) continue;
    if (event === 'deleted') {
      periods.length = 0;
    } else if (last?.kind === 'served' && endsService(entry, servedEpoch)) {
      endLast(atMs);
      const isPlanned = event === 'released' && entry.reason !== 'failover';
      periods.push({
        kind: 'outage',
        isPlanned,
        from: last.owner,
        to: null,
        startMs: atMs,
        endMs: null,
      });
    } else if (event === 'serving' && node !== null && entry.upTo === undefined) {
      endLast(atMs, last?.kind === 'outage' ? { to: node } : {});
      periods.push({ kind: 'served', owner: node, startMs: atMs, endMs: null });
      servedEpoch = epoch;
      const totalMs = timelines.find((timeline) => timeline.epoch === epoch)?.totalMs ?? 0;
      if (last?.kind === 'outage') backdateOutage(periods, atMs - totalMs);
    }
  }
  return periods;
}

/** The node that served the group when the history begins. Null: none did, or the history does not say. */
function ownerBefore(
  entries: readonly HistoryEntry[],
  { served, owner }: Pick<GroupStatus, 'served' | 'owner'>,
): string | null {
  const first = entries.find((entry) => entry.event === 'serving' || endsService(entry, 0));
  if (first === undefined) return served ? owner : null;
  return first.event === 'assigned' || first.event === 'released' ? first.from : null;
}

function endsService({ event, epoch }: HistoryEntry, servedEpoch: number): boolean {
  // An older epoch may report its stop after the next owner has begun to serve.
  if (event === 'stopped') return epoch >= servedEpoch;
  return ['released', 'assigned', 'takeover-failed', 'expired'].includes(event);
}

/** The first entry about a failure comes only after its detection, but the timeline includes that phase. */
function backdateOutage(periods: Period[], failedMs: number): void {
  const [served, outage] = periods.slice(-3);
  if (served?.kind !== 'served' || outage?.kind !== 'outage') return;
  const startMs = Math.max(served.startMs, Math.min(outage.startMs, failedMs));
  periods.splice(-3, 2, { ...served, endMs: startMs }, { ...outage, startMs });
}

export function outageName({ isPlanned, from, to }: Outage): string {
  if (to === null) return isPlanned ? `stopped on ${from}` : `failed on ${from}`;
  if (to === from) return `${isPlanned ? 'planned stop' : 'outage'} on ${from}`;
  return `${isPlanned ? 'switchover' : 'failover'} from ${from} to ${to}`;
}

export type Axis = Readonly<{ lengthMs: number; labels: readonly string[] }>;

const UNIT_MS = { s: 1_000, min: 60_000, h: 3_600_000, d: 86_400_000 } as const;
/** Each axis has four steps of this size. */
const STEPS = [
  [5, 's'],
  [10, 's'],
  [30, 's'],
  [1, 'min'],
  [5, 'min'],
  [15, 'min'],
  [1, 'h'],
  [6, 'h'],
  [1, 'd'],
  [7, 'd'],
] as const;
const RECENT_PERIODS = 10;

/** The shortest axis that ends now and shows the starts of the ten newest periods. It covers four weeks at most. */
export function axisFor(periods: readonly Period[], nowMs: number): Axis {
  const starts = periods.map(({ startMs }) => startMs).sort((a, b) => a - b);
  const wantedMs = nowMs - (starts.slice(-RECENT_PERIODS)[0] ?? nowMs);
  const [count, unit] = STEPS.find(([n, name]) => 4 * n * UNIT_MS[name] >= wantedMs) ?? [7, 'd'];
  const labels = [4, 3, 2, 1].map((steps) => `${steps * count} ${unit} ago`);
  return { lengthMs: 4 * count * UNIT_MS[unit], labels: [...labels, 'now'] };
}
