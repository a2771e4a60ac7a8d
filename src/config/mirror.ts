/** Checks the legs of a group's mirrors against the members, and against each other. */
import { hasLegs, isMirror, legDevices, placesKey } from '../cluster/mirror.ts';
import { checkNode } from './members.ts';
import type { Hosts, PlacedResource } from './resources.ts';
import type { Source } from './source.ts';
import { Uses } from './uses.ts';

export function checkLegs(
  source: Source,
  resources: readonly PlacedResource[],
  { nodes, owners }: Hosts,
): void {
  const uses = new Uses(source);
  let possibleOwners = owners;
  for (const { path, definition } of resources) {
    if (!hasLegs(definition)) continue;
    const at = [...path, placesKey(definition)];
    const devices = legDevices(definition);
    for (const [node, device] of devices) {
      const place = isMirror(definition) ? [...at, node] : (source.indexOf(at, node) ?? at);
      if (!checkNode(source, place, node, nodes)) return;
      if (isMirror(definition))
        uses.use('DUPLICATE_ADDRESS', 'disk', `${device} of ${node}`, place);
    }
    possibleOwners = possibleOwners?.filter((node) => devices.has(node)) ?? null;
    if (possibleOwners?.length !== 0) continue;
    const remedy = 'put the legs of all its mirrors on nodes that `only` and `never` allow';
    source.error('CONFIG_INVALID', at, 'no node with a leg may run the group', remedy);
    return;
  }
}
