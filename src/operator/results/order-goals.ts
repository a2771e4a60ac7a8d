/** Chooses the goal for an order whose effect depends on the cluster: a change of mode, and new definitions. */
import type { Mode } from '../../cluster/command.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { isRevisionOf, revisionOf } from '../../cluster/wanted/revisions.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { ApplyAnswer, GroupStatus, ModeSubject } from '../api/operator.ts';
import {
  allSettles,
  type Goal,
  groupsFollowFile,
  groupsSettle,
  groupsVanish,
  keepingDefinitions,
  nodeEmpties,
  nodeReturns,
  unlessRefused,
  whileNodeIs,
} from './goals.ts';

/** Call it before the order. Afterwards, the groups of a node may have moved already. */
export async function goalOfMode(
  subject: ModeSubject,
  mode: Mode,
  readGroups: () => Promise<readonly GroupStatus[]>,
): Promise<Goal> {
  if (subject.kind === 'cluster') return allSettles();
  if (subject.kind === 'volume') return allSettles(subject.volume);
  if (subject.kind !== 'node') return groupsSettle(({ group }) => group === subject.group);
  const { node } = subject;
  const groups = await readGroups();
  const names = (isChosen: (group: GroupStatus) => boolean) =>
    groups.filter(isChosen).map(({ group }) => group);
  const owned = names(({ owner }) => owner === node);
  if (mode === 'standby') return whileNodeIs(node, mode, nodeEmpties(node, owned));
  const waitsForNode = ({ owner, mode, preflight }: GroupStatus) =>
    owner === null &&
    mode === 'online' &&
    preflight.some(
      (check) => check.node === node && (check.eligible || check.code === 'VOLUME_NOT_MOUNTED'),
    );
  return whileNodeIs(node, mode, nodeReturns(node, names(waitsForNode)));
}

/** The `awaited` groups run as they are defined, whether the `changes` name them or not. The deleted ones are gone. */
export function goalOfChanges(changes: ApplyAnswer['changes'], awaited: readonly string[]): Goal {
  const ofGroups = changes.filter(({ subject }) => subject === 'group');
  const defined = ofGroups.map(({ name }) => name);
  const redefined = ofGroups.flatMap(({ name, what }) => (what === 'change' ? name : []));
  const gone = ofGroups.flatMap(({ name, what }) => (what === 'delete' ? name : []));
  const edited = changes.flatMap(({ name, edit }) => (edit === undefined ? [] : name));
  const follow = unlessRefused(defined, groupsFollowFile(awaited, edited));
  return (status) => [
    ...keepingDefinitions(redefined, follow)(status),
    ...groupsVanish(gone)(status),
  ];
}

/**
 * The goal sees only that a group runs as it is defined. So check afterwards that the definition is still this one.
 * @throws {HoldfastError} COMMAND_OVERTAKEN
 */
export async function refuseReplaced(
  changes: ApplyAnswer['changes'],
  readState: () => Promise<ClusterState>,
): Promise<void> {
  const edits = changes.flatMap(({ definitions }) => definitions?.after ?? []);
  if (edits.length === 0) return;
  const state = await readState();
  const replaced = edits.filter((edit) => !isRevisionOf(revisionOf(state, edit.group) ?? '', edit));
  if (replaced.length === 0) return;
  const detail = `another command has changed ${replaced.map(({ group }) => group).join(', ')} since this edit`;
  throw new HoldfastError('COMMAND_OVERTAKEN', { detail });
}
