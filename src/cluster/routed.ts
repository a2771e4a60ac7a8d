/**
 * A *routed* address is one that the network delivers without ARP: through a load balancer, BGP or a provider's API.
 * The lease guards it like any other. A route is never a fence, so a wrong one costs availability, and never safety.
 */
import { optionalIn } from './critical.ts';
import type { ResourceDefinition } from './definition.ts';
import { withNeeds } from './dependencies.ts';
import { valuesByNode } from './parameters.ts';

const has = (resource: ResourceDefinition, key: string) => valuesByNode(resource, key).length > 0;

function isRouted({ type, parameters }: ResourceDefinition): boolean {
  return type === 'floating-ip' && parameters['routed'] === true;
}

/**
 * The names of the resources that lead a routed address to the owner. They have the shape of the manual's recipe:
 * optional `steps` that need such an address, with a `monitor` and without a `stop`.
 */
export function routeStepsIn(resources: readonly ResourceDefinition[]): readonly string[] {
  const optional = optionalIn(resources);
  return resources
    .filter(({ name, type }) => type === 'steps' && optional.includes(name))
    .filter((resource) => has(resource, 'monitor') && !has(resource, 'stop'))
    .filter(({ needs }) => withNeeds(resources, needs).some(isRouted))
    .map(({ name }) => name);
}
