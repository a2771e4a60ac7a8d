/** Each group's recent owners and outages on one time axis. The text below a bar repeats its newest outages. */
import { durationText } from '../../lib/duration.ts';
import type { Outage, OutageReport } from '../../operator/api/operator.ts';
import { localTime } from '../../operator/explain/entry.ts';
import { isWhollyUnknown, outageName } from '../../operator/explain/outage.ts';
import { type Child, h, mark, quiet, type Row } from './dom.ts';
import type { Facts } from './facts.ts';
import type { Loaded, Records } from './records.ts';
import { axisFor, type Service, servicesOf } from './time-axis.ts';
import { lengthSoFar, toneOfOutage } from './view-outages.ts';

/** `owners.css` has this many tints. */
const TINTS = 4;
const LISTED_OUTAGES = 3;
/**
 * The page always has the records of so many groups. They decide the axis, so that it stays as it is during a scroll.
 */
const LEADING_GROUPS = 20;

/**
 * On the clock of the node, because the browser's may differ. `factsMs`: the time of the facts. The axis goes on to
 * `nowMs`.
 */
type Scale = Readonly<{ startMs: number; factsMs: number; nowMs: number }>;

const leadingGroups = ({ status }: Facts): readonly string[] =>
  status.data.groups.slice(0, LEADING_GROUPS).map(({ group }) => group);

/** The leading groups, and those whose rows in `region` are in the window or near it. */
export function groupsOnAxis(facts: Facts, region: Element): ReadonlySet<string> {
  const isNear = (element: Element): boolean => {
    const { top, bottom, height } = element.getBoundingClientRect();
    return height > 0 && bottom > -innerHeight && top < 2 * innerHeight;
  };
  const rows = isNear(region) ? [...region.children].filter(isNear) : [];
  const near = rows.flatMap((row) => row.getAttribute('data-owners-of') ?? []);
  return new Set([...leadingGroups(facts), ...near]);
}

/** `lostForMs`: how long the page has had no answer; 0 if it has one. */
export function ownerRows(facts: Facts, records: Records, lostForMs: number): Row[] {
  const { groups, members } = facts.status.data;
  const factsMsOf = ({ data, atMs }: Loaded<OutageReport>) =>
    data.untilMs + Math.max(0, facts.atMs - atMs);
  const agesMs = leadingGroups(facts).flatMap((group) => {
    const held = records.recent(group);
    if (held.kind === 'missing') return [];
    const changes = [...servicesOf(held.data), ...held.data.outages];
    return changes.map(({ startMs }) => factsMsOf(held) + lostForMs - startMs);
  });
  const { lengthMs, labels } = axisFor(agesMs);
  const nodes = members.map(({ node }) => node);
  const view = (group: string): HTMLElement => {
    const held = records.recent(group);
    if (held.kind === 'missing') return row(group, [], [quiet(held.why)]);
    const factsMs = factsMsOf(held);
    const nowMs = factsMs + lostForMs;
    return track(group, held.data, { startMs: nowMs - lengthMs, factsMs, nowMs }, nodes);
  };
  const axis = () =>
    h('div', { class: 'owner-row' }, h('div', { class: 'axis' }, ...labels.map(quiet)));
  return [
    { isCounting: true, view: axis },
    ...groups.map(({ group }) => ({ isCounting: false, view: () => view(group) })),
  ];
}

function row(group: string, bars: readonly Child[], notes: readonly Child[]): HTMLElement {
  return h(
    'div',
    { class: 'owner-row', 'data-owners-of': group },
    h('b', {}, group),
    h('div', { class: 'track' }, ...bars),
    h('div', { class: 'outages' }, ...notes),
  );
}

