/**
 * Reads one resource into its definition: the parameters of its type, the values that differ per node, and the
 * defaults that follow from its place in the list.
 *
 * A resource with per-node values is read once for each possible owner. This finds faults like "node3 has no device".
 */

import {
  DEFAULT_FAILURE_THRESHOLD,
  type Parameter,
  type ResourceDefinition,
} from '../cluster/definition.ts';
import { isName } from '../cluster/name.ts';
import { parameterOnNode } from '../cluster/parameters.ts';
import { defined, mapValues, onceForEach } from '../lib/map.ts';
import type { ActionTimeouts, Form } from '../resources/manifest.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import type { Path } from './fault.ts';
import { checkNode, type Nodes } from './members.ts';
import { liesInside, needsOf, referencesOf } from './order.ts';
import { resourceSchema, type WrittenTimeouts } from './schema.ts';
import {
  choice,
  EXTENSION,
  isMap,
  knownKeys,
  pick,
  type Raw,
  readPart,
  textAt,
  valueAt,
} from './shape.ts';
import type { Source } from './source.ts';

export const PER_NODE = 'per-node';

/** A definition together with where it stands in the file. */
export type PlacedResource = { readonly path: Path; readonly definition: ResourceDefinition };

/** The members, and those of them that may run the group. Both are null if the members are not known. */
export type Hosts = { readonly nodes: Nodes; readonly owners: readonly string[] | null };

export type RawResource = { readonly name: string | null; readonly type: string | null };

/** The name and type of a resource that may be malformed, so that references to it can still be checked. */
export function glance(raw: unknown): RawResource {
  const type = textAt(raw, 'type');
  return { name: valueAt(raw, 'name') === undefined ? type : textAt(raw, 'name'), type };
}

/** Our types for the names that users of Pacemaker try first. */
const OTHER_NAMES = [
  [/ipaddr|^v?ip$/i, 'floating-ip'],
  [/^(service|systemd:|lsb)/, 'systemd'],
  [/^(stonith|fence_)/, 'power-fence'],
  [/lvm|^vg$/i, 'volume-group'],
  [/crypt/i, 'luks'],
  [/docker|podman/, 'container'],
  [/nfsserver|nfsnotify/, 'nfs-server'],
  [/exportfs/, 'nfs-export'],
] as const;

/** The resources before one: all that are written, and those that could be read. */
type Earlier = {
  readonly written: readonly RawResource[];
  readonly read: readonly ResourceDefinition[];
};

export const isParameter = (key: string): boolean => !Object.hasOwn(resourceSchema.shape, key);

export function readResource(
  source: Source,
  path: Path,
  raw: unknown,
  hosts: Hosts,
  earlier: Earlier,
): PlacedResource | null {
  const common = isMap(raw) ? pick(raw, (key) => !isParameter(key)) : raw;
  const read = readPart(source, path, common, resourceSchema);
  const typeName = glance(raw).type;
  if (typeName === null || !isMap(raw)) return null;
  const type = MANIFESTS.get(typeName);
  if (type === undefined) {
    const meant = OTHER_NAMES.find(([pattern]) => pattern.test(typeName))?.[1] ?? typeName;
    const remedy = choice(meant, [...MANIFESTS.keys()], 'use `ocf` for an OCF agent');
    const detail = `Holdfast has no resource type \`${typeName}\``;
    source.error('UNKNOWN_RESOURCE_TYPE', [...path, 'type'], detail, remedy);
    return null;
  }
  if (!checkKeys(source, path, raw, type)) return null;
  const given = withReferences(source, path, pick(raw, isParameter), type, earlier);
  const parameters = given && readParameters(source, path, given, type, hosts);
  if (read === null || parameters === null) return null;
  const needs = needsOf({ type: typeName, parameters }, earlier.read, read.needs);
  const failureThreshold = read['failure-threshold'] ?? DEFAULT_FAILURE_THRESHOLD;
  return {
    path,
    definition: {
      name: read.name ?? typeName,
      type: typeName,
      needs,
      parameters,
      ...actionTimeouts(read, type),
      ...(failureThreshold !== DEFAULT_FAILURE_THRESHOLD && { failureThreshold }),
      ...(read.critical === false && { critical: false }),
      ...(read.files?.length && { files: read.files }),
    },
  };
}

