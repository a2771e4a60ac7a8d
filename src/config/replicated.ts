/**
 * The rules for a group with a `replicated` resource, for files and for the API alike. Only one PostgreSQL is copied,
 * so any other data in that directory would silently stay behind in a failover.
 */
import { servicesOf } from '../cluster/data-past.ts';
import type { GroupDefinition, ResourceDefinition } from '../cluster/definition.ts';
import { withNeeds } from '../cluster/dependencies.ts';
import { databaseOn, isReplicated, legDevices, mirrorKey } from '../cluster/mirror.ts';
import { isReadReplica } from '../cluster/read-replica.ts';
import { isWithin } from '../linux/mounts.ts';
import { classOf, MANIFESTS } from '../resources/manifests.ts';
import { mountPointOf } from '../resources/storage/below.ts';
import type { PlacedResource } from './resources.ts';
import type { Source } from './source.ts';

type Resources = readonly ResourceDefinition[];

export type Misfit = {
  readonly resource: ResourceDefinition;
  readonly detail: string;
  readonly remedy: string;
};

/** Reports whether the group is sound. */
export function checkReplicated(source: Source, placed: readonly PlacedResource[]): boolean {
  const resources = placed.map(({ definition }) => definition);
  if (!resources.some(isReplicated)) return true;
  const misfits = misfitsOfReplicated(resources);
  for (const { path, definition } of placed) {
    for (const { detail, remedy } of misfits.filter(({ resource }) => resource === definition))
      source.error('CONFIG_INVALID', path, detail, remedy);
    const storage = resources.find((each) => isReplicated(each) && worksIn(definition, each));
    if (storage === undefined) continue;
    const detail = `the files of ${definition.name} in ${directoryOf(storage)} are not copied to the other node`;
    source.warn(path, detail, 'keep its data in the database, or on a mirror');
  }
  return misfits.length === 0;
}

export function misfitsOfReplicated(resources: Resources): readonly Misfit[] {
  return resources.filter(isReplicated).flatMap((storage) => {
    const directory = directoryOf(storage);
    const database = databaseOn(storage, resources);
    if (database === undefined) {
      const detail = `no postgresql has its data inside ${directory}`;
      return { resource: storage, detail, remedy: `add one with \`directory: ${directory}/data\`` };
    }
    if (isReadReplica(database)) {
      const detail = `${storage.name} promotes its database, so ${database.name} cannot be a read replica`;
      return { resource: database, detail, remedy: 'put the replica on a disk or a mirror' };
    }
    const others = resources.filter((each) => each !== storage && each !== database);
    const intruders = others
      .filter((other) => sharesDirectory(other, directory))
      .map((resource) => ({
        resource,
        detail: `${resource.name} shares ${directory}, of which only the data of ${database.name} are copied`,
        remedy: 'give it another directory',
      }));
    if (withNeeds(resources, database.needs).includes(storage)) return intruders;
    const remedy = `list ${storage.name} before it, and keep that in its \`needs\``;
    return { resource: database, detail: `${database.name} does not need ${storage.name}`, remedy };
  });
}

export type PortClash = Omit<Misfit, 'resource'> & {
  /** The later one of the two. */
  readonly group: string;
};

/** Each server also listens on its node's interconnect addresses, so a floating address does not keep two apart. */
export function portClashes(groups: readonly GroupDefinition[]): readonly PortClash[] {
  const servers = groups.flatMap(({ group, resources }) =>
    resources.filter(isReplicated).map((storage) => ({
      group,
      name: mirrorKey({ group, resource: storage.name }),
      port: portOfDatabase(storage, resources),
      nodes: [...legDevices(storage).keys()],
    })),
  );
  return servers.flatMap((server, at) =>
    servers.slice(0, at).flatMap((earlier): PortClash[] => {
      const node = server.nodes.find((each) => earlier.nodes.includes(each));
      if (node === undefined || server.port !== earlier.port) return [];
      const detail = `the databases of ${earlier.name} and ${server.name} both need port ${server.port} of ${node}`;
      return [{ group: server.group, detail, remedy: 'give one of them another `port`' }];
    }),
  );
}

export function portOfDatabase(storage: ResourceDefinition, resources: Resources): number {
  const written = databaseOn(storage, resources)?.parameters['port'];
  return Number(written ?? MANIFESTS.get('postgresql')?.service?.port);
}

const directoryOf = ({ parameters }: ResourceDefinition): string => String(parameters['directory']);

/** A mount above the directory comes and goes with the group, while the standby needs its files all the time. */
function sharesDirectory(resource: ResourceDefinition, directory: string): boolean {
  const keepsData =
    mountPointOf(resource) !== null ||
    isReplicated(resource) ||
    resource.type.startsWith('nfs-') ||
    servicesOf({ resources: [resource] }).length > 0;
  const own = directoryOf(resource);
  return keepsData && (isWithin(own, directory) || isWithin(directory, own));
}

/** Whether an application has its working directory or a container's volume there. */
function worksIn(resource: ResourceDefinition, storage: ResourceDefinition): boolean {
  const { directory, volumes } = resource.parameters;
  const paths = [directory ?? [], volumes ?? []]
    .flat()
    .map((path) => String(path).split(':')[0] ?? '');
  const isProgram =
    classOf(resource) === 'application' && !sharesDirectory(resource, directoryOf(storage));
  return isProgram && paths.some((path) => isWithin(path, directoryOf(storage)));
}
