/** Names the local files that a group depends on. It reads none of them. */
import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import { valuesByNode } from '../../cluster/parameters.ts';
import type { ResourceAgent } from '../agent.ts';

export type Listing = {
  /** Absolute paths of files and directories. They need not exist. */
  readonly paths: readonly string[];
  /** Those of `paths` of which only the variables count, and not their order or the comments. */
  readonly environments: readonly string[];
  /** Nothing in these places is compared: they move with the group, or are meant to differ. */
  readonly except: readonly string[];
};

/** Marks an entry of `files` as an exception. */
export const EXCEPT = '!';

/** False if no node can have any, so that no node needs to ask. */
export function mayHaveLocalFiles(
  definition: GroupDefinition,
  agents: ReadonlyMap<string, ResourceAgent>,
): boolean {
  return (
    definition.resources.some(({ type }) => agents.get(type)?.localFiles !== undefined) ||
    listingOf(definition, [], []).paths.length > 0
  );
}

/** `found`: what the agents have added. `moving`: the group's own directories. */
export function listingOf(
  { resources }: GroupDefinition,
  found: readonly string[],
  moving: readonly string[],
): Listing {
  const named = resources.flatMap(({ files = [] }) => files);
  const environments = resources.flatMap((resource) => commonValue(resource, 'environment-file'));
  const keys = resources.flatMap((resource) => commonValue(resource, 'key-file'));
  const wanted = named.filter((path) => !path.startsWith(EXCEPT));
  const excepted = named.flatMap((path) => (path.startsWith(EXCEPT) ? path.slice(1) : []));
  return {
    paths: [...new Set([...environments, ...keys, ...found, ...wanted])],
    environments,
    except: [...moving, ...excepted],
  };
}

/** A parameter that is written `per-node` names a file that is meant to differ. */
function commonValue(resource: ResourceDefinition, parameter: string): readonly string[] {
  const values = valuesByNode(resource, parameter);
  return values.some(({ node }) => node !== null) ? [] : values.map(({ value }) => String(value));
}
