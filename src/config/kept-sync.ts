/**
 * Keeps the mount option `sync` below an nginx that has it already.
 *
 * Releases up to 0.3.0 added the option for every nginx, so the files of those groups do not name it. Without this
 * rule, an unchanged file would restart the group, and leave the uploads on XFS unprotected. `async` removes it.
 */
import type { GroupDefinition, ResourceDefinition } from '../cluster/definition.ts';
import { withNeeds } from '../cluster/dependencies.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import { mountOptionsOf, mountsAround, withSyncOption } from './service-place.ts';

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
    .flatMap((service) => mountsAround(service, withNeeds(resources, service.needs)).home ?? [])
    .filter(({ type }) => type === 'filesystem');
}
