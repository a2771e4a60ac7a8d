/** What a storage resource lies on, and where it mounts. */
import { resolve } from 'node:path';
import type { ResourceDefinition } from '../../cluster/definition.ts';

/** The types that make a device out of other devices. */
export const LAYERS: readonly string[] = ['partition', 'volume-group', 'luks'];

type Stacked = Pick<ResourceDefinition, 'type' | 'parameters'>;

/** The names of the resources whose devices this resource uses. */
export function namesBelow({ type, parameters }: Stacked): readonly string[] {
  if (type !== 'filesystem' && !LAYERS.includes(type)) return [];
  return [parameters['disks'] ?? parameters['disk'] ?? []].flat().map(String);
}

/** Null for a resource that mounts nothing. */
export function mountPointOf({ type, parameters }: Stacked): string | null {
  return type === 'filesystem' || type === 'bind' ? resolve(String(parameters['directory'])) : null;
}