function track(group: string, report: OutageReport, scale: Scale, nodes: readonly string[]) {
  const { startMs, factsMs, nowMs } = scale;
  const isShown = ({ endMs }: { endMs: number | null }) => (endMs ?? factsMs) > startMs;
  const outages = report.outages.filter(isShown).map((outage) => grown(outage, factsMs));
  const notes: Child[] = outages
    .slice(-LISTED_OUTAGES)
    .map((outage) => mark(toneOfOutage(outage), outageText(outage)));
  if (outages.length > notes.length)
    notes.unshift(quiet(`${outages.length - notes.length} earlier`));
  const lost = { startMs: factsMs, endMs: nowMs };
  // A maintenance that goes on ends, in the report, at the time of the report.
  const maintained = report.unwatched.map((span) =>
    span.endMs >= report.untilMs ? { ...span, endMs: factsMs } : span,
  );
  const gaps = Object.entries({
    'older outages were dropped': report.dropped,
    'not watched during maintenance': maintained,
    [`then no answer for ${durationText(nowMs - factsMs)}`]: nowMs > factsMs ? [lost] : [],
  }).filter(([, spans]) => spans.some(isShown));
  const bars = [
    ...servicesOf(report)
      .filter(isShown)
      .map((service) => serviceBar(service, scale, nodes)),
    ...gaps.flatMap(([text, spans]) =>
      spans.filter(isShown).map((span) => placed(outageBar('unknown', text), span, scale)),
    ),
    ...outages.flatMap((outage) => outageBars(outage, scale)),
  ];
  notes.push(...gaps.map(([text]) => mark('unknown', text)));
  const nothing = report.recordedSinceMs === null ? 'has not served yet' : 'no outage in this time';
  return row(group, bars, notes.length > 0 ? notes : [quiet(nothing)]);
}

/** An open outage, as long as it is at `atMs`. */
function grown(outage: Outage, atMs: number): Outage {
  const { startMs, endMs, knownMs, unknownMs } = outage;
  if (endMs !== null) return outage;
  const moreMs = Math.max(0, atMs - startMs - knownMs - unknownMs);
  return isWhollyUnknown(outage)
    ? { ...outage, unknownMs: unknownMs + moreMs }
    : { ...outage, knownMs: knownMs + moreMs };
}

const outageText = (outage: Outage): string => `${outageName(outage)}: ${lengthSoFar(outage)}`;

const outageBar = (tone: string, title: string) =>
  h('div', { class: `outage ${tone}`, role: 'img', title });

function serviceBar(service: Service, scale: Scale, nodes: readonly string[]): Child {
  const { owner, startMs } = service;
  const endMs = service.endMs ?? scale.factsMs;
  const tint = Math.max(0, nodes.indexOf(owner)) % TINTS;
  const title = `${owner} (${localTime(startMs)}, ${durationText(endMs - startMs)})`;
  const bar = h('div', { class: `owned tint-${tint}`, title }, h('span', {}, owner));
  return placed(bar, { startMs, endMs }, scale);
}

/** An outage whose beginning no node knows has a hatched part before its certain one. */
function outageBars(outage: Outage, scale: Scale): readonly Child[] {
  const { startMs, unknownMs, knownMs } = outage;
  const title = `${outageText(outage)} (from ${localTime(startMs)})`;
  const unknown = { startMs, endMs: startMs + unknownMs };
  const known = { startMs: unknown.endMs, endMs: unknown.endMs + knownMs };
  const hasUnknown = unknownMs > 0 && unknown.endMs > scale.startMs;
  return [
    hasUnknown ? placed(outageBar('unknown', title), unknown, scale) : [],
    isWhollyUnknown(outage) ? [] : placed(outageBar(toneOfOutage(outage), title), known, scale),
  ].flat();
}

function percentOf(atMs: number, { startMs, nowMs }: Scale): number {
  return (100 * (Math.min(Math.max(startMs, atMs), nowMs) - startMs)) / (nowMs - startMs);
}

function placed(bar: HTMLElement, span: { startMs: number; endMs: number }, scale: Scale) {
  // Anchored at its end, so that the least width of an outage never leaves the track at "now".
  bar.style.right = `${100 - percentOf(span.endMs, scale)}%`;
  bar.style.width = `${percentOf(span.endMs, scale) - percentOf(span.startMs, scale)}%`;
  return bar;
}
