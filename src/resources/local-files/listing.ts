/** Names the local files that a group depends on. It reads none of them. */
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { valuesByNode } from '../../cluster/parameters.ts';
import type { GroupState } from '../../cluster/state.ts';
import { isWithin } from '../../linux/mounts.ts';
import type { ResourceAgent } from '../agent.ts';

export type Listing = {
  /** Absolute paths of files and directories. They need not exist. */
  readonly paths: readonly string[];
  /** Those of `paths` of which only the variables count, and not their order or the comments. */
  readonly environments: readonly string[];
  /** Those of `paths` that only the settings of a service name. A TLS file among them does not count. */
  readonly ofServices: readonly string[];
  /** Nothing in these places is compared: they move with the group, or are meant to differ. */
  readonly except: readonly string[];
};

/** Marks an entry of `files` as an exception. */
const EXCEPT = '!';

/** A file that belongs to a package, and changes with its upgrades. */
export const OF_PACKAGES = /^\/(usr\/(?!local\/)|lib|s?bin\/)/;

type Group = Pick<GroupState, 'definition' | 'revision' | 'serviceData'>;

/** Two nodes with the same basis list the same files, apart from what their agents find. It has no secret. */
export function basisOf(group: Group): string {
  return `${group.revision} ${createHash('sha256').update(readByServices(group).join()).digest('hex')}`;
}

/** False if no node can have any, so that no node needs to ask. */
export function mayHaveLocalFiles(
  group: Group,
  agents: ReadonlyMap<string, ResourceAgent>,
): boolean {
  return (
    group.definition.resources.some(({ type }) => agents.get(type)?.localFiles !== undefined) ||
    listingOf(group, [], []).paths.length > 0
  );
}

/** `found`: what the agents have added. `moving`: the group's own directories. */
export function listingOf(
  group: Group,
  found: readonly string[],
  moving: readonly string[],
): Listing {
  const { resources } = group.definition;
  const named = resources.flatMap(({ files = [] }) => files);
  const environments = resources.flatMap((resource) => commonValue(resource, 'environment-file'));
  const keys = resources.flatMap((resource) => commonValue(resource, 'key-file'));
  const wanted = named.filter((path) => !path.startsWith(EXCEPT));
  const excepted = named.flatMap((path) => (path.startsWith(EXCEPT) ? path.slice(1) : []));
  const declared = [...environments, ...keys, ...found, ...wanted];
  const ofServices = readByServices(group).filter(
    (path) => !declared.some((other) => isWithin(path, join(other, '.'))),
  );
  return {
    paths: [...new Set([...declared, ...ofServices])],
    environments,
    ofServices,
    except: [...moving, ...excepted],
  };
}

/** The local files that the settings of a service name, and that its server does not write: keys, rules, scripts. */
function readByServices({ serviceData = [] }: Group): readonly string[] {
  return serviceData
    .flatMap(({ expected }) => (expected.kind === 'recorded' && expected.record.needs) || [])
    .filter(({ kind, rights }) => kind === 'file' && rights?.includes('w') === false)
    .map(({ name }) => name)
    .filter((path) => !OF_PACKAGES.test(path));
}

/** A parameter that is written `per-node` names a file that is meant to differ. */
function commonValue(resource: ResourceDefinition, parameter: string): readonly string[] {
  const values = valuesByNode(resource, parameter);
  return values.some(({ node }) => node !== null) ? [] : values.map(({ value }) => String(value));
}
