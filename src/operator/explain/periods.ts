/**
 * Turns the history into a group's periods of service and its outages, for the dashboard and `holdfast timeline`.
 *
 * An outage counts from the last moment at which the group is known to have served. The entry that ends a service says
 * when that was (`unservedMs`). If its proposer did not know, another node may add it (`last-served`). If none
 * does, the outage began at an *unknown* time between the group's last report of service and that entry.
 */

import type { HistoryEntry } from '../../cluster/state.ts';
import { durationText } from '../../lib/duration.ts';
import { showsDeath } from '../../lib/evidence.ts';
import type { Epoch, Millis } from '../../lib/ids.ts';
import type { GroupStatus, Timeline } from '../api/operator.ts';
import { isPlannedRelease } from './planned.ts';
import { servesClients } from './problem-line.ts';

/** Times are those of the wall clock. `endMs` is null while the period lasts. */
type Span = Readonly<{ startMs: number; endMs: number | null }>;
type Service = Span & Readonly<{ kind: 'served'; owner: string }>;

export type Outage = Span &
  Readonly<{
    kind: 'outage';
    isPlanned: boolean;
    /** Null: the group had not served before. */
    from: string | null;
    to: string | null;
    /** Before this time, the group may have served. Null: that holds for the whole period. */
    knownFromMs: number | null;
    /** The epoch whose takeover has ended it. */
    endedBy?: Epoch;
  }>;

export type Period = Service | Outage;

export type Past = Readonly<{
  /** The entries of one group, oldest first. */
  entries: readonly HistoryEntry[];
  /** The time of the oldest entry that the cluster's history still has. */
  oldestMs: number;
  /** The node that serves the group now. It counts only if the history has forgotten since when. */
  owner: string | null;
  /** The group should run, and no node can start it. A refusal leaves no entry, so the history does not say so. */
  isBlocked?: boolean;
}>;

/** Oldest first. A time about which the history says nothing has no period. */
export function periodsOf({ entries, oldestMs, owner, isBlocked }: Past): readonly Period[] {
  const own = entries.slice(entries.findLastIndex(({ event }) => event === 'deleted') + 1);
  const forgotten = ownerBefore(own, owner);
  const periods = new Periods();
  if (forgotten !== null) periods.serve(forgotten, oldestMs);
  for (const entry of own) periods.follow(withLateDate(entry, own));
  if (isBlocked && periods.all.at(-1)?.kind !== 'served')
    periods.fail(own.at(-1)?.atMs ?? oldestMs);
  return periods.all;
}

/**
 * Adds what the history cannot know yet: the group is not served now, or no node can tell.
 * `atMs` is the time of the status, and `isQuorate` says whether its node had a majority. `oldestMs` is as in `Past`.
 */
export function withPresent(
  past: readonly Period[],
  group: Pick<GroupStatus, 'served' | 'stalled' | 'unservedMs'>,
  { atMs, oldestMs, isQuorate }: Readonly<{ atMs: number; oldestMs: number; isQuorate: boolean }>,
): readonly Period[] {
  const last = past.at(-1);
  // A new daemon without a majority cannot tell which entries of its log are committed.
  if (last === undefined && !isQuorate)
    return [{ ...openOutage(null, oldestMs), knownFromMs: null }];
  if (last?.kind !== 'served' || servesClients(group)) return past;
  const { unservedMs } = group;
  const startMs = Math.max(last.startMs, atMs - (unservedMs ?? Infinity));
  const knownFromMs = isQuorate && typeof unservedMs === 'number' ? startMs : null;
  const outage = { ...openOutage(last.owner, startMs), knownFromMs };
  return [...past.slice(0, -1), { ...last, endMs: startMs }, outage];
}

function openOutage(from: string | null, startMs: number): Outage {
  const span = { startMs, endMs: null, knownFromMs: startMs };
  return { kind: 'outage', isPlanned: false, from, to: null, ...span };
}

function withLateDate(entry: HistoryEntry, entries: readonly HistoryEntry[]): HistoryEntry {
  if (entry.unservedMs !== null || entry.atMs === undefined) return entry;
  // An assignment has the new epoch, and every other entry the one that has served.
  const isAbout = ({ epoch }: HistoryEntry) =>
    entry.event === 'assigned' ? epoch < entry.epoch : epoch === entry.epoch;
  const { atMs, unservedMs } =
    entries.find(
      (late) => late.event === 'last-served' && late.index > entry.index && isAbout(late),
    ) ?? {};
  if (atMs === undefined || typeof unservedMs !== 'number') return entry;
  return { ...entry, unservedMs: unservedMs - (atMs - entry.atMs) };
}

