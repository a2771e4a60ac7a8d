/**
 * Keeps the mount option `sync` below an nginx that has it already.
 *
 * Daemons up to feature level 3 add the option for every nginx, so the files of those groups do not name it. Without
 * this rule, an unchanged file would restart the group. `async` removes it.
 */
import type { GroupDefinition, ResourceDefinition } from '../cluster/definition.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import { homeIn, mountOptionsOf } from '../resources/service-mounts.ts';
import { withSyncOption } from './service-place.ts';

/** `committed` is undefined for a new group. */
export function withKeptSyncOption(
  wanted: GroupDefinition,
  committed: GroupDefinition | undefined,
): GroupDefinition {
  if (committed === undefined) return wanted;
  const synced = homesIn(committed).filter((home) => mountOptionsOf(home).includes('sync'));
  const kept = homesIn(wanted).filter(
    (home) =>
      !mountOptionsOf(home).includes('async') &&
      synced.some(({ parameters }) => parameters['directory'] === home.parameters['directory']),
  );
  if (kept.length === 0) return wanted;
  const resources = wanted.resources.map((resource) =>
    kept.includes(resource) ? withSyncOption(resource) : resource,
  );
  return { ...wanted, resources };
}

/** The file systems that hold a service whose settings decide about the option. */
function homesIn({ resources }: GroupDefinition): readonly ResourceDefinition[] {
  return resources
    .filter(({ type }) => MANIFESTS.get(type)?.service?.mayNeedSyncMount)
    .flatMap((service) => homeIn(resources, service) ?? [])
    .filter(({ type }) => type === 'filesystem');
}
