/** The history, newest entry first, in the same words as on the command line. */
import type { HistoryEntry } from '../../cluster/state.ts';
import { entryText, placeInLog } from '../../observability/story/entry.ts';
import { type Child, h } from './dom.ts';

export function historyView(history: readonly HistoryEntry[]): readonly Child[] {
  if (history.length === 0) return [h('p', {}, 'Nothing has happened yet.')];
  const items = history
    .toReversed()
    .map((entry) =>
      h(
        'li',
        {},
        h('span', { class: 'quiet' }, placeInLog(entry.index, entry.atMs)),
        h('span', {}, entry.group === null ? 'cluster' : `${entry.group}, epoch ${entry.epoch}`),
        h('span', {}, entryText(entry)),
      ),
    );
  return [h('ol', { class: 'history', tabindex: '0', 'aria-label': 'History' }, ...items)];
}

/** The sentence that a screen reader announces. Returns null for a minor event. */
export function announcement(entry: HistoryEntry): string | null {
  const loud: readonly HistoryEntry['event'][] = ['assigned', 'serving', 'takeover-failed', 'mode'];
  if (!loud.includes(entry.event)) return null;
  return `${entry.group ?? 'The cluster'}: ${entryText({ ...entry, stamps: [], evidence: null })}`;
}
