/** Fits a service, such as `postgresql`, into its group: its data must move with the group, and it needs an address. */
import type { ResourceDefinition } from '../cluster/definition.ts';
import { withNeeds } from '../cluster/dependencies.ts';
import { replicatedBelow } from '../cluster/mirror.ts';
import { isReadReplica, READ_REPLICA } from '../cluster/read-replica.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import { mountOptionsOf, mountsAround, slowedPrograms } from '../resources/service-mounts.ts';
import { mountPointOf } from '../resources/storage/below.ts';
import type { PlacedResource } from './resources.ts';
import type { Source } from './source.ts';

/** Returns the resources. A file system gets the mount option `sync` if a service on it always needs that. */
export function fitServices(
  source: Source,
  resources: readonly PlacedResource[],
): readonly PlacedResource[] {
  const all = resources.map(({ definition }) => definition);
  const synced = resources.flatMap((placed) => {
    const { service } = MANIFESTS.get(placed.definition.type) ?? {};
    const home = service && homeOf(source, placed, withNeeds(all, placed.definition.needs));
    if (service) checkRole(source, placed);
    if (home === undefined || !service?.needsSyncMount) return [];
    if (home.type === 'filesystem') {
      warnOfSharedMount(source, placed, home, all);
      return home;
    }
    const detail = `${placed.definition.type} does not sync all that it acknowledges`;
    source.warn(placed.path, detail, 'check that the volume has the mount option `sync`');
    return [];
  });
  return resources.map(({ path, definition }) => ({
    path,
    definition: synced.includes(definition) ? withSyncOption(definition) : definition,
  }));
}

export function withSyncOption(filesystem: ResourceDefinition): ResourceDefinition {
  const options = [...new Set([...mountOptionsOf(filesystem), 'sync'])];
  return { ...filesystem, parameters: { ...filesystem.parameters, options } };
}

function checkRole(source: Source, { path, definition }: PlacedResource): void {
  if (isReadReplica(definition) || !('max-lag' in definition.parameters)) return;
  const remedy = `add \`role: ${READ_REPLICA}\`, or remove it`;
  source.error('CONFIG_INVALID', [...path, 'max-lag'], 'only a read replica has a lag', remedy);
}

/** The option slows down every write to the file system, so it must not reach another service unannounced. */
function warnOfSharedMount(
  source: Source,
  { path, definition }: PlacedResource,
  filesystem: ResourceDefinition,
  all: readonly ResourceDefinition[],
): void {
  const mountPoint = mountPointOf(filesystem);
  if (mountPoint === null || mountOptionsOf(filesystem).includes('sync')) return;
  const affected = slowedPrograms(filesystem, all);
  if (affected.length === 0) return;
  const names = affected.map(({ name }) => name).join(', ');
  source.warn(
    path,
    `${definition.name} adds the mount option \`sync\` to ${mountPoint}, which slows down the writes of ${names}`,
    `give ${definition.name} its own file system, or accept this with \`options: [sync]\` on ${filesystem.name}`,
  );
}

/** The file system or the volume that holds the data of the service. */
function homeOf(
  source: Source,
  { path, definition }: PlacedResource,
  needed: readonly ResourceDefinition[],
): ResourceDefinition | undefined {
  if (!needed.some(({ type }) => type === 'floating-ip')) {
    const remedy = 'list a floating-ip before it, and keep that in its `needs`';
    source.error('CONFIG_INVALID', path, `${definition.name} has no address to listen on`, remedy);
  }
  const directory = String(definition.parameters['directory']);
  const refuse = (detail: string, remedy: string) =>
    source.error('CONFIG_INVALID', [...path, 'directory'], detail, remedy);
  const copied = replicatedBelow(definition, needed);
  if (copied !== undefined) return copied;
  const { mount, home } = mountsAround(definition, needed);
  if (mount !== undefined && mountPointOf(mount) === directory) {
    refuse('the first start cannot create a mount point', `use ${directory}/data`);
  }
  if (home === undefined) {
    refuse(
      `${directory} would not move`,
      'use a directory on a filesystem that is listed before it',
    );
  }
  return home;
}
