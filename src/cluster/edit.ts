/**
 * Says what a new definition means for a group that runs: which resources start, stop and restart.
 *
 * `holdfast apply` prints this, the state machine checks it, and the owner carries it out. All three must agree, so a
 * change of these rules needs a new feature level.
 */

import { isEqual } from '../lib/equal.ts';
import type { NodeId } from '../lib/ids.ts';
import { servicesOf } from './data-past.ts';
import { type GroupDefinition, type ResourceDefinition, STORAGE_TYPES } from './definition.ts';
import { namesOf, withNeeds } from './dependencies.ts';
import { resolveGroup } from './parameters.ts';
import { isInUse, lookup } from './queries.ts';
import { FORMER_LIMIT, type GroupState } from './state.ts';

type Resources = readonly ResourceDefinition[];

/** Each list has names of resources, in the order of their definition. */
export type Edit = {
  readonly starts: readonly string[];
  readonly stops: readonly string[];
  /** The changed resources, and those that depend on them. */
  readonly restarts: readonly string[];
};

const OF_PROGRAMS = [
  'readiness',
  'monitor',
  'progress',
  'recover',
  'recovery-rate',
  'reload',
  'stop',
  'stop-signal',
  'check-level',
];
/** By type: the parameters that leave no mark on a running resource. Other types have `OF_PROGRAMS`. */
const SETTINGS: Readonly<Record<string, readonly string[]>> = {
  // A running container must be able to declare a volume disposable without losing it.
  container: [...OF_PROGRAMS, 'disposable'],
  filesystem: ['write-probe'],
  'floating-ip': [
    'duplicate-check',
    'gateway',
    'gateway-loss',
    'hold-clients',
    'link-grace',
    'ports',
  ],
  // The label says which disk is a leg, so a running mirror does not depend on its path.
  mirror: ['before-copy', 'encrypt', 'interconnect', 'legs'],
  postgresql: [...OF_PROGRAMS, 'max-lag', 'role'],
  replicated: ['before-copy', 'interconnect', 'nodes'],
  'virtual-mac': ['link-grace'],
};

/** Both lists are as one node reads them (`parameters.ts`). The order of a list means nothing here. */
export function editOf(before: Resources, after: Resources): Edit {
  const [oldNames, newNames] = [namesOf(before), namesOf(after)];
  const kept = newNames.filter((name) => oldNames.includes(name));
  const changed = kept.filter((name) => !isEqual(launchOf(name, before), launchOf(name, after)));
  const dependsOnChange = (name: string): boolean => {
    const [old, now] = [namesOf(withNeeds(before, [name])), namesOf(withNeeds(after, [name]))];
    return changed.some((need) => old.includes(need) && now.includes(need));
  };
  return {
    starts: newNames.filter((name) => !oldNames.includes(name)),
    stops: oldNames.filter((name) => !newNames.includes(name)),
    restarts: changed.length === 0 ? [] : kept.filter(dependsOnChange),
  };
}

export function editOn(node: NodeId, before: GroupDefinition, after: GroupDefinition): Edit {
  return editOf(resolveGroup(before, node).resources, resolveGroup(after, node).resources);
}

export function touchedBy({ starts, stops, restarts }: Edit): readonly string[] {
  return [...starts, ...stops, ...restarts];
}

/** What a failure of an edit would leave in force. */
export type EditRisk = {
  /** All of it, because the group is down. */
  readonly isForGood?: boolean | undefined;
  /** These resources, because their programs may convert the data (`new-programs.ts`). */
  readonly newPrograms?: readonly string[] | undefined;
};

/** Such as `in place: starts exporter; restarts web`. */
export function editText({ stops, restarts, starts }: Edit, risk: EditRisk = {}): string {
  const steps = Object.entries({ stops, restarts, starts }).flatMap(([verb, names]) =>
    names.length === 0 ? [] : `${verb} ${names.join(', ')}`,
  );
  return `in place: ${steps.join('; ') || 'restarts nothing'}${riskText(risk)}`;
}

function riskText({ isForGood, newPrograms }: EditRisk): string {
  if (isForGood) return '; the group is not served, so a failure is not rolled back';
  if (newPrograms === undefined) return '';
  return `; the change of ${newPrograms.join(' and ')} is not rolled back, because a new program may convert the data`;
}

/** Whether the group can get this definition within its epoch. */
export function mayChangeInPlace(group: GroupState, after: GroupDefinition): boolean {
  if (group.upTo !== undefined || group.epochUpTo !== undefined) return false;
  if (formerDefinitions(group).length >= FORMER_LIMIT) return false;
  const storage = namesOf(
    [...group.definition.resources, ...after.resources].filter(({ type }) =>
      STORAGE_TYPES.includes(type),
    ),
  );
  return usersOf(group).every((node) =>
    touchedBy(editOn(node, group.definition, after)).every((name) => !storage.includes(name)),
  );
}

/** The nodes that run the group, or may still run it. */
export function usersOf({ owner, unfinished }: GroupState): readonly NodeId[] {
  return [...new Set([owner ?? [], unfinished.map(({ node }) => node)].flat())];
}

/** Earlier definitions whose resources may still run somewhere. */
export function formerDefinitions(group: GroupState): readonly GroupDefinition[] {
  return group.edit !== undefined && isInUse(group) ? group.edit.former : [];
}

export function withoutEdit({ edit: _, ...group }: GroupState): GroupState {
  return group;
}

/** What a start has fixed. A service listens on the addresses that it needs. */
function launchOf(name: string, all: Resources) {
  const needed = withNeeds(all, [name]);
  const resource = needed.find((candidate) => candidate.name === name);
  if (resource === undefined) return null;
  const { type, parameters } = resource;
  const settings = lookup(SETTINGS, type) ?? OF_PROGRAMS;
  const isService = servicesOf({ resources: [resource] }).length > 0;
  const addresses = needed
    .filter((need) => isService && need.type === 'floating-ip')
    .map((need) => String(need.parameters['address']));
  const fixed = Object.entries(parameters).filter(([key]) => !settings.includes(key));
  return { type, parameters: Object.fromEntries(fixed), addresses: addresses.sort() };
}
