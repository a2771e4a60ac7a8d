/**
 * Resource types that an earlier release had. A cluster that is being upgraded may still have a group with one.
 *
 * The group's definition and its data stay as they are. An upgraded node is not eligible for the group and says why,
 * so the group keeps running on the nodes that are not yet upgraded, and the operator can convert it first.
 */
import { OK, type ResourceAgent } from './agent.ts';
import { failed } from './outcome.ts';

/** What to use instead, by type. */
export const REMOVED_TYPES: ReadonlyMap<string, string> = new Map([
  ['module', 'rewrite the module as an OCF agent in /etc/holdfast/agents, and use `type: ocf`'],
]);

/**
 * Starts nothing, so a stop has nothing to do. If an earlier daemon has started the resource, the adoption fails,
 * and the guardian undoes the resource with the teardown list of that daemon.
 */
export function agentOfRemovedType(type: string): ResourceAgent {
  const detail = `the type ${type} was removed; ${REMOVED_TYPES.get(type)}`;
  const refuse = async () => failed('RESOURCE_TYPE_REMOVED', detail);
  const succeed = async () => OK;
  return {
    preflight: refuse,
    prepare: refuse,
    start: refuse,
    monitor: refuse,
    resume: refuse,
    suspend: refuse,
    stop: succeed,
    kill: succeed,
    watch: () => undefined,
    teardown: () => [],
  };
}
