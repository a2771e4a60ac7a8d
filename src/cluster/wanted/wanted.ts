/**
 * Compares the state with the definitions that an operator wants. Each change has a description and a command, and
 * says whether it interrupts service.
 *
 * Groups that are not named stay as they are, unless everything unnamed is to go (`prune`).
 */

import type { GroupId, NodeId } from '../../lib/ids.ts';
import { apply } from '../apply/apply.ts';
import { firstUnmanaged } from '../apply/edits.ts';
import { type Refused, without, withVolume } from '../apply/result.ts';
import type { Command } from '../command.ts';
import { optionalIn } from '../critical.ts';
import type { GroupDefinition, VolumeDefinition } from '../definition.ts';
import { differenceOf, interrupts, textOf } from '../difference.ts';
import {
  type Edit,
  type EditRisk,
  editOn,
  mayChangeInPlace,
  touchedBy,
  withoutEdit,
} from '../edit.ts';
import { NEW_PROGRAM_LEVEL } from '../level.ts';
import { allowsNode, policyOf } from '../policy.ts';
import { groupOf, inMaintenance, isInUse, membersInOrder } from '../queries.ts';
import { rollbackFor, takesEditForGood } from '../rollback.ts';
import type { ClusterState, GroupState } from '../state.ts';
import { volumeOf } from '../volume-queries.ts';
import { inOrderOfClaims } from './order.ts';
import type { Revisions } from './revisions.ts';
import { settingChanges, type WantedSettings } from './settings.ts';
import { definedVolumes, deletedVolumes } from './volumes.ts';

export type Wanted = WantedSettings & {
  readonly groups: readonly GroupDefinition[];
  readonly volumes?: readonly VolumeDefinition[] | undefined;
  /** Groups and volumes. */
  readonly gone: readonly GroupId[];
  readonly capacities: Readonly<Record<NodeId, Readonly<Record<string, number>>>>;
  readonly prune: boolean;
  /** What the author has seen. Missing: the changes replace whatever is there. */
  readonly revisions?: Revisions | undefined;
};

export type Change = EditRisk & {
  readonly subject: 'group' | 'volume' | 'node' | 'interconnect' | 'cluster';
  readonly name: string;
  readonly what: 'create' | 'change' | 'delete';
  readonly words: readonly string[];
  /** Set if a group changes. Unlike `words`, it holds the values of parameters. */
  readonly definitions?: { readonly before: GroupDefinition; readonly after: GroupDefinition };
  /** The cluster stops the group for it, or a critical resource. */
  readonly interrupts: boolean;
  /** Set if the owner changes the running group in place. */
  readonly edit?: Edit;
  readonly command: Command;
  /** The groups and volumes whose claims it takes over. Their changes come earlier, and must be in force first. */
  readonly takesFrom?: readonly string[];
};

/** The changes in the order in which they must be made. `down`: the groups whose owners do not serve them. */
export function changesFor(
  state: ClusterState,
  wanted: Wanted,
  by: string,
  down: readonly GroupId[] = [],
): readonly Change[] {
  const named = new Set(wanted.groups.map(({ group }) => group));
  const others = Object.keys(state.groups).filter((name) => !named.has(name));
  const gone = others.filter((name) => wanted.prune || wanted.gone.includes(name));
  return [
    ...settingChanges(state, wanted, by),
    ...capacities(state, wanted, by),
    ...inOrderOfClaims(state, [
      ...definedVolumes(state, wanted, by),
      ...wanted.groups.flatMap((definition) => defining(state, definition, by, down)),
      ...gone.flatMap((name) => deleting(state, name, by)),
      ...deletedVolumes(state, wanted, by),
    ]),
  ];
}

export type Tried = {
  /** What the changes would leave. */
  readonly state: ClusterState;
  /** The first change that the state would refuse; null: none. */
  readonly refused: (Omit<Refused, 'ok'> & { readonly name: string }) | null;
};

/** Tries the changes one after the other, on a copy. */
export function tryChanges(state: ClusterState, changes: readonly Change[]): Tried {
  let after = state;
  for (const { name, command, takesFrom = [] } of changes) {
    after = takesFrom.reduce(withPendingInForce, after);
    // A group is stopped before it is deleted, and a volume is unmounted.
    if (command.kind === 'delete-group') {
      after = { ...after, groups: without(after.groups, name) };
      continue;
    }
    const volume = command.kind === 'delete-volume' ? volumeOf(after, name) : null;
    const change = apply(
      volume ? withVolume(after, { ...volume, members: [] }) : after,
      0,
      command,
    );
    const { outcome } = change;
    if (!outcome.ok) {
      const { code, detail } = outcome;
      return { state: after, refused: { name, code, detail } };
    }
    after = change.state;
  }
  return { state: after, refused: null };
}

