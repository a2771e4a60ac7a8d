/** Each group's recent owners and outages on one time axis. The text below a bar repeats its newest outages. */
import { durationText } from '../../lib/duration.ts';
import { localTime } from '../../operator/explain/entry.ts';
import {
  lengthOf,
  lengthText,
  type Outage,
  outageName,
  type Period,
  periodsOf,
  withPresent,
} from '../../operator/explain/periods.ts';
import { isBlocked } from '../../operator/explain/problem-line.ts';
import { type Child, h, mark, quiet, type Row } from './dom.ts';
import type { Facts } from './facts.ts';
import { axisFor } from './time-axis.ts';

/** `owners.css` has this many tints. */
const TINTS = 4;
const LISTED_OUTAGES = 3;

/** `factsMs`: the time of the facts. The axis goes on to `nowMs`. */
type Scale = Readonly<{ startMs: number; factsMs: number; nowMs: number; nodes: string[] }>;

/** `lostForMs`: how long the page has had no answer; 0 if it has one. */
export function ownerRows({ status, history, atMs, loadedMs }: Facts, lostForMs: number): Row[] {
  const { groups, members, quorate } = status.data;
  // The browser's clock may be behind that of the nodes.
  const newestMs = history.data.at(-1)?.atMs ?? 0;
  const factsMs = Math.max(atMs, newestMs);
  const nowMs = factsMs + lostForMs;
  const oldestMs = history.data[0]?.atMs ?? factsMs;
  const entriesOf = Map.groupBy(history.data, ({ group }) => group);
  const rows = groups.map((group) => {
    const entries = entriesOf.get(group.group) ?? [];
    const owner = group.phase === 'serving' && group.upTo === undefined ? group.owner : null;
    const past = periodsOf({ entries, oldestMs, owner, isBlocked: quorate && isBlocked(group) });
    const present = { atMs: Math.max(loadedMs, newestMs), oldestMs, isQuorate: quorate };
    return { group: group.group, periods: withPresent(past, group, present) };
  });
  const { lengthMs, labels } = axisFor(
    rows.flatMap(({ periods }) => periods),
    nowMs,
  );
  const nodes = members.map(({ node }) => node);
  const scale = { startMs: nowMs - lengthMs, factsMs, nowMs, nodes };
  const track = (group: string, periods: readonly Period[]) => {
    const shown = periods.filter(({ endMs }) => (endMs ?? factsMs) > scale.startMs);
    const outages = shown.filter((period) => period.kind === 'outage');
    const notes = outages.slice(-LISTED_OUTAGES).map((outage) => outageNote(outage, factsMs));
    const earlier = outages.length - notes.length;
    const bars = shown.flatMap((period) => barsOf(period, scale));
    if (earlier > 0) notes.unshift(quiet(`${earlier} earlier`));
    if (lostForMs > 0) {
      const text = `then no answer for ${durationText(lostForMs)}`;
      notes.push(mark('unknown', text));
      bars.push(placed(outageBar('unknown', text), factsMs, nowMs, scale));
    }
    return h(
      'div',
      { class: 'owner-row', 'data-owners-of': group },
      h('b', {}, group),
      h('div', { class: 'track' }, ...bars),
      h('div', { class: 'outages' }, ...(notes.length > 0 ? notes : [quiet('no recorded outage')])),
    );
  };
  const axis = () =>
    h('div', { class: 'owner-row' }, h('div', { class: 'axis' }, ...labels.map(quiet)));
  return [
    { isCounting: true, view: axis },
    ...rows.map(({ group, periods }) => ({
      isCounting: periods.some(({ kind, endMs }) => kind === 'outage' && endMs === null),
      view: () => track(group, periods),
    })),
  ];
}

function outageText(outage: Outage, factsMs: number): string {
  const length = lengthOf(outage, factsMs);
  const name = outageName(outage);
  if (outage.endMs !== null) return `${name}: ${lengthText(length)}`;
  // "State unknown" says already what "up to" would.
  const text = outage.knownFromMs === null ? durationText(length.unknownMs) : lengthText(length);
  return `${name}: ${text} so far`;
}

const toneOf = ({ isPlanned }: Outage) => (isPlanned ? 'off' : 'bad');

function outageNote(outage: Outage, factsMs: number): Child {
  const tone = outage.knownFromMs === null ? 'unknown' : toneOf(outage);
  return mark(tone, outageText(outage, factsMs));
}

const outageBar = (tone: string, title: string) =>
  h('div', { class: `outage ${tone}`, role: 'img', title });

/** An outage whose beginning no node knows has a hatched part before its certain one. */
function barsOf(period: Period, scale: Scale): Child[] {
  const { startMs } = period;
  const endMs = period.endMs ?? scale.factsMs;
  if (period.kind === 'served') {
    const { owner } = period;
    const tint = Math.max(0, scale.nodes.indexOf(owner)) % TINTS;
    const title = `${owner} (${localTime(startMs)}, ${durationText(endMs - startMs)})`;
    const bar = h('div', { class: `owned tint-${tint}`, title }, h('span', {}, owner));
    return [placed(bar, startMs, endMs, scale)];
  }
  const title = `${outageText(period, scale.factsMs)} (from ${localTime(startMs)})`;
  const knownMs = period.knownFromMs ?? endMs;
  const hasUnknown = period.knownFromMs !== startMs && knownMs > scale.startMs;
  return [
    hasUnknown ? placed(outageBar('unknown', title), startMs, knownMs, scale) : [],
    period.knownFromMs === null
      ? []
      : placed(outageBar(toneOf(period), title), knownMs, endMs, scale),
  ].flat();
}

function percentOf(atMs: number, { startMs, nowMs }: Scale): number {
  return (100 * (Math.max(startMs, atMs) - startMs)) / (nowMs - startMs);
}

function placed(bar: HTMLElement, fromMs: number, toMs: number, scale: Scale): HTMLElement {
  // Anchored at its end, so that the least width of an outage never leaves the track at "now".
  bar.style.right = `${100 - percentOf(toMs, scale)}%`;
  bar.style.width = `${percentOf(toMs, scale) - percentOf(fromMs, scale)}%`;
  return bar;
}
