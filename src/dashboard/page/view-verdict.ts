/** The first three answers: is everything served, are there alerts, and what happened last. */
import type { HistoryEntry } from '../../cluster/state.ts';
import { isGiveBack } from '../../lib/give-back.ts';
import type { Alert, OutageSummary } from '../../operator/api/operator.ts';
import { entryText, localTime } from '../../operator/explain/entry.ts';
import {
  causesText,
  isFirstStart,
  outageName,
  outagePhrase,
} from '../../operator/explain/outage.ts';
import { problemText, servesClients } from '../../operator/explain/problem-line.ts';
import { buttonsFor, type Child, h, mark, quiet, type Tone } from './dom.ts';
import type { Facts } from './facts.ts';
import { ALL, may } from './roles.ts';
import { droppedText } from './view-history.ts';
import { headingText, isPlannedInterruption, plannedOnly, unknownNamesText } from './words.ts';

export type Headline = Readonly<{ tone: Tone; title: string; text: string }>;

const TONES = { ok: 'good', warning: 'warn', critical: 'bad' } as const;
const MOST_ALERTS = 8;

export function headline(facts: Facts): Headline {
  const { verdict, groups, volumes = [], members, node, quorate } = facts.status.data;
  const alive = members.filter(({ state }) => state === 'alive').length;
  const { length } = verdict.dangers.filter((alert) => !isPlannedInterruption(alert));
  const parts = [
    ...(length === 0 ? [] : [length === 1 ? '1 alert' : `${length} alerts`]),
    `${groups.filter(servesClients).length} of ${groups.length} groups served`,
    ...(volumes.length === 0
      ? []
      : [`${volumes.filter(({ served }) => served).length} of ${volumes.length} volumes served`]),
    `${alive} of ${members.length} nodes alive`,
  ];
  const stale = `${node} cannot reach a majority. This page may be out of date, and other nodes may still serve.`;
  const counts = parts.map((part) => part.replaceAll(' ', '\u00a0')).join(' · ');
  // A node without a majority may not know of a group yet.
  const unknown = quorate ? unknownNamesText(facts.status.data, facts.user) : '';
  const seesNothing = unknown !== '' && groups.length + volumes.length === 0;
  const level = seesNothing && verdict.level === 'ok' ? 'warning' : verdict.level;
  return {
    tone: plannedOnly(verdict.dangers).length > 0 ? 'planned' : TONES[level],
    title: headingText(facts.status.data, may(facts.user, 'look', ALL)),
    text: facts.status.stale || !quorate ? stale : [counts, unknown].join('\n').trim(),
  };
}

const rankOf = (alert: Alert): number =>
  alert.level === 'warning' ? 2 : Number(isPlannedInterruption(alert));

export function alertsView({ status }: Facts): Child {
  // A failure must not hide behind the many planned moves of a node that goes into standby.
  const dangers = status.data.verdict.dangers.toSorted((a, b) => rankOf(a) - rankOf(b));
  if (dangers.length === 0) return h('p', {}, mark('good', 'There are no alerts.'));
  const items = dangers.slice(0, MOST_ALERTS).map((alert) => {
    const { level, command } = alert;
    const tone = isPlannedInterruption(alert) ? 'planned' : TONES[level];
    return h(
      'li',
      {},
      h('div', {}, mark(tone, problemText(alert)), h('code', {}, command)),
      whyButton(alert),
    );
  });
  const more = dangers.length - items.length;
  return h(
    'ul',
    {},
    ...items,
    more > 0 ? h('li', {}, `and ${more} more: see holdfast status`) : '',
  );
}

/** An interconnect and the cluster have no `why` of their own. Their button shows what the alert's command shows. */
function whyButton({ kind, name, command }: Alert): Child {
  if (kind !== 'cluster' && kind !== 'link') return buttonsFor(kind, name)('why', 'Why');
  const [, verb, subject = ''] = command.split(' ');
  if (verb === 'why') return buttonsFor('node', subject)('why', 'Why');
  return verb === 'problems' ? buttonsFor('code', subject)('problem', 'Why') : '';
}

/** The cluster writes these by itself, after the event that an operator wants to see. */
const MINOR: readonly HistoryEntry['event'][] = [
  'fenced',
  'power-fenced',
  'data-recorded',
  'stopped',
  'expired',
  'last-served',
  'level',
  'forgotten',
  'location-preference',
  'extended',
  'extension-ended',
  'mirror-alone',
  'mirror-synced',
  'mirror-forgot',
  'volume-fenced',
  'volume-started',
];

export function lastView({ history }: Facts): readonly Child[] {
  const entry = history.data.findLast(({ event }) => !MINOR.includes(event));
  if (entry === undefined) return [h('p', {}, droppedText(history) || 'Nothing has happened yet.')];
  const { event, atMs, outage } = entry;
  const group = entry.volume ?? entry.group;
  const when = atMs === undefined ? `#${entry.index}` : localTime(atMs);
  const line = (text: string) => h('p', {}, `${group === null ? '' : `${group}: `}${text}`);
  if (outage !== undefined) {
    // The group's list of outages has the messages.
    const brief = (cause: OutageSummary['cause']) => ({ ...cause, detail: '' });
    const setback = outage.setback && brief(outage.setback);
    const causes = causesText({ ...outage, cause: brief(outage.cause), setback });
    const details = isFirstStart(outage) ? '' : ` · ${outagePhrase(outage)}: ${causes}`;
    return [line(outageName(outage)), quiet(`${when}${details}`)];
  }
  if (event === 'assigned') return [line(`${entry.node} began to start it`), quiet(when)];
  // The alert and "Why" have the words of a program that has failed.
  const isFailure = (event === 'takeover-failed' && !isGiveBack(entry)) || event === 'repair';
  return [line(entryText(isFailure ? { ...entry, detail: '' } : entry)), quiet(when)];
}
