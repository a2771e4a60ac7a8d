/** Renders the history as a table, and an event as one line. */

import { PROBLEMS } from '../../lib/problems.ts';
import type { AnswerOf, HistoryLine, WatchedEvent } from '../../operator/api/operator.ts';
import { entryText, localTime } from '../../operator/explain/entry.ts';
import { votersText } from '../../raft/witness/voter.ts';
import { type Cell, renderTable } from './table.ts';
import { type Terminal, wrapped } from './terminal.ts';

/** What the answer lacks at its beginning. */
export function renderHistoryGaps(
  terminal: Terminal,
  { omitted, droppedBeforeMs }: AnswerOf<'history'>,
  group: string | undefined,
): readonly string[] {
  if (omitted !== undefined)
    return [`${omitted} older entries are not shown. Raise --limit to see them.`];
  if (droppedBeforeMs === undefined) return [];
  const command = `holdfast history --outages${group === undefined ? '' : ` --group ${group}`}`;
  const text =
    `The entries before ${localTime(droppedBeforeMs)} were dropped, because all groups share one short history. ` +
    `Outages are kept apart: \`${command}\` lists them.`;
  return wrapped(text, terminal.width);
}

export function renderHistory(
  terminal: Terminal,
  entries: readonly HistoryLine[],
): readonly string[] {
  if (entries.length === 0) return ['the history has no such entry'];
  const rows = entries.map((entry): readonly Cell[] => [
    String(entry.index),
    entry.atMs === undefined ? '-' : localTime(entry.atMs),
    entry.group ?? entry.volume ?? '-',
    entry.epoch === 0 || entry.volume !== undefined ? '-' : String(entry.epoch),
    entryText(entry),
  ]);
  const about = entries.some(({ volume }) => volume) ? 'GROUP/VOLUME' : 'GROUP';
  return renderTable(terminal, ['INDEX', 'WHEN', about, 'EPOCH', 'EVENT'], rows);
}

/** One line for `holdfast watch`. */
export function eventText(event: WatchedEvent): string {
  switch (event.kind) {
    case 'history': {
      const { group, volume, epoch } = event.entry;
      if (volume !== undefined) return `volume ${volume}: ${entryText(event.entry)}`;
      const subject = group === null ? 'cluster' : `${group} epoch ${epoch}`;
      return `${subject}: ${entryText(event.entry)}`;
    }
    case 'leader':
      return event.leader === null
        ? `cluster: NO LEADER in term ${event.term}`
        : `cluster: ${event.leader} leads in term ${event.term}`;
    case 'configuration': {
      const { voters, outgoing, learners } = event;
      const voting = voters.length === 0 ? 'no node votes' : `${votersText(voters)} vote`;
      const before = outgoing.length === 0 ? '' : `, together with ${votersText(outgoing)}`;
      const learning = learners.length === 0 ? '' : `; learners: ${learners.join(', ')}`;
      return `cluster: ${voting}${before}${learning}`;
    }
    case 'log-problem':
      return event.problem === null
        ? 'here: the data directory has free space again'
        : `here: ${event.problem}: ${PROBLEMS[event.problem].cause}`;
    case 'witness':
      return `here: the witness ${event.problem === null ? 'answers again' : `fails: ${event.problem.code}`}`;
    case 'link':
      return `${event.node}: ${event.interconnect} is ${event.state}`;
    case 'local': {
      const { group, epoch, state, detail } = event;
      return `${group} epoch ${epoch}: ${state} on this node${detail === '' ? '' : ` (${detail})`}`;
    }
    case 'lost':
      return event.lost === null
        ? '... some entries are no longer in the history'
        : `... ${event.lost} events were missed: this terminal was too slow`;
  }
}
