/** Checks a definition that comes from no file, as its agents will. It asks nothing of this machine. */

import {
  type GroupDefinition,
  isSharedDisk,
  type ResourceDefinition,
  type VolumeDefinition,
} from '../cluster/definition.ts';
import { replicatedBelow } from '../cluster/mirror.ts';
import { resolveParameters } from '../cluster/parameters.ts';
import { clusterFilesystemSchema } from '../config/schema.ts';
import type { Form } from '../resources/manifest.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import { asWritten } from '../resources/programs/values.ts';
import { VOLUME_DISK } from '../resources/storage/disk/manifest.ts';
import { committedPowerSchema } from '../resources/storage/power-fence/agent.ts';
import { misfitsOfReplicated } from './replicated.ts';

/** Names the first resource that its agent would refuse, and why. Null if there is none. */
export function refusalOf({ group, resources }: GroupDefinition): string | null {
  for (const resource of resources) {
    const why = whyRefused(resource, resources);
    if (why !== null) return `group ${group}, resource ${resource.name}: ${why}`;
  }
  const [misfit] = misfitsOfReplicated(resources);
  return misfit === undefined ? null : `group ${group}: ${misfit.detail}`;
}

export function refusalOfVolume({ volume, disk, filesystem }: VolumeDefinition): string | null {
  const why = isSharedDisk(disk)
    ? (clusterFilesystemSchema.safeParse(filesystem).error?.issues[0]?.message ??
      whyRefused(disk, [], VOLUME_DISK))
    : 'its disk must have the type disk';
  return why && `volume ${volume}: ${why}`;
}

function whyRefused(
  resource: ResourceDefinition,
  all: readonly ResourceDefinition[],
  type: Form | undefined = MANIFESTS.get(resource.type),
): string | null {
  if (type === undefined) return `there is no resource type ${resource.type}`;
  // Its start takes the leg over. `optional.ts` demands the same of each database in a file.
  if (
    resource.critical === false &&
    resource.type === 'postgresql' &&
    replicatedBelow(resource, all)
  )
    return 'a replicated database must be critical';
  const schema = resource.type === 'power-fence' ? committedPowerSchema : type.schema;
  const nodes = Object.keys(resource.parameters).flatMap((key) => key.split('@')[1] ?? []);
  for (const node of new Set(nodes.length > 0 ? nodes : [''])) {
    const own = Object.entries(resolveParameters(resource, node).parameters);
    const written = Object.fromEntries(own.map(([key, value]) => [key, asWritten(key, value)]));
    const [issue] = schema.safeParse(written).error?.issues ?? [];
    if (issue !== undefined) return [...issue.path, issue.message].join(': ');
  }
  for (const [key, wanted] of Object.entries(type.refersTo ?? {})) {
    const types = [wanted].flat();
    const isNeeded = (name: unknown) =>
      all.some(
        (candidate) =>
          candidate.name === name &&
          types.includes(candidate.type) &&
          resource.needs.includes(candidate.name),
      );
    if ([resource.parameters[key] ?? []].flat().every(isNeeded)) continue;
    return `${key}: expected a resource of type ${types.join(' or ')} that is also in \`needs\``;
  }
  return null;
}
