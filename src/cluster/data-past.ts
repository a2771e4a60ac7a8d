/**
 * Keeps what each service expects of its data (`service-data.ts`) through new definitions, upgrades and recoveries.
 *
 * A service may create data only if the cluster is sure that it has had none. In doubt it expects `any` data, which
 * costs at worst one `holdfast data accept --empty`. From `BASE_LEVEL` on, each service has an entry in its group.
 */
import type { GroupDefinition, ResourceDefinition } from './definition.ts';
import type { ExpectedData, ServiceData } from './service-data.ts';
import type { ClusterState, GroupState } from './state.ts';
import { BASE_LEVEL } from './upgrade/levels.ts';

/** The types whose manifest has `service`. */
const SERVICE_TYPES = ['mariadb', 'mysql', 'nginx', 'opensmtpd', 'postgresql', 'redis', 'samba'];

const ANY: ExpectedData = { kind: 'any' };
const ANY_OR_NONE: ExpectedData = { kind: 'any-or-none' };

type Entries = readonly ServiceData[];

export function servicesOf({
  resources,
}: Pick<GroupDefinition, 'resources'>): readonly ResourceDefinition[] {
  return resources.filter(({ type }) => SERVICE_TYPES.includes(type));
}

/** What the next start of the service may do with its directory. */
export function expectedData(
  state: ClusterState,
  group: GroupState,
  resource: string,
): ExpectedData {
  if (state.level < BASE_LEVEL) return mayHaveServed(group) ? ANY : ANY_OR_NONE;
  const service = servicesOf(group.definition).find(({ name }) => name === resource);
  return group.serviceData?.find((entry) => service && isAbout(entry, service))?.expected ?? ANY;
}

/** Why a service would not start again, as its owner has found in the current epoch. Null: no reason is known. */
export function unsafeRestartIn(group: GroupState, expected: ExpectedData): string | null {
  const found = expected.kind === 'recorded' ? expected.unsafeRestart : undefined;
  return found?.epoch === group.epoch ? found.reason : null;
}

export function withExpectedData(
  group: GroupState,
  service: ResourceDefinition,
  expected: ExpectedData,
): GroupState {
  const others = (group.serviceData ?? []).filter((entry) => !isAbout(entry, service));
  return withEntries(group, [...others, entryOf(service, expected)]);
}

/** Call it when the group has got a new definition. `state` is the state before that. */
export function withDataOfDefinition(state: ClusterState, group: GroupState): GroupState {
  if (state.level < BASE_LEVEL) return group;
  const known = group.serviceData ?? unrecordedPast(state, group.definition);
  return withEntries(group, carriedOver(known, group.definition));
}

/** Call it when the group has returned to its proven definition. */
export function withDataOfRollback(group: GroupState): GroupState {
  return withEntries(group, carriedOver(group.serviceData ?? [], group.definition));
}

/** The group at the moment when the cluster reaches `BASE_LEVEL`. */
export function withFirstDataEntries(group: GroupState): GroupState {
  if (!mayHaveServed(group)) return withEntries(group, carriedOver([], group.definition));
  const definitions = [...group.revisions, group].map(({ definition }) => definition);
  return withEntries(group, afterServing([], definitions));
}

/** The group after a recovery or a restore. The lost members may have started any service, even a pending one. */
export function withUnknownData(state: ClusterState, group: GroupState): GroupState {
  if (state.level < BASE_LEVEL) return group;
  const definitions = [(group.pending ?? group).definition, group.definition];
  return withEntries(group, afterServing(group.serviceData ?? [], definitions));
}

/** The whole group serves. A service that started just before the level rose has data now, but no record yet. */
export function withServedData(group: GroupState): GroupState {
  // An added or optional service may not have started yet. Both need the level at which a start makes a record.
  const mayLackStart = servicesOf(group.definition).some(({ critical }) => critical === false);
  if (group.edit !== undefined || mayLackStart) return group;
  return withEntries(group, withoutCreation(group.serviceData ?? []));
}

/**
 * The entries for a new definition. A service keeps the entry with its name and type, whatever its directory or disk.
 * The entry of a removed service stays until a service of that type is added, which may be the same under a new name.
 * So a group never has more entries of a type than it has had services of that type at once.
 */
function carriedOver(known: Entries, definition: GroupDefinition): Entries {
  const services = servicesOf(definition);
  const kept = known.filter((entry) => services.some((service) => isAbout(entry, service)));
  const changed = SERVICE_TYPES.flatMap((type) => {
    const added = services.filter(
      (service) => service.type === type && !kept.some((entry) => isAbout(entry, service)),
    );
    const removed = known.filter(
      (entry) =>
        entry.type === type && !kept.includes(entry) && entry.expected.kind !== 'any-or-none',
    );
    const isAmbiguous = removed.length > 1 || (removed.length === 1 && added.length > 1);
    const expected = isAmbiguous ? ANY : (removed[0]?.expected ?? ANY_OR_NONE);
    return [...added.map((service) => entryOf(service, expected)), ...removed.slice(added.length)];
  });
  return [...kept, ...changed];
}

/** The entries after each of these definitions has served in turn. */
function afterServing(known: Entries, definitions: readonly GroupDefinition[]): Entries {
  return definitions.reduce(
    (entries, definition) => withoutCreation(carriedOver(entries, definition)),
    known,
  );
}

function withoutCreation(entries: Entries): Entries {
  return entries.map((entry) =>
    entry.expected.kind === 'any-or-none' ? { ...entry, expected: ANY } : entry,
  );
}

/** For a group that was deleted before `BASE_LEVEL`, or so long ago that only its name is left. */
function unrecordedPast(state: ClusterState, definition: GroupDefinition): Entries {
  if (!state.deleted.includes(definition.group)) return [];
  const former = state.restorable.find((deleted) => deleted.definition.group === definition.group);
  return afterServing([], [former?.definition ?? definition]);
}

/**
 * The judgement without records. Any earlier epoch counts, because a server answers clients before `serving` is
 * committed. The disks remember the epochs before a deletion, and a recovery makes `foundClean` unknown.
 */
function mayHaveServed(group: GroupState): boolean {
  const isFirstStart = group.phase === 'taking-over' && group.previousEpoch === 0;
  const hasEarlierWriter = group.diskWriters.some(({ epochs }) =>
    epochs.some(({ epoch }) => epoch !== group.epoch),
  );
  return (group.epoch > 0 && !isFirstStart) || hasEarlierWriter || group.foundClean !== true;
}

/** A group that never had a service gets no field, so that a log of feature level 2 replays to the same state. */
function withEntries(group: GroupState, serviceData: Entries): GroupState {
  const isNeeded = serviceData.length > 0 || group.serviceData !== undefined;
  return isNeeded ? { ...group, serviceData } : group;
}

function entryOf({ name, type }: ResourceDefinition, expected: ExpectedData): ServiceData {
  return { resource: name, type, expected };
}

function isAbout(entry: ServiceData, service: ResourceDefinition): boolean {
  return entry.resource === service.name && entry.type === service.type;
}
