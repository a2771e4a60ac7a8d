/**
 * Makes notifications from history entries and from a node's own problems. The id of a history entry's notification
 * is the same on every node, so a receiver can drop duplicates.
 */
import type { WitnessStatus } from '../../api/operator.ts';
import type { HistoryEntry } from '../../cluster/state.ts';
import { SEVERITIES } from '../../config/types.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { PROBLEMS } from '../../lib/problems.ts';
import { entryText, subjectText } from '../../observability/story/entry.ts';
import type { LogProblem } from '../../raft/log-store.ts';

export type Severity = (typeof SEVERITIES)[number];

export type Notification = {
  /** Sent as `Idempotency-Key`. */
  readonly id: string;
  readonly cluster: string;
  /** Which node sends it. */
  readonly from: NodeId;
  readonly severity: Severity;
  /** The kind of event and its subject. The outbox counts repeats of a topic instead of sending them. */
  readonly topic: string;
  readonly text: string;
  readonly group: string | null;
  readonly volume?: string;
  readonly node: NodeId | null;
  readonly epoch: number;
  /** The log index. It is null for a problem of the sender itself. */
  readonly index: number | null;
};

/** Other events are steps of these, and cause no notification. */
const SEVERITY_OF: Partial<Readonly<Record<HistoryEntry['event'], Severity>>> = {
  created: 'info',
  'member-admitted': 'info',
  'member-removed': 'warning',
  role: 'info',
  witness: 'info',
  recovered: 'critical',
  assigned: 'info',
  serving: 'info',
  'takeover-failed': 'critical',
  mode: 'info',
  disarmed: 'warning',
  armed: 'info',
  'owner-silent': 'critical',
  'volume-mode': 'info',
  'volume-running': 'info',
  'volume-expelled': 'warning',
  'volume-degraded': 'warning',
  'volume-well': 'info',
  'volume-retried': 'critical',
};

type Sender = { readonly cluster: string; readonly from: NodeId };

/** Returns null for an event that needs no notification. */
export function notificationOf(
  entry: HistoryEntry,
  { cluster, from }: Sender,
): Notification | null {
  const usual = SEVERITY_OF[entry.event];
  if (usual === undefined) return null;
  const { index, group, volume, node, epoch, event, reason } = entry;
  const failedOver = event === 'assigned' && reason === 'failover';
  const subject = subjectText(entry);
  return {
    id: `${cluster}/${index}`,
    cluster,
    from,
    severity: failedOver ? 'warning' : usual,
    topic: [event, group ?? volume ?? '', node ?? ''].join('/'),
    text: `${cluster}: ${subject}${entryText(entry)}`,
    group,
    ...(volume && { volume }),
    node,
    epoch,
    index,
  };
}

/** Each node reports this itself, since no leader can report it. */
export function leaderlessOf({ cluster, from }: Sender, term: number): Notification {
  const id = `${cluster}/${from}/leaderless/${term}`;
  const text = `${cluster}: ${from} knows no leader; without a majority nothing is served`;
  return aboutSender({
    id,
    cluster,
    from,
    severity: 'critical',
    topic: `leaderless/${from}`,
    text,
  });
}

/** Each node reports the problems of its own log disk. `atMs` gives each occurrence its own id. */
export function logProblemOf({ cluster, from }: Sender, problem: LogProblem | null, atMs: Millis) {
  const over = { cause: 'the disk of the log has room again', remedy: 'no action is needed' };
  const { cause, remedy } = problem === null ? over : PROBLEMS[problem];
  const id = `${cluster}/${from}/log/${Math.round(atMs)}`;
  const severity = problem === null ? 'info' : SEVERITY_OF_PROBLEM[problem];
  const text = `${cluster}: ${from}: ${cause}; ${remedy}`;
  return aboutSender({ id, cluster, from, severity, topic: `log/${from}/${problem}`, text });
}

/** Each node reports its own way to the witness. */
export function witnessProblemOf(
  { cluster, from }: Sender,
  problem: WitnessStatus['problem'],
  atMs: Millis,
) {
  const id = `${cluster}/${from}/witness/${Math.round(atMs)}`;
  const what =
    problem === null ? 'answers again' : `fails: ${problem.code}; see \`holdfast why witness\``;
  const severity = problem === null ? 'info' : 'warning';
  const text = `${cluster}: ${from}: the witness ${what}`;
  return aboutSender({ id, cluster, from, severity, topic: `witness/${from}/${severity}`, text });
}

function aboutSender(own: Omit<Notification, 'group' | 'node' | 'epoch' | 'index'>): Notification {
  return { ...own, group: null, node: own.from, epoch: 0, index: null };
}

const SEVERITY_OF_PROBLEM: Readonly<Record<LogProblem, Severity>> = {
  DATA_DISK_FILLING: 'warning',
  DATA_DISK_LOW: 'warning',
  DATA_DISK_FULL: 'critical',
};

export function isAtLeast(severity: Severity, least: Severity): boolean {
  return SEVERITIES.indexOf(severity) >= SEVERITIES.indexOf(least);
}
