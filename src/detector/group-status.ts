/**
 * Sends a node's report about its groups, so that most heartbeats stay small.
 *
 * - A change of one group travels as *news*, in each of the next ten heartbeats.
 * - The whole report travels in *rounds*, cut into pieces that fit a heartbeat. Two rounds follow a change that is too
 *   large for news, and more come at intervals. A lost piece spoils only its round.
 */
import type { GroupId, Millis } from '../lib/ids.ts';
import { valuesAt } from '../lib/map.ts';
import type { GroupNews, Heartbeat, LocalGroup, Piece, Preflight } from './heartbeat.ts';

export type GroupStatus = Pick<Heartbeat, 'preflight' | 'groups'>;
type ReportPiece = GroupStatus & Pick<Heartbeat, 'news'> & { readonly piece: Piece };

/** Entries of each kind; with the longest names that there are they fit into one heartbeat. */
const PIECE_LENGTH = 100;
/** The receiver holds a whole round in memory, so it ignores a report about more than 6400 groups. */
const MOST_PIECES = 64;
const MOST_GROUPS = MOST_PIECES * PIECE_LENGTH;
/** Groups in the news of one heartbeat. */
const MOST_NEWS = 32;
/** A full connection drops a heartbeat. */
const ROUNDS_AFTER_CHANGE = 2;
/** How long news lasts, and the longest pause after each piece of a regular round. */
const REPEAT_BEATS = 10;

export type GroupStatusSource = {
  /** A change of this text changes what the report says about all groups. */
  readonly revision: string;
  /** Without `only`, it costs work for each group. */
  readonly read: (only?: readonly GroupId[]) => GroupStatus;
};

type RoundTimeouts = { readonly heartbeatMs: Millis; readonly preflightIntervalMs: Millis };

/**
 * The heartbeats between two regular looks at all groups: more in a large cluster, and at most a preflight interval.
 */
export function beatsBetweenLooks(beats: number, groups: number, timeouts: RoundTimeouts): number {
  const mostBeats = Math.floor(timeouts.preflightIntervalMs / timeouts.heartbeatMs);
  return Math.max(1, Math.min(beats * piecesFor(groups), mostBeats));
}

/** How many heartbeats a report about this many groups takes. */
export function piecesFor(groups: number): number {
  return Math.max(1, Math.ceil(groups / PIECE_LENGTH));
}

/** The sender's side: for all peers at once, since all of them get the same heartbeats. */
export class GroupStatusSender {
  private round = 0;
  private at = 0;
  private of = 0;
  private told: GroupStatus = { preflight: [], groups: [] };
  private toldMs: Millis = 0;
  private roundsDue = ROUNDS_AFTER_CHANGE;
  private isRoundNews = false;
  private beats = 0;
  private repeatBeats = REPEAT_BEATS;
  private revision: string | null = null;
  /** For how many more heartbeats each group is news. */
  private readonly news = new Map<GroupId, number>();

  /** The peers lack a part of the report, so the next heartbeat should leave soon. */
  isBehind(revision: string): boolean {
    const isTelling = this.roundsDue > 0 || (this.isRoundNews && this.at < this.of);
    return isTelling || revision !== this.revision;
  }

  /** Repeats the report for a peer that may not know it. */
  again(): void {
    this.roundsDue = ROUNDS_AFTER_CHANGE;
  }

  /** The group stays news until the current round has ended, because that round says something older. */
  changed(group: GroupId): void {
    if (this.news.size >= MOST_NEWS && !this.news.has(group)) this.again();
    else this.news.set(group, Math.max(REPEAT_BEATS, this.of - this.at));
  }

  /** What the next heartbeat says. */
  next(source: GroupStatusSource, timeouts: RoundTimeouts, now: Millis): ReportPiece {
    const piece = this.nextPiece(source, timeouts, now);
    return this.news.size === 0 ? piece : { ...piece, news: this.nextNews(source) };
  }

  /** An empty piece, for a heartbeat that goes to only some peers. */
  nothing(): ReportPiece {
    return { preflight: [], groups: [], piece: { round: this.round, at: 0, of: 0 } };
  }

  private nextNews(source: GroupStatusSource): readonly GroupNews[] {
    const names = [...this.news.keys()];
    for (const [group, beats] of this.news) {
      if (beats > 1) this.news.set(group, beats - 1);
      else this.news.delete(group);
    }
    return names.map((group) => {
      const {
        preflight: [preflight],
        groups: [local],
      } = source.read([group]);
      return { group, ...(preflight && { preflight }), ...(local && { local }) };
    });
  }

