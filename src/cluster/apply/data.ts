/** The commands about the data of a service: its owner records and checks them, and an operator accepts others. */
import { isEqual } from '../../lib/equal.ts';
import { expectedData, servicesOf, withExpectedData } from '../data-past.ts';
import { CONTAINER_LEVEL } from '../level.ts';
import { inMaintenance, memberOf } from '../queries.ts';
import { acceptedNode, type DataRecord, type ExpectedData } from '../service-data.ts';
import type { ClusterState, GroupState } from '../state.ts';
import { isContainer, withStrandedData } from '../stranded-data.ts';
import { runDefinition } from '../up-to.ts';
import {
  type ApplyResult,
  acceptGroup,
  clipped,
  type GroupRule,
  type Refused,
  refuse,
} from './result.ts';

type Recorded = Extract<ExpectedData, { readonly kind: 'recorded' }>;

/**
 * `any-or-none | any -> recorded`. A record gives way only to one with the same identity. It ends a seal, because the
 * server is about to run.
 */
export const recordData: GroupRule<'record-data'> = (state, group, command) => {
  const { node, resource, record } = command;
  if (group.owner !== node) return refuse('NOT_OWNER', `${node} does not own ${command.group}`);
  const service = servicesOf(group.definition).find(({ name }) => name === resource);
  if (service === undefined) return noService(group);
  const expected = expectedData(state, group, resource);
  const before = expected.kind === 'recorded' ? expected : null;
  if (before !== null && before.record.identity !== record.identity)
    return refuse('SERVICE_DATA_DIFFERENT', `other data are recorded for ${resource}`);
  const unsealed = before?.stamp && { stamp: { atMs: before.stamp.atMs } };
  // The start that adopts the data may still be refused, and must not use up what was accepted for another node.
  const accepted = before === null && acceptanceIn(expected);
  const after: Recorded = {
    ...before,
    ...unsealed,
    kind: 'recorded',
    record: { ...record, ...accepted },
  };
  if (isEqual(before, after)) return acceptGroup(state, group);
  const { program = 'version', version } = record;
  const detail = version === '' ? resource : `${resource}, ${program} ${version}`;
  const line = { event: 'data-recorded', node, detail } as const;
  const isNews = !isEqual(before && newsIn(before.record), newsIn(record));
  return acceptGroup(state, withExpectedData(group, service, after), isNews ? line : undefined);
};

/** Clients change the needs and the collations, and must not flood the history. Edits explain the addresses. */
const newsIn = ({ needs: _needs, sorting: _sorting, ips: _ips, ...rest }: DataRecord) => rest;

function acceptanceIn(expected: ExpectedData): Pick<DataRecord, 'collationOf'> {
  const collationOf = acceptedNode(expected);
  return collationOf === undefined ? {} : { collationOf };
}

/** Keeps the newest stamp of the recorded data. */
export const stampData: GroupRule<'stamp-data'> = (state, group, { resource, identity, stamp }) =>
  changeRecorded(state, group, resource, (before) =>
    before.record.identity === identity && stamp.atMs > (before.stamp?.atMs ?? 0)
      ? { ...before, stamp }
      : before,
  );

export const judgeRestart: GroupRule<'judge-restart'> = (state, group, { resource, unsafe }) => {
  if (state.level >= CONTAINER_LEVEL && isContainer(group, resource))
    return acceptGroup(state, withStrandedData(group, resource, unsafe));
  return changeRecorded(state, group, resource, ({ unsafeRestart: _, ...safe }) =>
    unsafe === null
      ? safe
      : { ...safe, unsafeRestart: { epoch: group.epoch, reason: clipped(unsafe) } },
  );
};

/** Leaves data without a record alone. Such changes may come regularly, so they write no line into the history. */
function changeRecorded(
  state: ClusterState,
  group: GroupState,
  resource: string,
  change: (before: Recorded) => Recorded,
): ApplyResult {
  const service = servicesOf(group.definition).find(({ name }) => name === resource);
  if (service === undefined) return noService(group);
  const before = expectedData(state, group, resource);
  const after = before.kind === 'recorded' ? change(before) : before;
  return acceptGroup(
    state,
    isEqual(before, after) ? group : withExpectedData(group, service, after),
  );
}

/**
 * `any state -> any | any-or-none`. With `collationOf`, the state stays, because the data are still the same. It also
 * forgets the group's failures, so that the group starts again at once.
 */
export const acceptData: GroupRule<'accept-data'> = (state, group, command) => {
  const { mayBeEmpty, collationOf, by } = command;
  const [service, another] = servicesOf(group.definition).filter(
    ({ name }) => command.resource === null || name === command.resource,
  );
  if (service === undefined || another !== undefined) return noService(group);
  const resource = service.name;
  const before = expectedData(state, group, resource);
  const accept = (expected: ExpectedData, what: string) =>
    acceptGroup(
      state,
      { ...withExpectedData(group, service, expected), failures: [] },
      { event: 'data-accepted', detail: `${resource}${what}, by ${by}` },
    );
  if (collationOf !== undefined) {
    if (memberOf(state, collationOf) === null) return refuse('UNKNOWN_NODE', `node ${collationOf}`);
    if (service.type !== 'postgresql')
      return refuse('UNKNOWN_RESOURCE', `${resource} uses no collations of its node`);
    const after =
      before.kind === 'recorded'
        ? { ...before, record: { ...before.record, collationOf } }
        : { ...before, collationOf };
    return accept(after, `, with the collations of ${collationOf}`);
  }
  // The monitor would record the present data again, before the operator has brought the others.
  if (isMonitored(state, group, resource)) {
    return refuse('SERVICE_RUNNING', `${resource} of ${command.group} runs on ${group.owner}`);
  }
  const kind = mayBeEmpty ? 'any-or-none' : 'any';
  return accept({ kind, ...acceptanceIn(before) }, mayBeEmpty ? ', even if empty' : '');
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
