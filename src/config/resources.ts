/**
 * Reads one resource into its definition: the parameters of its type, the values that differ per node, and the
 * dependencies that follow from its references.
 *
 * A resource with per-node values is read once for each possible owner. This finds faults like "node3 has no device".
 */
import {
  DEFAULT_FAILURE_THRESHOLD,
  type Parameter,
  type ResourceDefinition,
} from '../cluster/definition.ts';
import { dependencyOrder } from '../cluster/dependency-order.ts';
import { isName } from '../cluster/name.ts';
import { parameterOnNode } from '../cluster/parameters.ts';
import type { ActionTimeouts, Form } from '../resources/manifest.ts';
import { MANIFESTS } from '../resources/manifests.ts';
import type { Path } from './fault.ts';
import { checkNode, type Nodes } from './members.ts';
import { resourceSchema, type WrittenTimeouts } from './schema.ts';
import { choice, knownKeys, readPart, textAt, valueAt } from './shape.ts';
import type { Source } from './source.ts';

export const PER_NODE = 'per-node';

/** A definition together with where it stands in the file. */
export type PlacedResource = { readonly path: Path; readonly definition: ResourceDefinition };

/** The members, and those of them that may run the group. Both are null if the members are not known. */
export type Hosts = { readonly nodes: Nodes; readonly owners: readonly string[] | null };

export type RawResource = { readonly name: string | null; readonly type: string | null };

