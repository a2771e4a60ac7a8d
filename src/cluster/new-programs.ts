/**
 * Finds the programs that an edit puts in the place of others, on the same data. A new program may convert the data in
 * its first moments, and the old one may then find none, or damage them. So no rollback returns to the old program.
 *
 * Nobody can tell from a definition which program is the newer one, or whether a lost owner had launched it already.
 * An argument, a variable or a working directory can select a version as well as a path can. So every change counts,
 * except those that are listed here as harmless.
 */
import { isEqual } from '../lib/equal.ts';
import { servicesOf } from './data-past.ts';
import { type GroupDefinition, type ResourceDefinition, STORAGE_TYPES } from './definition.ts';
import { namesOf, withNeeds } from './dependencies.ts';
import { parameterOfKey } from './parameters.ts';
import { groupsNeededBy } from './policy.ts';
import { isPowerFence } from './power-duty.ts';

type Resources = readonly ResourceDefinition[];

/** The kernel does the work of these types, whatever their parameters are. */
const WITHOUT_PROGRAM = [
  ...STORAGE_TYPES,
  'emulated-address',
  'floating-ip',
  'nfs-export',
  'nfs-server',
  'route',
  'routing-rule',
  'virtual-mac',
];
/** These parameters only say how Holdfast watches, reloads and stops a program, and what it may discard. */
const OF_SUPERVISION = [
  'check-level',
  'disposable',
  'monitor',
  'progress',
  'readiness',
  'reload',
  'stop',
  'stop-signal',
];
/** Holdfast writes the command of a service itself, and checks its directory against the record of its data. */
const OF_SERVICES = [
  'directory',
  'max-lag',
  'port',
  'recovery-rate',
  'recovery-time',
  'role',
  'user',
];

/** The names of the resources of `after` whose programs take the place of others. A new name alone changes none. */
export function newProgramsOf(before: GroupDefinition, after: GroupDefinition): readonly string[] {
  const displaced = namesOf(onlyIn(before, after));
  // Any program that comes may take the place of one whose resource goes.
  const hasRemoved = displaced.some((name) => !namesOf(after.resources).includes(name));
  return namesOf(onlyIn(after, before)).filter((name) => hasRemoved || displaced.includes(name));
}

/**
 * The resources to which a failed edit from `before` to `after` may return. If it has new programs, only probes,
 * timeouts and additions are taken back, because the rest may belong to those programs.
 */
export function wayBack(before: GroupDefinition, after: GroupDefinition): Resources {
  if (newProgramsOf(before, after).length === 0) return before.resources;
  const { resources } = after;
  // An addition may stand in for what was removed.
  if (namesOf(before.resources).some((name) => !namesOf(resources).includes(name)))
    return resources;
  const formerOf = ({ name }: ResourceDefinition) =>
    before.resources.find((former) => former.name === name);
  const changed = resources.filter((resource) => {
    const former = formerOf(resource);
    return former !== undefined && !isEqual(essenceOf(former), essenceOf(resource));
  });
  // These keep their new needs, and need nothing else. So the mixture has no cycle.
  const needed = withNeeds(resources, namesOf(changed));
  return resources.flatMap((resource) => {
    const former = formerOf(resource);
    if (!needed.includes(resource)) return former ?? [];
    const isNew = former === undefined || changed.includes(resource);
    return isNew ? resource : { ...former, needs: resource.needs };
  });
}

/** The programs on the data of `definition` that `other` lacks, under their name and under any name of its own. */
function onlyIn(definition: GroupDefinition, other: GroupDefinition): Resources {
  const names = namesOf(definition.resources);
  const renamed = other.resources.filter(({ name }) => !names.includes(name));
  return programsOnData(definition).filter((resource) => {
    const namesake = other.resources.find(({ name }) => name === resource.name);
    const program = programOf(resource);
    return !(namesake ? [namesake] : renamed).some((twin) => isEqual(programOf(twin), program));
  });
}

/**
 * Only a group with storage of its own shows where its data are, and which programs need them. The programs of any
 * other group may keep theirs anywhere, such as on NFS. So may those of a group that needs another group.
 */
export function programsOnData(definition: GroupDefinition): Resources {
  const { resources } = definition;
  const programs = resources.filter(({ type }) => !WITHOUT_PROGRAM.includes(type));
  if (groupsNeededBy(definition).length > 0 || !resources.some(holdsData)) return programs;
  return programs.filter(({ needs }) => withNeeds(resources, needs).some(holdsData));
}

function holdsData(resource: ResourceDefinition): boolean {
  return STORAGE_TYPES.includes(resource.type) && !isPowerFence(resource);
}

function programOf(resource: ResourceDefinition) {
  const isService = servicesOf({ resources: [resource] }).length > 0;
  return essenceOf(resource, isService ? OF_SERVICES : []);
}

function essenceOf({ type, parameters }: ResourceDefinition, ignored: readonly string[] = []) {
  const harmless = [...OF_SUPERVISION, ...ignored];
  const entries = Object.entries(parameters).filter(
    ([key]) => !harmless.includes(parameterOfKey(key)),
  );
  return { type, parameters: Object.fromEntries(entries) };
}
