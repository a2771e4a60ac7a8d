/** The history, newest entry first, in the same words as on the command line. */
import type { HistoryEntry } from '../../cluster/state.ts';
import { entryText, localTime } from '../../operator/explain/entry.ts';
import { type Child, h, quiet } from './dom.ts';

/** `group` is null for the whole cluster. The chart shows the phases, and "Why" shows the evidence. */
export function historyView(history: readonly HistoryEntry[], group: string | null): Child {
  const items = history.toReversed().map((entry) => {
    const { index, atMs } = entry;
    const when = h(
      'time',
      { title: `log index ${index}` },
      atMs === undefined ? `#${index}` : localTime(atMs),
    );
    const name = entry.volume ?? entry.group;
    const subject = name === group ? '' : h('b', {}, `${name}: `);
    return h(
      'li',
      {},
      when,
      h('span', {}, subject, entryText({ ...entry, timings: [], evidence: null })),
    );
  });
  const label = `History of ${group ?? 'the cluster'}`;
  return h('ol', { class: 'history', tabindex: '0', 'aria-label': label }, ...items);
}

/** The history forgets, so the page leaves the view over weeks to Grafana. */
export function grafanaView(href: string | null): Child {
  const text = 'Owners and outages over months';
  if (href === null)
    return quiet(`${text}: import Holdfast's grafana-dashboard.json into Grafana.`);
  return h('a', { href, target: '_blank', rel: 'noreferrer' }, `${text}, in Grafana`);
}
