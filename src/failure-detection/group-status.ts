/**
 * Sends a node's report about its groups in rounds, so that most heartbeats stay small.
 *
 * A round is cut into pieces that fit a heartbeat. Two rounds follow each change, and more come at growing intervals.
 * The receiver replaces a report only by a newer, complete one, so a lost piece spoils only its round.
 */
import type { Millis } from '../lib/ids.ts';
import type { Fitness, Heartbeat, LocalGroup, Piece } from './heartbeat.ts';

export type GroupStatus = Pick<Heartbeat, 'fitness' | 'groups'>;

/** Entries of each kind; with the longest names that there are they fit into one heartbeat. */
const PIECE_LENGTH = 100;
/** The receiver holds a whole round in memory, so it ignores a report about more than 6400 groups. */
const MOST_PIECES = 64;
/** A full connection drops a heartbeat. */
const ROUNDS_OF_NEWS = 2;
/** From the beginning of the last round of news to that of the first repetition. */
const REPEAT_BEATS = 10;

/** Building a report costs work for each group, so the sender reads it only when a round begins. */
export type GroupStatusSource = {
  /** Changes whenever the report does, except for its ages and the states of resources. */
  readonly revision: string;
  readonly read: () => GroupStatus;
};

type RoundTimes = { readonly heartbeatMs: Millis; readonly fitnessIntervalMs: Millis };

/** Stretches the heartbeats between two regular looks at all groups of a large cluster, up to the fitness interval. */
export function beatsBetweenLooks(beats: number, groups: number, times: RoundTimes): number {
  const mostBeats = Math.floor(times.fitnessIntervalMs / times.heartbeatMs);
  return Math.max(beats, Math.min(beats * piecesFor(groups), mostBeats));
}

/** How many heartbeats a report about so many groups takes. */
export function piecesFor(groups: number): number {
  return Math.max(1, Math.ceil(groups / PIECE_LENGTH));
}

/** The sender's side: for all peers at once, since all of them get the same heartbeats. */
export class GroupStatusSender {
  private round = 0;
  private at = 0;
  private of = 0;
  private told: GroupStatus = { fitness: [], groups: [] };
  private toldMs: Millis = 0;
  private roundsDue = ROUNDS_OF_NEWS;
  private beats = 0;
  private repeatBeats = REPEAT_BEATS;
  private revision: string | null = null;

  /** Repeats the report for a peer that may not know it. */
  again(): void {
    this.roundsDue = ROUNDS_OF_NEWS;
  }

  /** What the next heartbeat says. */
  next(
    source: GroupStatusSource,
    times: RoundTimes,
    now: Millis,
  ): GroupStatus & { readonly piece: Piece } {
    if (source.revision !== this.revision) this.roundsDue = ROUNDS_OF_NEWS;
    this.revision = source.revision;
    this.beats += 1;
    if (this.at === this.of) {
      if (this.roundsDue === 0 && this.beats < this.repeatBeats) return this.nothing();
      this.begin(source.read(), times, now);
    }
    const piece = { round: this.round, at: this.at, of: this.of };
    this.at += 1;
    const from = piece.at * PIECE_LENGTH;
    const agedMs = now - this.toldMs;
    const fitness = this.told.fitness.slice(from, from + PIECE_LENGTH);
    return {
      fitness: fitness.map((one) => ({ ...one, ageMs: one.ageMs + agedMs })),
      groups: this.told.groups.slice(from, from + PIECE_LENGTH),
      piece,
    };
  }

  /** An empty piece, for a heartbeat that goes to only some peers. */
  nothing(): GroupStatus & { readonly piece: Piece } {
    return { fitness: [], groups: [], piece: { round: this.round, at: 0, of: 0 } };
  }

  /** A change does not interrupt a round, or frequent changes would let no round finish. */
  private begin(words: GroupStatus, times: RoundTimes, now: Millis): void {
    const length = Math.max(words.fitness.length, words.groups.length);
    const mostBeats = beatsBetweenLooks(REPEAT_BEATS, length, times);
    this.repeatBeats =
      this.roundsDue > 0 ? REPEAT_BEATS : Math.min(2 * this.repeatBeats, mostBeats);
    this.roundsDue = Math.max(0, this.roundsDue - 1);
    this.told = words;
    this.toldMs = now;
    this.beats = 0;
    this.round += 1;
    this.at = 0;
    this.of = piecesFor(length);
  }
}

/** A heartbeat without a piece carries the whole report. */
const WHOLE: Piece = { round: 0, at: 0, of: 1 };

type Verified = Omit<Fitness, 'ageMs'> & { readonly verifiedMs: Millis };
type Known = { readonly fitness: readonly Verified[]; readonly groups: readonly LocalGroup[] };

/** The receiver's side, of one life of one peer. */
export class GroupStatusReceiver {
  private known: Known = { fitness: [], groups: [] };
  private building: (Known & { readonly round: number; readonly next: number }) | null = null;

  /** Returns whether the report has changed. */
  hear({ fitness, groups, piece = WHOLE }: Heartbeat, now: Millis): boolean {
    const { round, at, of } = piece;
    if (of === 0 || of > MOST_PIECES) return false;
    if (of > 1 && Math.max(fitness.length, groups.length) > PIECE_LENGTH) return false;
    const said = {
      fitness: fitness.map(({ ageMs, ...one }) => ({ ...one, verifiedMs: now - ageMs })),
      groups,
    };
    const before = at === 0 ? { fitness: [], groups: [], round, next: 0 } : this.building;
    this.building = null;
    if (before === null || before.round !== round || before.next !== at) return false;
    const soFar = {
      fitness: [...before.fitness, ...said.fitness],
      groups: [...before.groups, ...said.groups],
    };
    if (at + 1 < of) {
      this.building = { ...soFar, round, next: at + 1 };
      return false;
    }
    const isNews = !isSame(this.known, soFar);
    this.known = soFar;
    return isNews;
  }

  words(now: Millis): GroupStatus {
    const { fitness, groups } = this.known;
    return {
      fitness: fitness.map(({ verifiedMs, ...one }) => ({ ...one, ageMs: now - verifiedMs })),
      groups,
    };
  }
}

type Ageless = {
  readonly fitness: readonly Omit<Fitness, 'ageMs'>[];
  readonly groups: readonly LocalGroup[];
};

/** Ignores the ages, which always grow. */
function isSame(one: Ageless, other: Ageless): boolean {
  return (
    one.fitness.length === other.fitness.length &&
    one.groups.length === other.groups.length &&
    one.fitness.every((a, i) => {
      const b = other.fitness[i];
      return a.group === b?.group && a.fit === b.fit && a.code === b.code;
    }) &&
    one.groups.every((a, i) => {
      const b = other.groups[i];
      return a.group === b?.group && a.epoch === b.epoch && a.state === b.state;
    })
  );
}
