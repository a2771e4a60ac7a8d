/** The commands about the data of a service: its owner records and stamps them, and an operator accepts others. */
import { isEqual } from '../lib/equal.ts';
import { acceptGroup, type GroupRule, type Refused, refuse } from './apply-result.ts';
import { expectedData, servicesOf, withExpectedData } from './data-past.ts';
import { inMaintenance } from './queries.ts';
import type { ClusterState, GroupState } from './state.ts';
import { runDefinition } from './up-to.ts';

/** `any-or-none | any -> recorded`. A record gives way only to one with the same identity. */
export const recordData: GroupRule<'record-data'> = (state, group, command) => {
  const { node, resource, record } = command;
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  const service = servicesOf(group.definition).find(({ name }) => name === resource);
  if (service === undefined) return noService(group);
  const expected = expectedData(state, group, resource);
  if (expected.kind === 'recorded') {
    if (isEqual(expected.record, record)) return acceptGroup(state, group);
    if (expected.record.identity !== record.identity) {
      return refuse('SERVICE_DATA_DIFFERENT', `other data are recorded for ${resource}`);
    }
  }
  const recorded = withExpectedData(group, service, { ...expected, kind: 'recorded', record });
  const detail = record.version === '' ? resource : `${resource}, version ${record.version}`;
  return acceptGroup(state, recorded, { event: 'data-recorded', node, detail });
};

/** Keeps the newest stamp of the recorded data. Stamps come regularly, so they write no line into the history. */
export const stampData: GroupRule<'stamp-data'> = (state, group, { resource, identity, stamp }) => {
  const service = servicesOf(group.definition).find(({ name }) => name === resource);
  if (service === undefined) return noService(group);
  const expected = expectedData(state, group, resource);
  const isNews =
    expected.kind === 'recorded' &&
    expected.record.identity === identity &&
    stamp.atMs > (expected.stamp?.atMs ?? 0);
  return acceptGroup(
    state,
    isNews ? withExpectedData(group, service, { ...expected, stamp }) : group,
  );
};

/** `any state -> any | any-or-none`. It also forgets the group's failures, so that the group starts again at once. */
export const acceptData: GroupRule<'accept-data'> = (state, group, command) => {
  const { mayBeEmpty, by } = command;
  const [service, another] = servicesOf(group.definition).filter(
    ({ name }) => command.resource === null || name === command.resource,
  );
  if (service === undefined || another !== undefined) return noService(group);
  const resource = service.name;
  // The monitor would record the present data again, before the operator has brought the others.
  if (isMonitored(state, group, resource)) {
    return refuse('SERVICE_RUNNING', `${resource} of ${command.group} runs on ${group.owner}`);
  }
  const accepted = withExpectedData(group, service, { kind: mayBeEmpty ? 'any-or-none' : 'any' });
  const detail = `${resource}${mayBeEmpty ? ', even if empty' : ''}, by ${by}`;
  return acceptGroup(state, { ...accepted, failures: [] }, { event: 'data-accepted', detail });
};

function isMonitored(state: ClusterState, group: GroupState, resource: string): boolean {
  const isLeftAlone = inMaintenance(state, group) || group.unmanaged.includes(resource);
  const isInEpoch = runDefinition(group).resources.some(({ name }) => name === resource);
  return group.phase === 'serving' && isInEpoch && !isLeftAlone;
}

function noService({ definition }: GroupState): Refused {
  const names = servicesOf(definition).map(({ name }) => name);
  const detail = `name one service of group ${definition.group}; it has ${names.join(', ') || 'none'}`;
  return refuse('UNKNOWN_RESOURCE', detail);
}
