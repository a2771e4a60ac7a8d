/**
 * Turns Pacemaker's order constraints into the order of a list. Where Pacemaker has none, storage and addresses come
 * before the applications, so that no application starts without its data.
 */
import { isWithin } from '../../linux/mounts.ts';
import { classOf } from '../../resources/manifests.ts';
import type { WrittenResource } from './written.ts';

const isApplication = ({ type }: WrittenResource) =>
  classOf({ type: String(type) }) === 'application';

/** Only an application keeps `needs`, and only if Pacemaker lets it run without an earlier application. */
export function ordered(resources: readonly WrittenResource[]): readonly WrittenResource[] {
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
    const needed = list
      .slice(0, at)
      .filter((other) => !isApplication(other) || below.get(resource)?.includes(other));
    const isLoose = isApplication(resource) && needed.length < at;
    return { ...resource, needs: isLoose ? needed.map(({ name }) => name) : undefined };
  });
}

function rankOf(resource: WrittenResource): number {
  if (isApplication(resource)) return 2;
  return classOf({ type: String(resource.type) }) === 'address' ? 1 : 0;
}

function mustFollow(first: WrittenResource, other: WrittenResource): boolean {
  if ([first.needs, first['disk'], first['disks']].flat().includes(other.name)) return true;
  const areMounts = first.type === 'filesystem' && other.type === 'filesystem';
  const [inner, outer] = [String(first['directory']), String(other['directory'])];
  return areMounts && inner !== outer && isWithin(inner, outer);
}
