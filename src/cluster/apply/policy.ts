/** Commands that only note something for the planner: modes, capacities, forgotten failures, the feature level. */

import { mapValues } from '../../lib/map.ts';
import { withBareTimeoutsNoted } from '../bare-timeouts.ts';
import { withFirstDataEntries } from '../data-past.ts';
import { acceptLateWrites } from '../disk-past.ts';
import { distinctionAt } from '../identity.ts';
import { FEATURE_LEVEL, UNIT_LEVEL } from '../level.ts';
import { groupOf, inMaintenance, memberOf, modeOf } from '../queries.ts';
import type { GroupState } from '../state.ts';
import { BASE_LEVEL } from '../upgrade/levels.ts';
import {
  accept,
  acceptGroup,
  type GroupRule,
  type MemberRule,
  type Rule,
  refuse,
  withMember,
} from './result.ts';

export const setMode: Rule<'set-mode'> = (state, { subject, mode, by }) => {
  const line = { event: 'mode', detail: `${mode}, by ${by}` } as const;
  const isOnline = mode === 'online';
  if (subject.kind === 'cluster') {
    return accept({ ...state, mode, recovered: state.recovered && !isOnline }, line);
  }
  if (subject.kind === 'node') {
    const member = memberOf(state, subject.node);
    if (member === null) return refuse('UNKNOWN_NODE', `node ${subject.node}`);
    const { reboot } = member;
    if (isOnline && reboot !== undefined && reboot.step !== 'queued')
      return refuse('REBOOT_UNDER_WAY', `${subject.node} is ${reboot.step}`);
    // The new mode outlasts the reboot.
    const kept = reboot && { reboot: { ...reboot, wasOnline: false } };
    return accept(withMember(state, { ...member, mode, ...kept }), { ...line, node: subject.node });
  }
  const group = groupOf(state, subject.group);
  if (group === null) return refuse('UNKNOWN_GROUP', `group ${subject.group}`);
  if (subject.kind === 'group') {
    const { upTo: _, ...whole } = group;
    return acceptGroup(state, { ...(isOnline ? whole : group), mode }, line);
  }
  const { resource } = subject;
  if (!group.definition.resources.some((candidate) => candidate.name === resource)) {
    return refuse('UNKNOWN_RESOURCE', `group ${subject.group} has no resource ${resource}`);
  }
  if (mode === 'standby') {
    return refuse('INVALID_DEFINITION', 'a resource is online or in maintenance');
  }
  const others = group.unmanaged.filter((other) => other !== resource);
  const unmanaged = mode === 'maintenance' ? [...others, resource] : others;
  const detail = `${mode} of ${resource}, by ${by}`;
  return acceptGroup(state, { ...group, unmanaged }, { event: 'mode', detail });
};

/**
 * The planner must stop and start the group for this order. So the order replaces the group's own mode, and clears
 * its failures. It does not override the mode of the cluster, a node or a volume.
 */
export const setUpTo: GroupRule<'set-up-to'> = (state, group, { group: name, resource, by }) => {
  for (const { definition } of [group, group.pending ?? group]) {
    const names = definition.resources.map((defined) => defined.name);
    if (names.includes(resource)) continue;
    const detail = `group ${name} has no resource ${resource}; it has ${names.join(', ') || 'none'}`;
    return refuse('UNKNOWN_RESOURCE', detail);
  }
  const limited: GroupState = { ...group, mode: 'online', upTo: resource, failures: [] };
  if (inMaintenance(state, limited)) {
    return refuse('IN_MAINTENANCE', `set the cluster and the node of ${name} online first`);
  }
  if (modeOf(state, limited) === 'standby') {
    return refuse('GROUP_STANDBY', `set the cluster and the volumes of ${name} online first`);
  }
  const detail = `maintenance up to ${resource}, by ${by}`;
  return acceptGroup(state, limited, { event: 'mode', detail });
};

/** The level only rises. */
export const setLevel: Rule<'set-level'> = (state, command) => {
  const { level } = command;
  // Only a faulty proposer gets here: a newer release writes this entry in a format that this one cannot read.
  if (level > FEATURE_LEVEL) {
    return refuse('FEATURE_LEVEL_LOW', `level ${level}; this release knows ${FEATURE_LEVEL}`);
  }
  if (level <= state.level) return accept(state);
  const beginsRecords = state.level < BASE_LEVEL && level >= BASE_LEVEL;
  const groups = beginsRecords ? mapValues(state.groups, withFirstDataEntries) : state.groups;
  const raised = { ...state, ...distinctionAt(state, command), level, groups };
  const beginsUnits = state.level < UNIT_LEVEL && level >= UNIT_LEVEL;
  const line = { event: 'level', detail: `${level}` } as const;
  return accept(beginsUnits ? withBareTimeoutsNoted(raised) : raised, line);
};

export const forgetFailures: Rule<'forget-failures'> = (state, command) => {
  const { subject, throughEpoch, withRepairs, by } = command;
  if (subject.kind !== 'node') {
    const group = groupOf(state, subject.group);
    if (group === null) return refuse('UNKNOWN_GROUP', `group ${subject.group}`);
    if (subject.kind === 'late-writes') return acceptLateWrites(state, group, command);
    const failures = group.failures.filter(({ epoch }) => epoch > throughEpoch);
    const { repairs, ...withoutRepairs } = group;
    const forgotten = [
      ...amountOf(group.failures.length - failures.length, 'failure'),
      ...amountOf(withRepairs ? (repairs?.count ?? 0) : 0, 'repair'),
    ];
    if (forgotten.length === 0) return acceptGroup(state, group);
    const line = { event: 'forgotten', detail: `${forgotten.join(' and ')}, by ${by}` } as const;
    return acceptGroup(state, { ...(withRepairs ? withoutRepairs : group), failures }, line);
  }
  const { node } = subject;
  const member = memberOf(state, node);
  if (member === null) return refuse('UNKNOWN_NODE', `node ${node}`);
  const losses = member.losses.filter((epoch) => epoch > throughEpoch);
  const count = member.losses.length - losses.length;
  if (count === 0) return accept(state);
  const detail = `${count} ${count === 1 ? 'loss' : 'losses'}, by ${by}`;
  return accept(withMember(state, { ...member, losses }), { event: 'forgotten', node, detail });
};

function amountOf(count: number, noun: string): readonly string[] {
  return count === 0 ? [] : [`${count} ${noun}${count === 1 ? '' : 's'}`];
}

export const clearLocationPreference: GroupRule<'clear-location-preference'> = (
  state,
  group,
  { by },
) => {
  if (group.locationPreference === null) return acceptGroup(state, group);
  const line = { event: 'location-preference', detail: `undone, by ${by}` } as const;
  return acceptGroup(state, { ...group, locationPreference: null }, line);
};

export const setCapacity: MemberRule<'set-capacity'> = (state, member, command) => {
  const { node, capacity, by } = command;
  const kinds = Object.entries(capacity ?? {});
  const bad = kinds.find(([, amount]) => amount < 0);
  if (bad !== undefined) {
    return refuse('INVALID_DEFINITION', `capacity of ${node}: ${bad[0]} is below 0`);
  }
  const capacityText = kinds.map(([kind, value]) => `${kind} ${value}`).join(', ');
  const detail = `${capacityText || 'without a bound'}, by ${by}`;
  return accept(withMember(state, { ...member, capacity }), { event: 'capacity', node, detail });
};
