/** Checks the order of a group with an `nfs-server`. In any other order, clients get errors or lose their locks. */
import { withNeeds } from '../cluster/dependencies.ts';
import { isWithin } from '../linux/mounts.ts';
import { parseCidr } from '../resources/values.ts';
import type { PlacedResource } from './resources.ts';
import type { Source } from './source.ts';

export function checkNfs(source: Source, resources: readonly PlacedResource[]): void {
  const ofType = (type: string) => resources.filter(({ definition }) => definition.type === type);
  const [server, second] = ofType('nfs-server');
  if (server === undefined) return;
  const refuse = ({ path }: PlacedResource, detail: string, remedy: string) =>
    source.error('CONFIG_INVALID', path, detail, remedy);
  const all = resources.map(({ definition }) => definition);
  const mustNeed = (resource: PlacedResource, { definition }: PlacedResource) => {
    if (withNeeds(all, resource.definition.needs).includes(definition)) return;
    const detail = `${resource.definition.name} must start after ${definition.name}`;
    refuse(resource, detail, `list it after ${definition.name}, and keep that in its \`needs\``);
  };
  if (second) refuse(second, 'a node has only one NFS server', 'use one for all exports');

  const memory = directoryOf(server);
  const mount = ofType('filesystem')
    .filter((resource) => isWithin(memory, directoryOf(resource)))
    .sort((a, b) => directoryOf(b).length - directoryOf(a).length)[0];
  if (mount) mustNeed(server, mount);
  else refuse(server, `${memory} would not move`, 'use a directory on a filesystem of the group');

  const { address } = server.definition.parameters;
  const floating = ofType('floating-ip').find(
    ({ definition }) => parseCidr(definition.parameters['address'])?.address === address,
  );
  if (!floating)
    refuse(server, `the group has no floating-ip ${address}`, 'add it, or name another');

  for (const resource of ofType('nfs-export')) {
    mustNeed(resource, server);
    if (floating) mustNeed(floating, resource);
    if (!isWithin(memory, directoryOf(resource))) continue;
    refuse(resource, `clients could change ${memory}`, 'export a directory beside it');
  }
}

const directoryOf = ({ definition }: PlacedResource) => String(definition.parameters['directory']);