/** The node that served the group when the history begins. Null: none did, or the history does not say. */
function ownerBefore(entries: readonly HistoryEntry[], owner: string | null): string | null {
  const first = entries.find(({ event }) => event === 'serving' || ENDINGS.includes(event));
  if (first === undefined) return owner;
  if (first.event === 'released') return first.from;
  // Only an entry that ends a service has a date. Without one, the group may have been down for long.
  if (first.unservedMs === undefined && detectionMs(first) === undefined) return null;
  return first.event === 'assigned' ? first.from : first.node;
}

const ENDINGS: readonly HistoryEntry['event'][] = [
  'released',
  'assigned',
  'stopped',
  'takeover-failed',
  'expired',
];

/** If a start waits longer for its owner, no node could take the group. */
const USUAL_START_WAIT_MS: Millis = 5_000;

/** Collects the periods of one group, entry by entry. */
class Periods {
  readonly all: Period[] = [];
  private servedEpoch: Epoch = 0;
  /** The date of the newest `assigned`. */
  private assignedMs: number | null = null;
  /** What the entries so far say about the beginning of the open outage. */
  private beginning: 'undated' | 'unknown' | 'known' = 'undated';
  /** The open outage is a stop that lasts until an operator ends it. */
  private isStop = false;
  /** When an operator has ordered the end of that stop. */
  private startOrderedMs: number | null = null;

  serve(owner: string, startMs: number): void {
    this.all.push({ kind: 'served', owner, startMs, endMs: null });
  }

  follow(entry: HistoryEntry): void {
    const { event, epoch, node, atMs } = entry;
    if (atMs === undefined) return;
    if (event === 'mode') this.startOrderedMs = entry.detail.startsWith('online,') ? atMs : null;
    else if (event === 'resumed') this.interrupt(entry, atMs);
    // An older epoch may report its stop after the next owner has begun to serve.
    else if (ENDINGS.includes(event) && epoch >= this.servedEpoch) this.end(entry, atMs);
    else if (event === 'serving' && node !== null && entry.upTo === undefined) {
      this.close(atMs, { to: node, endedBy: epoch });
      this.serve(node, atMs);
      this.servedEpoch = epoch;
    }
  }

  private close(endMs: number, change: Partial<Outage> = {}): void {
    const last = this.all.pop();
    if (last === undefined) return;
    const ended = { ...last, endMs: Math.max(last.startMs, endMs) };
    this.all.push(ended.kind === 'outage' ? { ...ended, ...change, kind: 'outage' } : ended);
  }

  private end(entry: HistoryEntry, atMs: number): void {
    const { event, reason } = entry;
    const last = this.all.at(-1);
    if (last?.kind === 'served') {
      const isPlanned = isPlannedRelease(entry);
      this.close(atMs);
      this.all.push({ ...openOutage(last.owner, atMs), isPlanned });
      this.beginning = 'undated';
      this.isStop = isPlanned && reason === 'boot';
      this.startOrderedMs = null;
    }
    // The owner may know more than the leader: that its application had hung, for example.
    const mayRefine = this.beginning === 'known' && typeof entry.unservedMs === 'number';
    if (this.beginning === 'undated' || mayRefine) this.date(entry, atMs);
    if (event === 'takeover-failed') this.fail(this.assignedMs ?? atMs);
    if (event === 'assigned') this.assign(entry, atMs);
  }

  private assign({ evidence }: HistoryEntry, atMs: number): void {
    this.assignedMs = atMs;
    const orderedMs = this.startOrderedMs ?? atMs;
    const hasFailed = this.isStop
      ? atMs - orderedMs > USUAL_START_WAIT_MS
      : evidence !== null && showsDeath(evidence);
    if (hasFailed) this.fail(orderedMs);
  }

  /** Moves the beginning of the open outage to where the entry puts it. */
  private date(entry: HistoryEntry, atMs: number): void {
    const [served, outage] = this.all.slice(-2);
    const unservedMs = entry.unservedMs === undefined ? detectionMs(entry) : entry.unservedMs;
    if (served?.kind !== 'served' || outage?.kind !== 'outage' || unservedMs === undefined) return;
    const lastServedMs = Math.min(outage.startMs, atMs - (unservedMs ?? Infinity));
    const startMs = Math.max(served.startMs, lastServedMs);
    const knownFromMs = unservedMs === null ? Math.max(startMs, outage.startMs) : startMs;
    this.all.splice(-2, 2, { ...served, endMs: startMs }, { ...outage, startMs, knownFromMs });
    this.beginning = unservedMs === null ? 'unknown' : 'known';
  }

