/**
 * Finds the changes that would overwrite an edit which their author has not seen.
 *
 * A reader gets each definition with a revision, such as `3-9f2c41d07a6e`, and returns it with the edit. It consists of
 * the number in the history and a digest of the definition. The number alone would not do: it also rises when a failed
 * edit is rolled back, and a pending definition can replace another under the same number.
 *
 * No rule of the log may compare a digest, because a trace replaces the values of parameters, and must still replay.
 * So the proposer compares the digests, and `withGuard` makes its command fail if another edit is committed first.
 */
import { sha256 } from '@noble/hashes/sha2.js';
import { bytesToHex, utf8ToBytes } from '@noble/hashes/utils.js';
import { isComposite } from '../../lib/equal.ts';
import type { Command } from '../command.ts';
import type { GroupDefinition, VolumeDefinition } from '../definition.ts';
import { differenceOf } from '../difference.ts';
import { GUARD_LEVEL } from '../level.ts';
import { groupOf, pendingCount } from '../queries.ts';
import type { ClusterState } from '../state.ts';
import { volumeOf } from '../volume-queries.ts';
import { volumeDifferences } from './volumes.ts';
import type { Change, Wanted } from './wanted.ts';

/** By the name of a group or a volume. Null: there was none of this name. */
export type Revisions = Readonly<Record<string, string | null>>;

export type Definition = GroupDefinition | VolumeDefinition;

const DIGEST_DIGITS = 12;

/** What an edit would replace. A pending definition counts as in force, with the number that it will get. */
export function newestOf(
  state: ClusterState,
  name: string,
): { readonly revision: number; readonly definition: Definition } | null {
  const group = groupOf(state, name);
  if (group === null) return volumeOf(state, name);
  const { pending, revision } = group;
  return pending === null ? group : { revision: revision + 1, definition: pending.definition };
}

/** Null: no group or volume has this name. */
export function revisionOf(state: ClusterState, name: string): string | null {
  const newest = newestOf(state, name);
  return newest && `${newest.revision}-${digestOf(newest.definition)}`;
}

/** All that `wanted` defines or deletes, whether that is a change or not. */
export function namesIn(wanted: Wanted, changes: readonly Change[]): readonly string[] {
  return [
    ...wanted.groups.map(({ group }) => group),
    ...(wanted.volumes ?? []).map(({ volume }) => volume),
    ...wanted.gone,
    ...changes.filter(({ command }) => isDeletion(command)).map(({ name }) => name),
  ];
}

/** Whether the change would replace or delete another definition than the one that its author has seen. */
export function isStale(state: ClusterState, { revisions, gone }: Wanted, change: Change): boolean {
  const { name, command } = change;
  if (revisions === undefined || !['group', 'volume'].includes(change.subject)) return false;
  if (isInEffect(state, change)) return false;
  const seen = Object.hasOwn(revisions, name) ? revisions[name] : undefined;
  // Only `prune` deletes what the author has not named.
  if (seen === undefined) return isDeletion(command) && !gone.includes(name);
  const newest = newestOf(state, name);
  // A name that the cluster has never had is a copy, for example from another cluster. It overwrites nothing.
  if (newest === null) return seen !== null && state.deleted.includes(name);
  if (seen === null) return true;
  return Number.parseInt(seen, 10) > newest.revision || !isRevisionOf(seen, newest.definition);
}

/** Whether the cluster has what the change asks for, whoever has brought that about. */
export function isInEffect(state: ClusterState, { name, command }: Change): boolean {
  const newest = newestOf(state, name)?.definition;
  if (newest === undefined) return isDeletion(command);
  if (command.kind === 'define-group')
    return 'group' in newest && differenceOf(newest, command.definition).length === 0;
  if (command.kind === 'define-volume')
    return 'volume' in newest && volumeDifferences(newest, command.definition).length === 0;
  return false;
}

/**
 * Makes a command that was planned on `state` fail after any other edit of its group or volume. Below `GUARD_LEVEL`,
 * the log compares only the `expectedRevision` of a definition, which a pending definition does not change.
 */
export function withGuard(state: ClusterState, { name, command }: Change): Command {
  if (state.level < GUARD_LEVEL) return command;
  const group = groupOf(state, name);
  if (group !== null && (command.kind === 'define-group' || command.kind === 'delete-group'))
    return { ...command, expectedRevision: group.revision, expectedPending: pendingCount(group) };
  if (command.kind !== 'delete-volume') return command;
  return { ...command, expectedRevision: volumeOf(state, name)?.revision ?? 0 };
}

function isDeletion({ kind }: Command): boolean {
  return kind === 'delete-group' || kind === 'delete-volume';
}

export function isRevisionOf(revision: string, definition: Definition): boolean {
  return revision.endsWith(`-${digestOf(definition)}`);
}

const digests = new WeakMap<Definition, string>();

function digestOf(definition: Definition): string {
  return digests.getOrInsertComputed(definition, () => {
    const text = JSON.stringify(definition, (_key, value: unknown) => withSortedKeys(value));
    return bytesToHex(sha256(utf8ToBytes(text))).slice(0, DIGEST_DIGITS);
  });
}

function withSortedKeys(value: unknown): unknown {
  if (!isComposite(value) || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)));
}
