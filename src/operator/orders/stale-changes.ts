/**
 * Refuses the changes that would overwrite an unseen edit, and describes that edit.
 * `cluster/wanted/revisions.ts` decides. The history only adds words.
 */
import type { GroupDefinition } from '../../cluster/definition.ts';
import { lookup, revisionsOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import {
  type Definition,
  isRevisionOf,
  isStale,
  newestOf,
  revisionOf,
} from '../../cluster/wanted/revisions.ts';
import { volumeDifferences } from '../../cluster/wanted/volumes.ts';
import type { Change, Wanted } from '../../cluster/wanted/wanted.ts';
import { changedValues } from '../../config/written.ts';
import { HoldfastError } from '../../lib/error.ts';

const MOST_DESCRIBED = 20;
const EDITS = ['defined', 'to-be-defined', 'deleted', 'volume-defined', 'volume-deleted'];

/**
 * `made`: what the command has done already, such as `changed web`.
 * @throws HoldfastError REVISION_MISMATCH. Its detail may hold passwords: never log or commit it.
 */
export function refuseStale(
  state: ClusterState,
  wanted: Wanted,
  changes: readonly Change[],
  made: readonly string[] = [],
): void {
  const stale = changes.filter((change) => isStale(state, wanted, change));
  if (stale.length === 0) return;
  const lines = stale
    .slice(0, MOST_DESCRIBED)
    .flatMap((change) => describe(state, change, lookup(wanted.revisions ?? {}, change.name)));
  if (stale.length > MOST_DESCRIBED) lines.push(`and ${stale.length - MOST_DESCRIBED} more`);
  const more = made.length > MOST_DESCRIBED ? ' and more' : '';
  if (made.length > 0)
    lines.push(`this command has already ${made.slice(-MOST_DESCRIBED).join(', ')}${more}`);
  throw new HoldfastError('REVISION_MISMATCH', { detail: lines.join('\n    ') });
}

function describe(state: ClusterState, change: Change, seen: string | null): readonly string[] {
  const { subject, name, command, what } = change;
  const last = state.history.findLast(
    ({ event, group, volume }) => (group ?? volume) === name && EDITS.includes(event),
  );
  const author = /\bby [^;]*?(?=, as soon as|;|$)/.exec(last?.detail ?? '')?.[0];
  const byWhom = author === undefined ? '' : `; the last change was ${author}`;
  const newest = newestOf(state, name)?.definition;
  if (newest === undefined) {
    return [
      `${subject} ${name} was deleted after revision ${seen}${byWhom}`,
      'to create it again, remove its `revision`',
    ];
  }
  const now = `${subject} ${name} has revision ${revisionOf(state, name)}`;
  if (seen === null && what === 'delete') {
    return [
      `${now}, which you have not read, and pruning would delete it${byWhom}`,
      'to delete it anyway, name it under `delete`',
    ];
  }
  const head = `${now}, ${seen === null ? 'but did not exist before' : `not ${seen}`}${byWhom}`;
  const read = seen === null ? undefined : definitionAt(state, name, seen);
  const since = read === undefined ? [] : listed('changed since you read it:', read, newest);
  if (since.length > 0 || !('definition' in command)) return [head, ...since];
  return [head, ...listed('your edit would change:', newest, command.definition)];
}

/** The definition that had this revision, if the state still knows it. */
function definitionAt(
  state: ClusterState,
  name: string,
  revision: string,
): GroupDefinition | undefined {
  const inHistory = state.history.flatMap(
    ({ group, defined }) => (group === name && defined) || [],
  );
  return [...revisionsOf(state, name), ...inHistory]
    .map(({ definition }) => definition)
    .find((definition) => isRevisionOf(revision, definition));
}

function listed(heading: string, before: Definition, after: Definition): readonly string[] {
  const lines = differencesOf(before, after);
  return lines.length === 0 ? [] : [heading, ...lines.map((line) => `  ${line}`)];
}

function differencesOf(before: Definition, after: Definition): readonly string[] {
  if ('group' in before && 'group' in after) return changedValues(before, after);
  return 'volume' in before && 'volume' in after ? volumeDifferences(before, after) : [];
}