function withPendingInForce(state: ClusterState, name: GroupId): ClusterState {
  const group = groupOf(state, name);
  if (group === null) return state;
  const { definition } = group.pending ?? group;
  const changed = { ...withoutEdit(group), definition, pending: null };
  return { ...state, groups: { ...state.groups, [name]: changed } };
}

function defining(
  state: ClusterState,
  definition: GroupDefinition,
  by: string,
  down: readonly GroupId[],
): readonly Change[] {
  const { group: name } = definition;
  const before = groupOf(state, name);
  const differences = differenceOf(before?.definition ?? null, definition);
  // Applying the current definition cancels a pending one.
  const recalls = before?.pending != null && differences.length === 0;
  if (differences.length === 0 && !recalls) return [];
  const changesResources = before !== null && interrupts(before, definition);
  const moves = before?.owner != null && !allowsNode(policyOf(definition), before.owner);
  const newPrograms = before && rollbackFor(before, definition, false).newPrograms;
  // A move in the middle of an edit would roll it back. Below this level, a failure would do so despite a new program.
  const needsStop = moves || (newPrograms != null && state.level < NEW_PROGRAM_LEVEL);
  const edit = changesResources && !needsStop ? editInPlace(state, before, definition) : null;
  const stops = changesResources && edit === null;
  const expectedRevision = before?.revision ?? 0;
  const isDown = down.includes(name);
  const command: Command = {
    kind: 'define-group',
    definition,
    expectedRevision,
    by,
    ...(stops ? { whenDown: true as const } : {}),
    ...(edit && { inPlace: true as const }),
    ...(edit && isDown && { isDown: true as const }),
  };
  const what = before === null ? 'create' : 'change';
  const told = recalls ? ['the pending change is cancelled'] : differences;
  const both = before && { definitions: { before: before.definition, after: definition } };
  const optional = optionalIn(before?.definition.resources ?? []);
  const ended = edit === null ? [] : [...edit.stops, ...edit.restarts];
  const isFelt = stops || moves || ended.some((resource) => !optional.includes(resource));
  const isForGood = before !== null && takesEditForGood(before, isDown);
  const how = {
    interrupts: isFelt,
    ...(edit && { edit }),
    ...(edit && isForGood && { isForGood }),
    ...(edit && newPrograms && { newPrograms }),
  };
  return [{ subject: 'group', name, what, words: told, ...both, ...how, command }];
}

/** Null: the group must stop for this definition. In a maintenance, that waits until the maintenance has ended. */
function editInPlace(state: ClusterState, group: GroupState, after: GroupDefinition): Edit | null {
  if (!mayChangeInPlace(group, after)) return null;
  if (group.owner === null) return { starts: [], stops: [], restarts: [] };
  const edit = editOn(group.owner, group.definition, after);
  const touched = touchedBy(edit);
  if (touched.length > 0 && inMaintenance(state, group)) return null;
  return firstUnmanaged(state, group, touched) === undefined ? edit : null;
}

function deleting(state: ClusterState, name: GroupId, by: string): readonly Change[] {
  const group = groupOf(state, name);
  if (group === null) return [];
  const used = isInUse(group);
  const differences = group.owner === null ? [] : [`owned by ${group.owner}, which stops it first`];
  const command = { kind: 'delete-group', group: name, by } as const;
  return [
    { subject: 'group', name, what: 'delete', words: differences, interrupts: used, command },
  ];
}

function capacities(state: ClusterState, wanted: Wanted, by: string): readonly Change[] {
  return membersInOrder(state).flatMap(({ member: { node }, capacity: before }): Change[] => {
    const capacity = wanted.capacities[node];
    if (capacity === undefined) return [];
    const [old, now] = [before ?? {}, capacity].map((amounts) =>
      Object.keys(amounts).length === 0 ? 'no bound' : textOf(amounts),
    );
    if (old === now) return [];
    const differences = [`capacity: ${old} → ${now}`];
    const command = { kind: 'set-capacity', node, capacity, by } as const;
    return [
      {
        subject: 'node',
        name: node,
        what: 'change',
        words: differences,
        interrupts: false,
        command,
      },
    ];
  });
}
