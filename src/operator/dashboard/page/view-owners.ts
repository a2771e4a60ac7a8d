/** Each group's recent owners and outages on one time axis. The text below a bar repeats its newest outages. */
import { durationText } from '../../../lib/duration.ts';
import { localTime } from '../../explain/entry.ts';
import { type Child, h, mark, quiet } from './dom.ts';
import type { Facts } from './facts.ts';
import { axisFor, type Outage, outageName, type Period, periodsOf } from './owner-periods.ts';

/** `owners.css` has this many tints. */
const TINTS = 4;
const LISTED_OUTAGES = 3;

type Scale = Readonly<{ startMs: number; nowMs: number; nodes: readonly string[] }>;

export function ownersView({ status, history, timelines }: Facts, browserMs: number): Child[] {
  const { groups, members } = status.data;
  // The browser's clock may be behind that of the nodes.
  const nowMs = Math.max(browserMs, history.data.at(-1)?.atMs ?? 0);
  const oldestMs = history.data[0]?.atMs ?? nowMs;
  const entriesOf = Map.groupBy(history.data, ({ group }) => group);
  const timelinesOf = Map.groupBy(timelines.data, ({ group }) => group);
  const rows = groups.map((group) => {
    const entries = entriesOf.get(group.group) ?? [];
    const past = { entries, timelines: timelinesOf.get(group.group) ?? [], oldestMs };
    return { ...group, periods: periodsOf(group, past) };
  });
  const { lengthMs, labels } = axisFor(
    rows.flatMap(({ periods }) => periods),
    nowMs,
  );
  const scale = { startMs: nowMs - lengthMs, nowMs, nodes: members.map(({ node }) => node) };
  const tracks = rows.map(({ group, served, periods }) => {
    const shown = periods.filter(({ endMs }) => (endMs ?? nowMs) > scale.startMs);
    const outages = shown.filter((period) => period.kind === 'outage').slice(-LISTED_OUTAGES);
    const notes = outages.map((outage) => outageNote(outage, nowMs));
    // The owner has failed, and the cluster has not committed anything about that yet.
    if (!served && periods.at(-1)?.kind === 'served') notes.push(mark('bad', 'not served now'));
    return h(
      'div',
      { class: 'owner-row', 'data-owners-of': group },
      h('b', {}, group),
      h('div', { class: 'track' }, ...shown.map((period) => periodBar(period, scale))),
      h('div', { class: 'outages' }, ...(notes.length > 0 ? notes : [quiet('no recorded outage')])),
    );
  });
  const axis = h('div', { class: 'axis' }, ...labels.map(quiet));
  return [h('div', { class: 'owner-row' }, axis), ...tracks];
}

const lengthText = ({ startMs, endMs }: Period, nowMs: number): string =>
  endMs === null ? `${durationText(nowMs - startMs)} so far` : durationText(endMs - startMs);

function outageNote(outage: Outage, nowMs: number): Child {
  const text = `${outageName(outage)}: ${lengthText(outage, nowMs)}`;
  return mark(outage.isPlanned ? 'off' : 'bad', text);
}

function periodBar(period: Period, { startMs, nowMs, nodes }: Scale): Child {
  const percent = (atMs: number) => (100 * (Math.max(startMs, atMs) - startMs)) / (nowMs - startMs);
  const when = `${localTime(period.startMs)}, ${lengthText(period, nowMs)}`;
  const bar =
    period.kind === 'served'
      ? h(
          'div',
          {
            class: `owned tint-${Math.max(0, nodes.indexOf(period.owner)) % TINTS}`,
            title: `${period.owner} (${when})`,
          },
          period.owner,
        )
      : h('div', {
          class: `outage ${period.isPlanned ? 'off' : 'bad'}`,
          role: 'img',
          title: `${outageName(period)} (${when})`,
        });
  const endPercent = percent(period.endMs ?? nowMs);
  // Anchored at its end, so that the least width of an outage never leaves the track at "now".
  bar.style.right = `${100 - endPercent}%`;
  bar.style.width = `${endPercent - percent(period.startMs)}%`;
  return bar;
}