  /** A start that fails is an outage, also if the group has never served, or was stopped on purpose before. */
  fail(sinceMs: number): void {
    const last = this.all.at(-1);
    if (last?.kind === 'outage' && !this.isStop) {
      this.all.splice(-1, 1, { ...last, isPlanned: false });
      return;
    }
    const startMs = Math.max(sinceMs, last?.startMs ?? 0);
    this.close(startMs);
    this.all.push(openOutage(null, startMs));
    this.isStop = false;
  }

  /** Cuts an interruption out of the service in which it began. Its entry may come after later ones. */
  private interrupt({ unservedMs, interruption }: HistoryEntry, atMs: number): void {
    if (interruption === undefined) return;
    const { lastedMs, isPlanned, count } = interruption;
    const beganMs = atMs - (unservedMs ?? lastedMs);
    const at = this.all.findLastIndex(
      ({ kind, startMs }) => kind === 'served' && startMs <= beganMs + lastedMs,
    );
    const served = this.all[at];
    if (served?.kind !== 'served') return;
    const within = (ms: number) => Math.min(Math.max(ms, served.startMs), served.endMs ?? Infinity);
    const [startMs, endMs] = [within(beganMs), within(beganMs + lastedMs)];
    const { owner } = served;
    const knownFromMs = count === 1 ? startMs : null;
    const outage = { ...openOutage(owner, startMs), endMs, isPlanned, to: owner, knownFromMs };
    this.all.splice(at, 1, { ...served, endMs: startMs }, outage, { ...served, startMs: endMs });
  }
}

/** An entry of release 0.2.0 has no `unservedMs`, but an assignment says how long the detection took. */
function detectionMs({ event, timings }: HistoryEntry): Millis | undefined {
  const phases = timings.filter(({ phase }) => phase === 'detect' || phase === 'elect');
  if (event !== 'assigned' || phases.length === 0) return undefined;
  return phases.reduce((sum, { durationMs }) => sum + durationMs, 0);
}

export type OutageLength = Pick<NonNullable<Timeline['outage']>, 'knownMs' | 'unknownMs'>;

export function lengthOf({ startMs, endMs, knownFromMs }: Outage, nowMs: number): OutageLength {
  const totalMs = Math.max(0, (endMs ?? nowMs) - startMs);
  const unknownMs = Math.min(totalMs, (knownFromMs ?? Infinity) - startMs);
  return { knownMs: totalMs - unknownMs, unknownMs };
}

/** `6.9 s`, or `up to 41 s` if a part of the time is unknown. */
export function lengthText({ knownMs, unknownMs }: OutageLength): string {
  return `${unknownMs > 0 ? 'up to ' : ''}${durationText(knownMs + unknownMs)}`;
}

export function outageName({ isPlanned, from, to, endMs, knownFromMs }: Outage): string {
  if (knownFromMs === null) return endMs === null ? 'state unknown' : `interruptions on ${from}`;
  if (from === null) return to === null ? 'failed to start' : `failed starts before ${to} served`;
  if (to === null) return isPlanned ? `stopped on ${from}` : `failed on ${from}`;
  if (to === from) return `${isPlanned ? 'planned stop' : 'outage'} on ${from}`;
  return `${isPlanned ? 'switchover' : 'failover'} from ${from} to ${to}`;
}

/** The length of each outage of any group that a takeover has ended, by the epoch of that takeover. */
export function outagesByEpoch(history: readonly HistoryEntry[]): ReadonlyMap<Epoch, OutageLength> {
  const oldestMs = history[0]?.atMs ?? 0;
  const lengths = new Map<Epoch, OutageLength>();
  for (const entries of Map.groupBy(history, ({ group }) => group).values()) {
    for (const period of periodsOf({ entries, oldestMs, owner: null })) {
      if (period.kind === 'outage' && period.endedBy !== undefined)
        lengths.set(period.endedBy, lengthOf(period, period.startMs));
    }
  }
  return lengths;
}

/** The commits between the phases explain a smaller difference between a takeover and its outage. */
const NOTABLE_MS: Millis = 250;

/** Empty unless the outage was longer than the phases of the takeover show. */
export function outageSentence({ outage, totalMs }: Pick<Timeline, 'outage' | 'totalMs'>): string {
  if (outage === undefined || outage.knownMs + outage.unknownMs < totalMs + NOTABLE_MS) return '';
  return `the whole outage lasted ${lengthText(outage)}`;
}
