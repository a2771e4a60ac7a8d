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
  const place = (one: WrittenResource): readonly WrittenResource[] => {
    if (!below.has(one)) {
      below.set(one, []);
      const needed = resources.filter((other) => other !== one && mustFollow(one, other));
      below.set(one, [...new Set(needed.flatMap(place))]);
      list.push(one);
    }
    return [one, ...(below.get(one) ?? [])];
  };
  for (const one of resources.toSorted((a, b) => rankOf(a) - rankOf(b))) place(one);
  return list.map((one, at) => {
    const needed = list
      .slice(0, at)
      .filter((other) => !isApplication(other) || below.get(one)?.includes(other));
    const isLoose = isApplication(one) && needed.length < at;
    return { ...one, needs: isLoose ? needed.map(({ name }) => name) : undefined };
  });
}

function rankOf(one: WrittenResource): number {
  if (isApplication(one)) return 2;
  return classOf({ type: String(one.type) }) === 'address' ? 1 : 0;
}

function mustFollow(one: WrittenResource, other: WrittenResource): boolean {
  if ([one.needs, one['disk'], one['disks']].flat().includes(other.name)) return true;
  const areMounts = one.type === 'filesystem' && other.type === 'filesystem';
  const [inner, outer] = [String(one['directory']), String(other['directory'])];
  return areMounts && inner !== outer && isWithin(inner, outer);
}
