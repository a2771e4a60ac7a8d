/**
 * Makes a group's record from the lines that the history still has. The records begin like this when a cluster reaches
 * `RECORD_LEVEL`. Until then, it answers the operators.
 *
 * Only this file reads the text of a line, because the older releases have stored some facts in no other form.
 */
import type { GroupState, HistoryEntry } from '../state.ts';
import { causeOf, type Said } from './causes.ts';
import { follow, newRecord } from './follow.ts';
import { followModes } from './modes.ts';
import type { OutageRecord } from './schema.ts';

const ENDINGS = ['released', 'assigned', 'stopped', 'takeover-failed', 'expired'];

type Known = Readonly<{
  /** Those about the group, and those that set the mode of the cluster or of a node. */
  lines: readonly HistoryEntry[];
  /** The date of the oldest line of the whole history. */
  oldestMs: number;
  isMaintainedNow: boolean;
}>;

export function recordFromHistory(
  group: Pick<GroupState, 'phase' | 'owner' | 'epoch' | 'upTo'>,
  { lines, oldestMs, isMaintainedNow }: Known,
): OutageRecord | null {
  const own = lines.slice(lines.findLastIndex(({ event }) => event === 'deleted') + 1);
  const forgotten = serviceBefore(group, own);
  const wasMaintained = isMaintainedNow && !own.some(beginsMaintenance);
  let record = forgotten && {
    ...newRecord(oldestMs, { kind: 'served', ...forgotten, sinceMs: oldestMs, isOlder: true }),
    ...(wasMaintained && { unwatchedSinceMs: oldestMs }),
  };
  let isStopped = false;
  const maintained = new Set<string>();
  for (const line of own) {
    const { atMs, event, reason, detail, index } = line;
    if (atMs === undefined) continue;
    if (event === 'released' || event === 'serving')
      isStopped = event === 'released' ? reason === 'boot' : line.upTo !== undefined;
    if (
      event === 'assigned' ||
      (event === 'mode' && line.node === null && detail.startsWith('online,'))
    )
      isStopped = false;
    if (event === 'mode') maintained[beginsMaintenance(line) ? 'add' : 'delete'](subjectOf(line));
    if (line.group !== null)
      record = follow(record, { ...line, atMs, cause: causeOf(line, saidIn(line)) });
    const owner = record?.present.kind === 'served' ? record.present.owner : '';
    const isUnwatched =
      wasMaintained ||
      [...maintained].some((subject) => subject.startsWith('/') || subject === owner);
    record &&= followModes(record, { isStopped, isUnwatched }, { atMs, index });
  }
  return record;
}

function beginsMaintenance({ event, detail }: HistoryEntry): boolean {
  return event === 'mode' && /^maintenance(,| of)/.test(detail);
}

/** The name of a node, or a path: `/` for the cluster, `/GROUP/` or `/GROUP/RESOURCE`. */
function subjectOf({ node, group, detail }: HistoryEntry): string {
  return (
    node ?? `/${group === null ? '' : `${group}/${/^\w+ of ([^,]+),/.exec(detail)?.[1] ?? ''}`}`
  );
}

/** The service that went on when the history begins. Null: there was none, or the history does not say. */
function serviceBefore(
  { phase, owner, epoch, upTo }: Pick<GroupState, 'phase' | 'owner' | 'epoch' | 'upTo'>,
  lines: readonly HistoryEntry[],
): { readonly owner: string; readonly epoch: number } | null {
  const first = lines.find(({ event }) => event === 'serving' || ENDINGS.includes(event));
  const isServed = phase === 'serving' && upTo === undefined;
  if (first === undefined || first.event === 'serving')
    return isServed && owner !== null && first === undefined ? { owner, epoch } : null;
  // Only an entry that ends a service has a date. Without one, the group may have been down for long.
  const isDated =
    first.unservedMs !== undefined || first.timings.some(({ phase }) => phase === 'detect');
  const last = first.event === 'assigned' || first.event === 'released' ? first.from : first.node;
  return last !== null && (isDated || first.event === 'released')
    ? { owner: last, epoch: 0 }
    : null;
}

function saidIn({ event, detail }: HistoryEntry): Said {
  if (event === 'released') return { by: /^by (.*?)(; wanted on \S+)?$/s.exec(detail)?.[1] };
  if (event === 'stopped') return { proof: detail.endsWith('guardian') ? 'guardian' : 'owner' };
  if (event !== 'takeover-failed') return { detail };
  const [, code, message] = /^(\w+):? ?(.*)$/s.exec(detail) ?? [];
  return { code, detail: message };
}
