/** Follows a resource down its stack: to the device directly below it, and to the shared disks at the bottom. */
import { isSharedDisk, type ResourceDefinition } from '../../cluster/definition.ts';
import { isMirror } from '../../cluster/mirror.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import { mapName, ownMapName } from '../../linux/disk/map-names.ts';
import { mapsOf } from '../../linux/disk/maps.ts';
import type { ActionContext } from '../agent.ts';
import { misconfigured } from '../parameters.ts';
import { namesBelow } from './below.ts';
import { LINUX, type StackHost } from './host.ts';

export type StackOptions = {
  readonly clock: Clock;
  /** The device under which this node may write to the disk now: a path, or the map above its paths. */
  readonly deviceOf: (disk: ResourceDefinition, context: ActionContext) => Promise<string>;
  /** Default: this machine. */
  readonly host?: StackHost;
};

export type Place = { readonly disk: string; readonly volume?: string | undefined };
type Asker = ActionContext & Pick<ResourceDefinition, 'name' | 'type'>;

/** @throws HoldfastError RESOURCE_MISCONFIGURED */
export function resourceNamed(name: string, asker: Asker, key = 'disk'): ResourceDefinition {
  const found = asker.resources.find((resource) => resource.name === name);
  if (found === undefined) throw misconfigured(asker, key, `no resource ${name}`);
  return found;
}

/** @throws HoldfastError VOLUME_MISSING, RESOURCE_MISCONFIGURED, DISK_NOT_FOUND */
export async function deviceAt(
  { disk, volume = '' }: Place,
  asker: Asker,
  { deviceOf, host = LINUX }: StackOptions,
): Promise<string> {
  const below = resourceNamed(disk, asker);
  // Each other kind of storage is a map.
  if (isSharedDisk(below)) return await deviceOf(below, asker);
  const wanted =
    below.type === 'volume-group'
      ? mapName(String(below.parameters['vgname']), volume)
      : ownMapName(asker.group, below.name);
  const map = mapsOf(wanted, host).find(({ name }) => name === wanted);
  if (map === undefined) throw new HoldfastError('VOLUME_MISSING', { device: wanted });
  return host.pathOfMap(map);
}

/** The identities and device paths of the disks at or below these resources. */
export function sharedDisks(
  names: readonly string[],
  { group, resources }: Pick<ActionContext, 'group' | 'resources'>,
): readonly string[] {
  return atOrBelow(names, resources).flatMap((resource) => {
    if (isMirror(resource)) return `/dev/mapper/${ownMapName(group, resource.name)}`;
    const { identity = [], device = [] } = resource.parameters;
    return isSharedDisk(resource) ? [identity, device].flat().map(String) : [];
  });
}

export function liesOnMirror({ name, resources }: Pick<Asker, 'name' | 'resources'>): boolean {
  return atOrBelow([name], resources).some(isMirror);
}

export function atOrBelow(names: readonly string[], resources: readonly ResourceDefinition[]) {
  const reached = new Set(names);
  const found: ResourceDefinition[] = [];
  // The loop also reaches the names that it adds.
  for (const name of reached) {
    const resource = resources.find((candidate) => candidate.name === name);
    if (resource === undefined) continue;
    found.push(resource);
    for (const lower of namesBelow(resource)) reached.add(lower);
  }
  return found;
}
