/** What one action says about a service: its place, its addresses and the record of its data. */
import { withNeeds } from '../../cluster/dependencies.ts';
import { replicatedBelow } from '../../cluster/mirror.ts';
import { isReadReplica } from '../../cluster/read-replica.ts';
import type { DataRecord } from '../../cluster/service-data.ts';
import { assertDefined } from '../../lib/assert.ts';
import { isWithin } from '../../linux/mounts.ts';
import type { Action } from '../base-agent.ts';
import { classOf } from '../manifests.ts';
import { mountsOf } from '../prerequisites/survey.ts';
import { mountPointOf } from '../storage/below.ts';
import { parseCidr } from '../values.ts';
import type { serviceSchema } from './manifest.ts';

export type ServiceAction = Action<typeof serviceSchema>;
export type Resource = Omit<ServiceAction, 'signal'>;

/** Null if there is none. The actions that get no records do not depend on them. */
export function recordOf({ dataRecords, name }: Resource): DataRecord | null {
  const expected = dataRecords?.expected(name);
  return expected?.kind === 'recorded' ? expected.record : null;
}

export const candidateOf = ({ dataRecords, name, node }: Resource) => ({
  node,
  expected: dataRecords?.expected(name),
});

export const recordsOf = ({ dataRecords }: Resource) =>
  assertDefined(dataRecords, 'the records of the data');

/** The last resource that mounts the service's directory or a parent of it. Without one, the data are on a volume. */
export function storageOf({ resources, parameters }: ServiceAction): string {
  const mount = resources.findLast((resource) => {
    const point = mountPointOf(resource);
    return point && isWithin(parameters.directory, point);
  });
  const other = resources.find(({ type }) => type === 'replicated' || type === 'volume');
  return (mount ?? other)?.name ?? 'FILESYSTEM';
}

export function placeOf({ group, name, needs, resources, parameters }: Resource) {
  const needed = withNeeds(resources, needs);
  const [addresses, ips] = [addressesOf(needed), ipsOf(needed)];
  const endpoints = ips.map((ip) => `${ip.includes(':') ? `[${ip}]` : ip}:${parameters.port}`);
  const run = `/run/holdfast.${group}/${name}`;
  const cache = `/var/cache/holdfast.${group}/${name}`;
  const { directory, port } = parameters;
  const below = replicatedBelow({ parameters: { directory } }, resources);
  const copied = below && { copied: String(below.parameters['directory']) };
  const role = isReadReplica({ parameters }) && ({ isReadReplica: true } as const);
  return { directory, ...copied, ...role, port, group, run, cache, addresses, ips, endpoints };
}

/** The directories whose contents move with the service. */
export function homesOf(action: Resource): readonly string[] {
  const { copied } = placeOf(action);
  return copied === undefined ? mountsOf(action) : [copied];
}

export function followsPrograms({ resources, needs }: Resource): boolean {
  return withNeeds(resources, needs).some((resource) => classOf(resource) === 'application');
}

/** Whether the address is new to the group, or an edit of `needs` has made it new to this server. */
export function isAdded(action: ServiceAction, ip: string): boolean {
  const untried = action.resources.filter(({ name }) => action.newAddresses?.includes(name));
  return ipsOf(untried).includes(ip) || recordOf(action)?.ips?.includes(ip) === false;
}

function addressesOf(resources: Resource['resources']): readonly string[] {
  return resources
    .filter(({ type }) => type === 'floating-ip')
    .map((resource) => String(resource.parameters['address']));
}

function ipsOf(resources: Resource['resources']): readonly string[] {
  return addressesOf(resources).flatMap((address) => parseCidr(address)?.address ?? []);
}