const keysOf = onceForEach((type: Form) => [
  ...knownKeys(type.schema),
  ...knownKeys(resourceSchema),
]);

function checkKeys(source: Source, path: Path, raw: Raw, type: Form): boolean {
  const known = keysOf(type);
  const unknown = Object.keys(raw).filter((key) => !known.includes(key) && !EXTENSION.test(key));
  for (const key of unknown) {
    if (key === 'role' && 'service' in type) {
      const remedy = 'remove it, and run a replica of another server as an `application`';
      const detail = `only postgresql can be a read replica, so ${raw['type']} has no \`role\``;
      source.errorAtKey('CONFIG_UNKNOWN_KEY', [...path, key], detail, remedy);
      continue;
    }
    const remedy =
      key === 'parameters' ? 'write its keys beside `type`' : choice(key, known, 'remove it');
    source.errorAtKey('CONFIG_UNKNOWN_KEY', [...path, key], `unknown key \`${key}\``, remedy);
  }
  return unknown.length === 0;
}

/** A layer lies on the one before it, and a volume group on all that are still unused. Null: there is none. */
function withReferences(source: Source, path: Path, given: Raw, type: Form, earlier: Earlier) {
  if (type.refersTo === undefined) return given;
  const filled = { ...given };
  const isSound = earlier.read.length === earlier.written.length;
  for (const [key, allowed] of Object.entries(type.refersTo)) {
    if (
      key in given ||
      (key === 'on' && ('device' in given || textAt(given, 'routed')?.toLowerCase() === 'true'))
    )
      continue;
    const used = key === 'disks' ? earlier.read.flatMap(referencesOf) : [];
    const types = [allowed].flat();
    const names = earlier.written
      .filter((resource) => types.includes(resource.type ?? ''))
      .flatMap(({ name }) => (name === null || !isName(name) || used.includes(name) ? [] : name));
    if (names.length > 0) filled[key] = key === 'disks' ? names : names.at(-1);
    else if (key !== 'on') {
      const remedy = `list a ${types[0]} before it`;
      // Otherwise a faulty resource may be the one that is meant.
      if (isSound) source.error('UNKNOWN_DEPENDENCY', path, 'it has no underlying disk', remedy);
      return null;
    }
  }
  return filled;
}

export function actionTimeouts(read: WrittenTimeouts, type: Form): ActionTimeouts {
  return {
    startTimeoutMs: read['start-timeout'] ?? type.timeouts.startTimeoutMs,
    stopTimeoutMs: read['stop-timeout'] ?? type.timeouts.stopTimeoutMs,
    monitorIntervalMs: read['monitor-interval'] ?? type.timeouts.monitorIntervalMs,
    monitorTimeoutMs: read['monitor-timeout'] ?? type.timeouts.monitorTimeoutMs,
  };
}

type Parameters = Readonly<Record<string, Parameter>>;

export function readParameters(
  source: Source,
  path: Path,
  raw: Raw,
  type: Form,
  { nodes, owners }: Hosts,
): Parameters | null {
  const differing = Object.keys(raw).filter((key) => isPerNode(raw[key]));
  if (differing.length === 0) return readOnce(source, path, raw, type);
  if (!mayDiffer(source, path, raw, type, nodes)) return null;
  const common: Record<string, Parameter> = {};
  const named = Object.values(raw).flatMap((value) =>
    isPerNode(value) ? Object.keys(value[PER_NODE]) : [],
  );
  for (const node of owners ?? new Set(named.length > 0 ? named : ['any node'])) {
    const seen = defined(
      mapValues(raw, (value) => (isPerNode(value) ? value[PER_NODE][node] : value)),
    );
    const mark = source.faults.length;
    const parameters = readOnce(source, path, seen, type);
    if (parameters === null) {
      // Stop here, or the same mistake would be reported for each node.
      source.note(mark, `on ${node}`);
      return null;
    }
    for (const [key, value] of Object.entries(parameters)) {
      common[differing.includes(key) ? parameterOnNode(key, node) : key] = value;
    }
  }
  return common;
}

