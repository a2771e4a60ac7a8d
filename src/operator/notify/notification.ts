/**
 * Makes notifications from history entries and from the alerts of a status. The id of a history entry's notification
 * is the same on every node, so a receiver can drop duplicates.
 */

import type { HistoryEntry } from '../../cluster/state.ts';
import { SEVERITIES } from '../../config/types.ts';
import { isGiveBack } from '../../lib/give-back.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { plannedText } from '../api/alerts.ts';
import type { Alert, ClusterStatus, HistoryLine, OutageSummary, Verdict } from '../api/operator.ts';
import { entryText, subjectText } from '../explain/entry.ts';
import { problemText } from '../explain/problem-line.ts';
import type { AlertReport } from './alert-watch.ts';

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
  /** The log index. It is null for alerts. */
  readonly index: number | null;
  /** The outage that the event belongs to, or has ended. */
  readonly outage?: OutageSummary;
  /** As in `holdfast status`, all of one level. At most 32 are listed. */
  readonly dangers?: readonly Alert[];
  /** With `dangers`. True: they are over, and the severity is `info`. */
  readonly ended?: boolean;
};

/** Other events are steps of these, and cause no notification. An event that begins an alert is only `info`. */
const SEVERITY_OF: Partial<Readonly<Record<HistoryEntry['event'], Severity>>> = {
  created: 'info',
  'member-admitted': 'info',
  'member-removed': 'warning',
  role: 'info',
  witness: 'info',
  recovered: 'critical',
  assigned: 'info',
  serving: 'info',
  repair: 'warning',
  'takeover-failed': 'critical',
  mode: 'info',
  disarmed: 'info',
  armed: 'info',
  'owner-silent': 'info',
  'volume-mode': 'info',
  'volume-running': 'info',
  'volume-expelled': 'warning',
  'volume-degraded': 'info',
  'volume-well': 'info',
  'volume-retried': 'critical',
};

type Sender = { readonly cluster: string; readonly from: NodeId };

/** Returns null for an event that needs no notification. */
export function notificationOf(entry: HistoryLine, { cluster, from }: Sender): Notification | null {
  const usual = SEVERITY_OF[entry.event];
  if (usual === undefined) return null;
  const { index, group, volume, node, epoch, event, reason, outage } = entry;
  const failedOver = event === 'assigned' && reason === 'failover';
  const subject = subjectText(entry);
  return {
    id: `${cluster}/${index}`,
    cluster,
    from,
    severity: failedOver || isGiveBack(entry) ? 'warning' : usual,
    topic: [event, group ?? volume ?? '', node ?? ''].join('/'),
    text: `${cluster}: ${subject}${effectText(entry)}${entryText(entry)}`,
    group,
    ...(volume && { volume }),
    node,
    epoch,
    index,
    ...(outage && { outage }),
  };
}

/** What the clients experience. Empty if the entry's own text says that, and for the first start. */
function effectText(entry: HistoryLine): string {
  const { event, from, reason, outage } = entry;
  if (event === 'takeover-failed') return isGiveBack(entry) ? '' : 'unplanned outage: ';
  if (event !== 'assigned' || from === null) return '';
  if (!outage?.isPlanned) return 'unplanned outage: ';
  return reason === 'boot' ? 'planned ' : 'planned interruption: ';
}

const MOST = { named: 3, listed: 32 };

/** `nowMs` gives each report of one daemon its own id. */
export function notificationOfAlerts(
  report: AlertReport,
  { node: from, incarnation, verdict }: ClusterStatus,
  { cluster, nowMs }: { readonly cluster: string; readonly nowMs: Millis },
): Notification {
  const { level, ended, dangers } = report;
  const topic = `${ended ? 'ended' : 'danger'}/${level}`;
  const named = dangers
    .slice(0, MOST.named)
    .map((alert) => (ended ? alert.text : `${problemText(alert)} (\`${alert.command}\`)`));
  const more = dangers.length > MOST.named ? ` (and ${dangers.length - MOST.named} more)` : '';
  const only = (kind: Alert['kind']) =>
    dangers.length === 1 && dangers[0]?.kind === kind ? dangers[0].name : null;
  const volume = only('volume');
  return {
    id: `${cluster}/${from}/${incarnation}/${topic}/${Math.round(nowMs)}`,
    cluster,
    from,
    severity: ended ? 'info' : level,
    topic,
    text: `${cluster}: ${withPresent(`${named.join('; ')}${more}`, report, verdict)}`,
    group: only('group'),
    ...(volume && { volume }),
    node: only('node'),
    epoch: 0,
    index: null,
    dangers: dangers.slice(0, MOST.listed),
    ended,
  };
}

/** An end or a warning must not read as good news while clients get no answer. So then the trouble comes first. */
function withPresent(
  news: string,
  { level, ended, dangers }: AlertReport,
  verdict: Verdict,
): string {
  // The line names a likely cause of an outage.
  if (level === 'critical' && !ended) return `${news}. Now: ${verdict.line}`;
  const isAllServed = ['served', 'no groups'].includes(verdict.served);
  const worse = verdict.dangers.find(
    (alert) =>
      alert.level === 'critical' && (ended || !dangers.some(({ text }) => text === alert.text)),
  );
  if (worse === undefined && (isAllServed || !ended))
    return ended ? `ended: ${news}. Now: ${verdict.line}` : `${news}. Now: ${verdict.served}`;
  // Without a critical alert, only an operator keeps a group down.
  const down = worse === undefined ? `${verdict.served} (planned)` : plannedText(verdict);
  const trouble = isAllServed ? worse?.text : down;
  return `${trouble}. ${ended ? 'Only this has ended' : 'Also'}: ${news}`;
}

/** Whether a receiver with this `least` gets it. The end of an alert goes to the receivers of its beginning. */
export function isAtLeast({ severity, dangers }: Notification, least: Severity): boolean {
  return SEVERITIES.indexOf(dangers?.[0]?.level ?? severity) >= SEVERITIES.indexOf(least);
}
