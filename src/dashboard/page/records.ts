/**
 * Holds the records of the groups and volumes that the page shows now. A thousand full records are megabytes, so each
 * is loaded when it comes into sight, and again only when its own group has changed.
 */
import { messageOf } from '../../lib/error.ts';
import type { GroupStatus, OutageReport, Timeline } from '../../operator/api/operator.ts';
import { isOnItsWay, servesClients } from '../../operator/explain/problem-line.ts';
import { ask } from './daemon.ts';
import type { Facts } from './facts.ts';
import type { OutageDetails, Period } from './periods.ts';

/** What the reader has chosen in an open group or volume. `chart` is '' for the newest. */
export type Choice = Readonly<{ period: Period; chart: string }>;
export type Opened = ReadonlyMap<string, Choice>;

/** `atMs` is the time of its arrival, on the browser's wall clock. */
export type Loaded<T> = Readonly<{ kind: 'loaded'; data: T; atMs: number }>;
export type Held<T> = Loaded<T> | Readonly<{ kind: 'missing'; why: string }>;

/** A record is loaded again if its `stamp` differs. Null: the answer did not match the status. */
type Entry = Readonly<{ held: Held<unknown>; stamp: string | null; untilMs: number }>;
type Wanted = Readonly<{ path: string; stamp: string; group?: GroupStatus; hasFigures?: true }>;

/** The availability and an open outage change with time alone. */
const FRESH_MS = 10_000;

const PATHS = {
  recent: (group: string) => `/v1/groups/${group}/outages/recent`,
  details: (group: string, period: Period) => `/v1/groups/${group}/outages/${period}`,
  recoveries: (volume: string) => `/v1/volumes/${volume}/timeline`,
};

export class Records {
  readonly #entries = new Map<string, Entry>();

  recent(group: string): Held<OutageReport> {
    return this.#held(PATHS.recent(group));
  }

  details(group: string, period: Period): Held<OutageDetails> {
    return this.#held(PATHS.details(group, period));
  }

  recoveries(volume: string): Held<readonly Timeline[]> {
    return this.#held(PATHS.recoveries(volume));
  }

  /** Forgets all other records, because they would go out of date. Resolves with whether it has loaded any. */
  async update(facts: Facts, onAxis: ReadonlySet<string>, opened: Opened): Promise<boolean> {
    const wanted = wantedOf(facts, onAxis, opened);
    const paths = new Set(wanted.map(({ path }) => path));
    for (const path of this.#entries.keys()) if (!paths.has(path)) this.#entries.delete(path);
    const due = wanted.filter(({ path, stamp }) => {
      const entry = this.#entries.get(path);
      return entry?.stamp !== stamp || Date.now() > entry.untilMs;
    });
    await Promise.all(
      due.map(async (each) => this.#entries.set(each.path, await this.#load(each, facts))),
    );
    return due.length > 0;
  }

  #held<T>(path: string): Held<T> {
    const held = this.#entries.get(path)?.held as Held<T> | undefined;
    return held ?? { kind: 'missing', why: 'not loaded yet' };
  }

  async #load({ path, stamp, group, hasFigures }: Wanted, { status }: Facts): Promise<Entry> {
    try {
      const { data, appliedIndex } = await ask<OutageReport>(path);
      const atMs = Date.now();
      // The dashboard shares each answer for a moment, so this one may be older than the status.
      const agrees = group === undefined || servesClients(group) === (data.owner !== null);
      const isDown = group !== undefined && data.outages.at(-1)?.endMs === null;
      // The chart of an open outage keeps up with the axis, which counts by itself.
      const isWatched = hasFigures && isDown && group?.mode === 'online';
      const freshMs = isWatched ? 0 : hasFigures || isDown ? FRESH_MS : Infinity;
      return {
        held: { kind: 'loaded', data, atMs },
        stamp: agrees && appliedIndex >= status.appliedIndex ? stamp : null,
        untilMs: atMs + freshMs,
      };
    } catch (error) {
      // If the node has just failed, the page keeps its last state. The next status tells whether it has.
      const last = this.#entries.get(path);
      if (last !== undefined && last.stamp !== null) return { ...last, stamp: null };
      const why = `not loaded: ${messageOf(error).split('\n', 1)}`;
      return { held: { kind: 'missing', why }, stamp: null, untilMs: 0 };
    }
  }
}

function wantedOf({ status, history }: Facts, onAxis: ReadonlySet<string>, opened: Opened) {
  const { groups, volumes = [], members, quorate, mode } = status.data;
  // Each change of a record comes with an entry, or else with a new status of its group.
  const newest = new Map(history.data.map((entry) => [entry.volume ?? entry.group, entry.index]));
  const modes = [quorate, mode, members.map((member) => member.mode)];
  const ofGroup = (group: GroupStatus): readonly Wanted[] => {
    const { group: name, epoch, phase, served, stalled } = group;
    const period = opened.get(name)?.period;
    if (!onAxis.has(name) && period === undefined) return [];
    const state = [epoch, phase, served, stalled, group.mode, isOnItsWay(group, members)];
    const stamp = JSON.stringify([newest.get(name), state, modes]);
    const wanted: Wanted[] = onAxis.has(name) ? [{ path: PATHS.recent(name), stamp, group }] : [];
    if (period) wanted.push({ path: PATHS.details(name, period), stamp, group, hasFigures: true });
    return wanted;
  };
  const ofVolumes = volumes.flatMap(({ volume }): readonly Wanted[] =>
    opened.has(volume) ? [{ path: PATHS.recoveries(volume), stamp: `${newest.get(volume)}` }] : [],
  );
  return [...groups.flatMap(ofGroup), ...ofVolumes];
}