function readOnce(source: Source, path: Path, raw: Raw, type: Form): Parameters | null {
  const read = readPart(source, path, raw, type.schema);
  return read && defined(read);
}

function mayDiffer(source: Source, path: Path, raw: Raw, type: Form, nodes: Nodes): boolean {
  return Object.entries(raw).every(([key, value]) => {
    // The schema reports an unknown key.
    if (!isPerNode(value) || !knownKeys(type.schema).includes(key)) return true;
    const isMember = (node: string) =>
      checkNode(source, [...path, key, PER_NODE, node], node, nodes);
    if (type.perNode?.includes(key)) return Object.keys(value[PER_NODE]).every(isMember);
    const detail = `\`${key}\` must be the same on every node`;
    source.error('CONFIG_INVALID', [...path, key], detail, 'write one value, without `per-node`');
    return false;
  });
}

export function isPerNode(value: unknown): value is { readonly [PER_NODE]: Raw } {
  return isMap(value) && Object.keys(value).join() === PER_NODE && isMap(value[PER_NODE]);
}

/**
 * Checks that each dependency exists, has the right type, and comes earlier in the list. `all` holds every resource of
 * the group, including those that could not be read.
 */
export function checkDependencies(
  source: Source,
  resources: readonly PlacedResource[],
  all: readonly RawResource[],
): void {
  const types = new Map(all.map(({ name, type }) => [name ?? '', type]));
  const names = [...types.keys()].filter(isName);
  // A malformed or repeated name is a fault already. A reference may mean any faulty resource.
  if (names.length < all.length) return;
  const areAllRead = resources.length === all.length;
  const mark = source.faults.length;
  const unknown = new Set<string>();
  for (const { path, definition } of resources) {
    const refersTo = MANIFESTS.get(definition.type)?.refersTo ?? {};
    const targetsOf = (key: string) => [definition.parameters[key] ?? []].flat().map(String);
    const allowedAt = (key = '') => [refersTo[key] ?? []].flat();
    for (const key of Object.keys(refersTo).filter((each) => each in definition.parameters)) {
      for (const target of targetsOf(key)) {
        const found = types.get(target) ?? '';
        // A resource whose own type is unknown is a fault already.
        if (allowedAt(key).includes(found) || !MANIFESTS.has(found)) continue;
        const allowed = allowedAt(key).join(' or ');
        const detail = `${target} is of type ${found}, not ${allowed}`;
        const remedy = `name a resource of type ${allowed}`;
        source.error('UNKNOWN_DEPENDENCY', [...path, key], detail, remedy);
      }
    }
    for (const needed of definition.needs.filter(
      (each) => areAllRead && !types.has(each) && !unknown.has(each),
    )) {
      unknown.add(needed);
      const key = Object.keys(refersTo).find((each) => targetsOf(each).includes(needed));
      const at = source.indexOf([...path, 'needs'], needed);
      const where = at ?? (key === undefined ? [...path, 'needs'] : [...path, key]);
      const [type] = allowedAt(key);
      const others = names.filter(
        (name) =>
          name !== definition.name && (!type || allowedAt(key).includes(types.get(name) ?? '')),
      );
      const remedy = choice(needed, others, `add a ${type ?? 'resource'} named ${needed}`);
      source.error('UNKNOWN_DEPENDENCY', where, `the group has no resource ${needed}`, remedy);
    }
  }
  if (source.faults.length === mark) checkOrder(source, resources);
}

function checkOrder(source: Source, resources: readonly PlacedResource[]): void {
  const all = resources.map(({ definition }) => definition);
  resources.forEach(({ path, definition }, at) => {
    const { name } = definition;
    const needs = new Set(definition.needs);
    const later = all
      .slice(at)
      .find((resource) => needs.has(resource.name) || liesInside(definition, resource))?.name;
    if (later === undefined) return;
    const place = source.indexOf([...path, 'needs'], later) ?? path;
    const detail = `${name} needs ${later}, which does not come before it`;
    source.error(
      'CYCLIC_DEPENDENCY',
      place,
      detail,
      'list the resources in the order of their start',
    );
  });
}
