/**
 * Says which resources a group needs in order to serve. The run, the lapse rule, the short wait, the standby's check
 * and the guardian all ask this file, so they cannot disagree. The other resources are *optional*
 * (`owner/supervisor.ts`).
 */
import { isDisk, type ResourceDefinition, STORAGE_TYPES } from './definition.ts';
import { needsFencedStorage, withNeeds } from './dependencies.ts';
import { isPowerFence } from './power-duty.ts';

type Resources = readonly ResourceDefinition[];

/** As in Pacemaker, `critical: false` does not count for a resource that a critical one needs. Storage is critical. */
export function criticalIn(resources: Resources): Resources {
  if (resources.every(({ critical }) => critical === undefined)) return resources;
  const declared = resources.filter(
    ({ critical, type }) => critical === undefined || STORAGE_TYPES.includes(type),
  );
  return withNeeds(
    resources,
    declared.map(({ name }) => name),
  );
}

/** The names of all other resources. */
export function optionalIn(resources: Resources): readonly string[] {
  const critical = criticalIn(resources);
  return resources.filter((resource) => !critical.includes(resource)).map(({ name }) => name);
}

/** A command of such a resource may keep the group's file system in use. */
export function isOptionalOnStorage(resource: ResourceDefinition, all: Resources): boolean {
  return optionalIn(all).includes(resource.name) && needsFencedStorage(resource, all);
}

/**
 * The volume or power fence on which the storage of this resource relies. If such a resource cannot be stopped, only a
 * fence of the whole node protects the data from it. Undefined: it needs no storage, or a disk fences it.
 */
export function nodeFenceOf(
  { needs }: ResourceDefinition,
  all: Resources,
): ResourceDefinition | undefined {
  const storage = withNeeds(all, needs).filter(({ type }) => STORAGE_TYPES.includes(type));
  const isUnfenced = !storage.some(isDisk) && !storage.every(isPowerFence);
  return storage.find((need) => need.type === 'volume' || (isUnfenced && isPowerFence(need)));
}