  private nextPiece(source: GroupStatusSource, timeouts: RoundTimeouts, now: Millis): ReportPiece {
    if (source.revision !== this.revision) this.roundsDue = ROUNDS_AFTER_CHANGE;
    this.revision = source.revision;
    this.beats += 1;
    if (this.at === this.of) {
      if (this.roundsDue === 0 && this.beats < this.repeatBeats) return this.nothing();
      this.begin(source.read(), timeouts, now);
    }
    const piece = { round: this.round, at: this.at, of: this.of };
    this.at += 1;
    const from = piece.at * PIECE_LENGTH;
    const agedMs = now - this.toldMs;
    const preflight = this.told.preflight.slice(from, from + PIECE_LENGTH);
    return {
      preflight: preflight.map((check) => ({ ...check, ageMs: check.ageMs + agedMs })),
      groups: this.told.groups.slice(from, from + PIECE_LENGTH),
      piece,
    };
  }

  /** A change does not interrupt a round, or frequent changes would let no round finish. */
  private begin(status: GroupStatus, timeouts: RoundTimeouts, now: Millis): void {
    const length = Math.max(status.preflight.length, status.groups.length);
    this.repeatBeats = beatsBetweenLooks(REPEAT_BEATS, length, timeouts);
    this.isRoundNews = this.roundsDue > 0;
    this.roundsDue = Math.max(0, this.roundsDue - 1);
    this.told = status;
    this.toldMs = now;
    this.beats = 0;
    this.round += 1;
    this.at = 0;
    this.of = piecesFor(length);
  }
}

/** A heartbeat without a piece carries the whole report. */
const WHOLE: Piece = { round: 0, at: 0, of: 1 };

type Verified = Omit<Preflight, 'ageMs'> & { readonly verifiedMs: Millis };
/** What a peer has said about one group. */
type Entry = { readonly preflight?: Verified | undefined; readonly local?: LocalGroup | undefined };
type Report = Map<GroupId, Entry>;

/** The receiver's side, of one life of one peer. */
export class GroupStatusReceiver {
  private known: Report = new Map();
  private building: {
    readonly report: Report;
    readonly round: number;
    readonly next: number;
  } | null = null;

  /** Returns the groups about which the peer now says something else. */
  hear(heartbeat: Heartbeat, now: Millis): readonly GroupId[] {
    const before = this.known;
    const whole = this.collect(heartbeat, now);
    const news = (heartbeat.news ?? []).slice(0, MOST_NEWS);
    const named = news.map(({ group }) => group);
    const names = new Set(whole === null ? named : [...named, ...before.keys(), ...whole.keys()]);
    const earlier = Array.from(names, (group) => [group, before.get(group)] as const);
    this.known = whole ?? before;
    for (const { group, preflight, local } of news) {
      this.known.delete(group);
      if ((preflight ?? local) === undefined || this.known.size >= MOST_GROUPS) continue;
      this.known.set(group, { preflight: preflight && verified(preflight, now), local });
    }
    return earlier.flatMap(([group, entry]) => (isSame(entry, this.known.get(group)) ? [] : group));
  }

  /** `only`: leaves the other groups out. */
  report(now: Millis, only?: readonly GroupId[]): GroupStatus {
    const entries = valuesAt(this.known, only);
    return {
      preflight: entries.flatMap(({ preflight }) =>
        preflight === undefined ? [] : aged(preflight, now),
      ),
      groups: entries.flatMap(({ local }) => local ?? []),
    };
  }

  /** Returns the whole report if this piece completes it. */
  private collect({ preflight, groups, piece = WHOLE }: Heartbeat, now: Millis): Report | null {
    const { round, at, of } = piece;
    if (of === 0 || of > MOST_PIECES) return null;
    if (of > 1 && Math.max(preflight.length, groups.length) > PIECE_LENGTH) return null;
    const building =
      at === 0 ? { report: new Map<GroupId, Entry>(), round, next: 0 } : this.building;
    this.building = null;
    if (building === null || building.round !== round || building.next !== at) return null;
    const { report } = building;
    for (const check of preflight)
      report.set(check.group, { ...report.get(check.group), preflight: verified(check, now) });
    for (const local of groups) report.set(local.group, { ...report.get(local.group), local });
    if (at + 1 >= of) return report;
    this.building = { report, round, next: at + 1 };
    return null;
  }
}

function verified({ ageMs, ...rest }: Preflight, now: Millis): Verified {
  return { ...rest, verifiedMs: now - ageMs };
}

function aged({ verifiedMs, ...rest }: Verified, now: Millis): Preflight {
  return { ...rest, ageMs: now - verifiedMs };
}

/** Ignores the age of the preflight check and the states of the resources. */
function isSame(entry: Entry = {}, other: Entry = {}): boolean {
  return (
    entry.preflight?.eligible === other.preflight?.eligible &&
    entry.preflight?.code === other.preflight?.code &&
    entry.preflight?.reach === other.preflight?.reach &&
    entry.local?.reach === other.local?.reach &&
    entry.local?.epoch === other.local?.epoch &&
    entry.local?.state === other.local?.state &&
    entry.local?.lacksLease === other.local?.lacksLease &&
    entry.local?.blockedBy === other.local?.blockedBy &&
    entry.local?.stalled === other.local?.stalled
  );
}