/** The name and type of a resource that may be malformed, so that references to it can still be checked. */
export function glance(raw: unknown): RawResource {
  return { name: textAt(raw, 'name'), type: textAt(raw, 'type') };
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

export function readResource(
  source: Source,
  path: Path,
  raw: unknown,
  hosts: Hosts,
): PlacedResource | null {
  const typeName = glance(raw).type ?? '';
  const type = MANIFESTS.get(typeName);
  const isStray = (key: string) =>
    !(key in resourceSchema.shape) && valueAt(raw, key) !== undefined;
  const stray = knownKeys(type?.schema).filter(isStray);
  if (stray[0] !== undefined) {
    const remedy = `indent ${stray.join(', ')} under \`parameters:\``;
    const detail = `\`${stray[0]}\` is outside of \`parameters:\``;
    source.errorAtKey('CONFIG_UNKNOWN_KEY', [...path, stray[0]], detail, remedy);
    return null;
  }
  const read = readPart(source, path, raw, resourceSchema);
  if (glance(raw).type === null) return null;
  if (type === undefined) {
    const meant = OTHER_NAMES.find(([pattern]) => pattern.test(typeName))?.[1] ?? typeName;
    const remedy = choice(meant, [...MANIFESTS.keys()], 'use `ocf` for an OCF agent');
    const detail = `Holdfast has no resource type \`${typeName}\``;
    source.error('UNKNOWN_RESOURCE_TYPE', [...path, 'type'], detail, remedy);
    return null;
  }
  const given = valueAt(raw, 'parameters') ?? read?.parameters;
  if (!isMap(given)) return null;
  const parameters = readParameters(source, [...path, 'parameters'], given, type, hosts);
  if (read === null || parameters === null) return null;
  const references = Object.keys(type.refersTo ?? {}).flatMap((key) => parameters[key] ?? []);
  const needs = [...new Set([...read.needs, ...references.map(String)])];
  const failureThreshold = read['failure-threshold'] ?? DEFAULT_FAILURE_THRESHOLD;
  return {
    path,
    definition: {
      name: read.name,
      type: typeName,
      needs,
      parameters,
      ...actionTimeouts(read, type),
      // Older releases refuse the field, so the default leaves it out.
      ...(failureThreshold !== DEFAULT_FAILURE_THRESHOLD && { failureThreshold }),
    },
  };
}

export function actionTimeouts(read: WrittenTimeouts, type: Form): ActionTimeouts {
  return {
    startTimeoutMs: read['start-timeout'] ?? type.timeouts.startTimeoutMs,
    stopTimeoutMs: read['stop-timeout'] ?? type.timeouts.stopTimeoutMs,
    monitorIntervalMs: read['monitor-interval'] ?? type.timeouts.monitorIntervalMs,
    monitorTimeoutMs: read['monitor-timeout'] ?? type.timeouts.monitorTimeoutMs,
  };
}

type Raw = Readonly<Record<string, unknown>>;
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
  const named = Object.values(raw).flatMap((one) =>
    isPerNode(one) ? Object.keys(one[PER_NODE]) : [],
  );
  for (const node of owners ?? new Set(named.length > 0 ? named : ['any node'])) {
    const seen = Object.fromEntries(
      Object.entries(raw).flatMap(([key, value]) => {
        const own = isPerNode(value) ? value[PER_NODE][node] : value;
        return own === undefined ? [] : [[key, own]];
      }),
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
  if (read === null) return null;
  return Object.fromEntries(
    Object.entries(read).flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
  );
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

export function isMap(value: unknown): value is Raw {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function isPerNode(value: unknown): value is { readonly [PER_NODE]: Raw } {
  return isMap(value) && Object.keys(value).join() === PER_NODE && isMap(value[PER_NODE]);
}

/**
 * Checks that each dependency exists, has the right type, and is part of no cycle. `all` holds every resource of
 * the group, including those that could not be read.
 */
export function checkDependencies(
  source: Source,
  groupPath: Path,
  resources: readonly PlacedResource[],
  all: readonly RawResource[],
): void {
  const types = new Map(all.map(({ name, type }) => [name ?? '', type]));
  const names = [...types.keys()].filter(isName);
  // A malformed or repeated name is a fault already, and a reference may mean that resource.
  if (names.length < all.length) return;
  const unknown = new Set<string>();
  for (const { path, definition } of resources) {
    const refersTo = MANIFESTS.get(definition.type)?.refersTo ?? {};
    const targetsOf = (key: string) => [definition.parameters[key] ?? []].flat().map(String);
    const allowedAt = (key = '') => [refersTo[key] ?? []].flat();
    for (const key of Object.keys(refersTo)) {
      for (const target of targetsOf(key)) {
        const found = types.get(target) ?? '';
        // A resource whose own type is unknown is a fault already.
        if (allowedAt(key).includes(found) || !MANIFESTS.has(found)) continue;
        const allowed = allowedAt(key).join(' or ');
        const detail = `${target} is of type ${found}, not ${allowed}`;
        const remedy = `name a resource of type ${allowed}`;
        source.error('UNKNOWN_DEPENDENCY', [...path, 'parameters', key], detail, remedy);
      }
    }
    for (const needed of definition.needs.filter(
      (each) => !types.has(each) && !unknown.has(each),
    )) {
      unknown.add(needed);
      const key = Object.keys(refersTo).find((each) => targetsOf(each).includes(needed));
      const at = source.indexOf([...path, 'needs'], needed);
      const where = at ?? (key === undefined ? [...path, 'needs'] : [...path, 'parameters', key]);
      const [type] = allowedAt(key);
      const others = names.filter(
        (one) =>
          one !== definition.name && (!type || allowedAt(key).includes(types.get(one) ?? '')),
      );
      const remedy = choice(needed, others, `add a ${type ?? 'resource'} named ${needed}`);
      source.error('UNKNOWN_DEPENDENCY', where, `the group has no resource ${needed}`, remedy);
    }
  }
  if (unknown.size > 0 || resources.length < all.length) return;
  const order = dependencyOrder(resources.map(({ definition }) => definition));
  if (order.ok || order.error.code !== 'CYCLIC_DEPENDENCY') return;
  const [first = '', second = ''] = order.error.cycle;
  const placed = resources.find(({ definition }) => definition.name === first);
  const needs = placed === undefined ? groupPath : [...placed.path, 'needs'];
  const at = source.indexOf(needs, second) ?? needs;
  source.error('CYCLIC_DEPENDENCY', at, order.error.cycle.join(' needs '));
}
