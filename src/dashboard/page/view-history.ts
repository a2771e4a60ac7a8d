/** The history, newest entry first, in the same words as on the command line. */
import { entryText, localTime } from '../../operator/explain/entry.ts';
import { type Child, h, quiet } from './dom.ts';
import type { Facts } from './facts.ts';

/** Empty while the history has all of its entries. */
export function droppedText({ droppedBeforeMs }: Facts['history']): string {
  if (droppedBeforeMs === undefined) return '';
  return `The history has dropped its entries before ${localTime(droppedBeforeMs)}.`;
}

/**
 * `group` may name a volume, and is null for the whole cluster. The chart shows the phases, and "Why" shows the
 * evidence.
 */
export function historyView(history: Facts['history'], group: string | null): Child {
  const own = history.data.filter(
    (entry) => group === null || (entry.volume ?? entry.group) === group,
  );
  const items = own.toReversed().map((entry) => {
    const { index, atMs } = entry;
    const when = h(
      'time',
      { title: `log index ${index}` },
      atMs === undefined ? `#${index}` : localTime(atMs),
    );
    const name = entry.volume ?? entry.group;
    const subject = name === group || name === null ? '' : h('b', {}, `${name}: `);
    return h(
      'li',
      {},
      when,
      h('span', {}, subject, entryText({ ...entry, timings: [], evidence: null })),
    );
  });
  const dropped = droppedText(history);
  const label = `History of ${group ?? 'the cluster'}`;
  return h(
    'ol',
    { class: 'history', tabindex: '0', 'aria-label': label },
    ...items,
    dropped && h('li', { class: 'quiet' }, h('span', {}), dropped),
  );
}

export function grafanaView(href: string | null): Child {
  const text = 'Graphs of the metrics';
  if (href === null)
    return quiet(`${text}: import Holdfast's grafana-dashboard.json into Grafana.`);
  return h('a', { href, target: '_blank', rel: 'noreferrer' }, `${text}, in Grafana`);
}
