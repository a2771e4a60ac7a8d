/**
 * Turns Pacemaker's order constraints into the order of a list. Where Pacemaker has none, storage and addresses come
 * before the applications, so that no application starts without its data.
 */
import { isWithin } from '../../linux/mounts.ts';
import { classOf } from '../../resources/manifests.ts';
import type { WrittenResource } from './written.ts';

const RANKS = { storage: 0, foreignStorage: 1, address: 2, database: 3, application: 4 } as const;

/**
 * `holdsData`: whether a resource stands for storage or a replicated database, although its type is that of a program.
 * Only an application keeps `needs`, and only if Pacemaker lets it run without an earlier application.
 */
export function ordered(
  resources: readonly WrittenResource[],
  holdsData: (resource: WrittenResource) => boolean,
): readonly WrittenResource[] {
  const rankOf = (resource: WrittenResource): number => {
    const kind = classOf({ type: String(resource.type) });
    if (kind !== 'application') return kind === 'address' ? RANKS.address : RANKS.storage;
    if (!holdsData(resource)) return RANKS.application;
    return resource.type === 'postgresql' ? RANKS.database : RANKS.foreignStorage;
  };
  const isApplication = (resource: WrittenResource) => rankOf(resource) === RANKS.application;
  const list: WrittenResource[] = [];
  const below = new Map<WrittenResource, readonly WrittenResource[]>();
  const place = (resource: WrittenResource): readonly WrittenResource[] => {
    if (!below.has(resource)) {
      below.set(resource, []);
      const needed = resources.filter((other) => other !== resource && mustFollow(resource, other));
      below.set(resource, [...new Set(needed.flatMap(place))]);
      list.push(resource);
    }
    return [resource, ...(below.get(resource) ?? [])];
  };
  for (const resource of resources.toSorted((a, b) => rankOf(a) - rankOf(b))) place(resource);
  return list.map((resource, at) => {
    const own = new Set(below.get(resource));
    const needed = list.slice(0, at).filter((other) => !isApplication(other) || own.has(other));
    const isLoose = isApplication(resource) && needed.length < at;
    return { ...resource, needs: isLoose ? needed.map(({ name }) => name) : undefined };
  });
}

/**
 * Two of Holdfast's types prescribe the place of the addresses, whatever Pacemaker's order was. A `postgresql` listens
 * on them, so they come first. An NFS client must find its export as soon as the address answers, so they come last.
 */
export function withAddressesInPlace(
  resources: readonly WrittenResource[],
): readonly WrittenResource[] {
  const namesOf = (type: string) =>
    resources.filter((each) => each.type === type).map(({ name }) => name);
  const [addresses, servers, exports] = [
    namesOf('floating-ip'),
    namesOf('nfs-server'),
    namesOf('nfs-export'),
  ];
  const hasDatabase = namesOf('postgresql').length > 0;
  if (!hasDatabase && (servers.length === 0 || exports.length === 0)) return resources;
  return resources.map((resource) => {
    const { type, needs = [] } = resource;
    if (type === 'floating-ip')
      return { ...resource, needs: hasDatabase ? [] : [...needs, ...exports] };
    if (hasDatabase || (type !== 'nfs-server' && type !== 'nfs-export')) return resource;
    const kept = needs.filter((name) => !addresses.includes(name));
    return {
      ...resource,
      needs:
        type === 'nfs-export'
          ? [...kept, ...servers]
          : kept.filter((name) => !exports.includes(name)),
    };
  });
}

function mustFollow(first: WrittenResource, other: WrittenResource): boolean {
  if (first['disk'] === other.name || first.needs?.includes(other.name)) return true;
  if (Array.isArray(first['disks']) && first['disks'].includes(other.name)) return true;
  if (first.type !== 'filesystem' || other.type !== 'filesystem') return false;
  const [inner, outer] = [String(first['directory']), String(other['directory'])];
  return inner !== outer && isWithin(inner, outer);
}
