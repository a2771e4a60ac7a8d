/** Reads `groups:`. */

import { servicesOf } from '../cluster/data-past.ts';
import {
  type GroupDefinition,
  isDisk,
  isSharedDisk,
  type Parameter,
  type ResourceDefinition,
} from '../cluster/definition.ts';
import { faultOfGroupCycle, withNeeds } from '../cluster/dependencies.ts';
import { allowsNode, DEFAULT_POLICY, policyOf } from '../cluster/policy.ts';
import { isPowerFence } from '../cluster/power-duty.ts';
import { classOf } from '../resources/manifests.ts';
import { nodesWithoutDevice } from '../resources/storage/power-fence/manifest.ts';
import type { Fault, Path } from './fault.ts';
import { checkNode, type Nodes } from './members.ts';
import { checkLegs } from './mirror.ts';
import { checkNfs } from './nfs.ts';
import { checkOptional } from './optional.ts';
import { readPolicy } from './policy.ts';
import { checkReplicated } from './replicated.ts';
import {
  checkDependencies,
  glance,
  type Hosts,
  isParameter,
  type PlacedResource,
  readResource,
} from './resources.ts';
import { groupSchema } from './schema.ts';
import { fitServices } from './service-place.ts';
import { isMap, listAt, pick, readPart, valueAt } from './shape.ts';
import { bytesOf, hasTooManyGroups, isTooLarge } from './size.ts';
import type { Source } from './source.ts';
import { checkStack } from './stack.ts';
import { Uses } from './uses.ts';
import { notInFile } from './wording.ts';

/**
 * Returns the groups that could be read, and reports the others to `source`.
 * `newRules`: the severity of a mistake that an older release has accepted.
 */
export function readGroups(
  source: Source,
  uses: Uses,
  raw: readonly unknown[],
  nodes: Nodes,
  newRules: Fault['severity'] = 'error',
): readonly GroupDefinition[] {
  if (hasTooManyGroups(source, raw.length)) return [];
  const groups = raw.flatMap((each, index): readonly GroupDefinition[] => {
    const path = ['groups', index];
    const { name } = glance(each);
    // A copied group would also repeat each disk and address.
    if (name !== null && !uses.use('DUPLICATE_NAME', 'name', name, [...path, 'name'])) return [];
    if (hasModule(source, path, each)) return [];
    const read = readPart(source, path, withoutResourceKeys(source, path, each), groupSchema);
    const policy = read && readPolicy(read);
    const owners = nodes && [...nodes].filter((node) => allowsNode(policy ?? DEFAULT_POLICY, node));
    const resources = readResources(source, path, listAt(each, 'resources'), {
      nodes,
      owners,
    });
    if (resources === null) return [];
    checkStack(source, name ?? '', resources);
    checkOptional(source, resources, newRules);
    if (read === null) return [];
    const definitions = resources.map(({ definition }) => definition);
    const group = { group: read.name, resources: definitions, preferred: read.preferred };
    if (isUnfenced(group)) {
      const detail = `group ${name} has no disk, so the storage cannot fence a frozen node`;
      source.warn(path, detail, 'add a `power-fence`, or accept it');
    }
    const definition = policy === null ? group : { ...group, policy };
    if (isTooLarge(source, path, bytesOf(definition))) return [];
    checkNodes(source, path, definition, { nodes, owners });
    return [definition];
  });
  checkNeighbours(source, raw, groups);
  return groups;
}

/** Reports the keys, such as `files`, that stand beside `resources` and not below one of them. */
function withoutResourceKeys(source: Source, path: Path, group: unknown): unknown {
  if (!isMap(group)) return group;
  const isMisplaced = (key: string) => !isParameter(key) && !Object.hasOwn(groupSchema.shape, key);
  const misplaced = Object.keys(group).filter(isMisplaced);
  for (const key of misplaced) {
    const detail = `\`${key}\` is a key of a resource, and not of a group`;
    source.errorAtKey('CONFIG_UNKNOWN_KEY', [...path, key], detail, 'move it into that resource');
  }
  return misplaced.length === 0 ? group : pick(group, (key) => !isMisplaced(key));
}

/**
 * An old file may have the removed type `module`. A node that has run with it must start, and serve its other groups.
 * The log keeps the group, which no node can run until an operator replaces the resource.
 */
function hasModule(source: Source, path: Path, group: unknown): boolean {
  const at = listAt(group, 'resources').findIndex((raw) => glance(raw).type === 'module');
  if (at < 0) return false;
  source.breaksNewRule(
    'UNKNOWN_RESOURCE_TYPE',
    [...path, 'resources', at, 'type'],
    'the resource type `module` no longer exists, so this group cannot run',
    'rewrite the module as an OCF agent, and apply the group with `type: ocf`',
  );
  return true;
}

/** Whether only the lease keeps two owners of the group apart. */
export function isUnfenced({ resources }: GroupDefinition): boolean {
  const fences = (resource: ResourceDefinition) =>
    isDisk(resource) || resource.type === 'volume' || isPowerFence(resource);
  return resources.length > 0 && !resources.some(fences);
}

/** Checks `preferred`, `only` and `never`. */
function checkNodes(source: Source, path: Path, group: GroupDefinition, { nodes, owners }: Hosts) {
  const policy = policyOf(group);
  const lists = { preferred: group.preferred, only: policy.only, never: policy.never };
  const mark = source.faults.length;
  for (const key of ['preferred', 'only', 'never'] as const) {
    const list = lists[key];
    if (list.length === 0) continue;
    const named = new Uses(source);
    list.forEach((node, rank) => {
      const at = [...path, key, rank];
      named.use('DUPLICATE_NAME', key === 'preferred' ? 'preferred node' : 'node', node, at);
      if (!checkNode(source, at, node, nodes) || key === 'never' || allowsNode(policy, node))
        return;
      const rule = policy.never.includes(node) ? 'is in `never`' : 'is not in `only`';
      source.error('CONFIG_INVALID', at, `${node} ${rule}`, 'remove it here, or allow it');
    });
  }
  if (source.faults.length === mark && policy.never.length > 0 && owners?.length === 0) {
    const remedy = 'allow a node; `holdfast stop` stops a group';
    source.error('CONFIG_INVALID', [...path, 'never'], 'no node may run the group', remedy);
  }
}

/** Checks `with`, `apart` and `after`. The state machine applies the same rules. */
function checkNeighbours(
  source: Source,
  raw: readonly unknown[],
  groups: readonly GroupDefinition[],
): void {
  const written = raw.map((each) => glance(each).name);
  const names = new Set(written);
  const cycle = faultOfGroupCycle(groups);
  if (cycle) source.error('CYCLIC_DEPENDENCY', ['groups'], cycle, 'remove one `with` or `after`');
  groups.forEach(({ group, policy }) => {
    if (policy === undefined) return;
    const index = written.indexOf(group);
    for (const key of ['with', 'apart', 'after'] as const) {
      policy[key].forEach((other, at) => {
        const path = ['groups', index, key, at];
        const refuse = (why: string) => source.error('CONFIG_INVALID', path, why, 'remove it here');
        if (other === group) refuse(`\`${key}\` names the group itself`);
        else if (key === 'apart' && policy.with.includes(other)) {
          refuse(`${other} is in both \`with\` and \`apart\``);
        } else if (!names.has(other)) {
          source.warn(path, notInFile('group', other), 'check that the cluster has it');
        }
      });
    }
  });
}

/** A group with no more than these is measured only once, as a whole. */
const FEW_RESOURCES = 32;

/** Null as soon as the group is too large, because the work for each resource grows with those before it. */
function readResources(
  source: Source,
  path: Path,
  raw: readonly unknown[],
  hosts: Hosts,
): readonly PlacedResource[] | null {
  const own = new Uses(source);
  const written = raw.map(glance);
  const resources: PlacedResource[] = [];
  const mark = source.faults.length;
  let bytes = 0;
  for (const [index, each] of raw.entries()) {
    const at = [...path, 'resources', index];
    const { name } = glance(each);
    if (
      valueAt(each, 'name') === undefined &&
      name !== null &&
      written.findIndex((resource) => resource.name === name) < index
    ) {
      source.error('DUPLICATE_NAME', at, `the group has a second ${name}`, 'give it a `name`');
    } else if (name === null || own.use('DUPLICATE_NAME', 'name', name, [...at, 'name'])) {
      const read = resources.map(({ definition }) => definition);
      const resource = readResource(source, at, each, hosts, {
        written: written.slice(0, index),
        read,
      });
      if (resource === null) continue;
      resources.push(resource);
      if (raw.length > FEW_RESOURCES) bytes += bytesOf(resource.definition);
      if (isTooLarge(source, path, bytes)) return null;
    }
  }
  checkDependencies(source, resources, written);
  const isSound = source.faults.length === mark;
  for (const { path: at, definition } of resources) {
    if (isSharedDisk(definition)) warnOfWeakFence(source, at, definition.parameters);
    // One entry in the log says that the group's fence has succeeded.
    if (isPowerFence(definition)) own.use('DUPLICATE_NAME', 'type', definition.type, at);
    const missing = nodesWithoutDevice(definition, hosts.owners ?? []).join(', ');
    const remedy = 'add a device, or keep the group away with `never`';
    if (missing !== '')
      source.warn(
        at,
        `no device switches ${missing} off, so a failover from there will fail`,
        remedy,
      );
  }
  if (!isSound) return resources;
  checkLegs(source, resources, hosts);
  if (!checkReplicated(source, resources)) return resources;
  checkNfs(source, resources);
  warnOfEarlyStart(source, resources);
  const fitted = fitServices(source, resources);
  warnOfUnusedAddresses(source, fitted);
  return fitted;
}

/** Such a program would write into the bare directory, or run beside its former self. */
function warnOfEarlyStart(source: Source, resources: readonly PlacedResource[]): void {
  const at = resources.findIndex(({ definition }) => classOf(definition) === 'application');
  const late = resources.slice(at).findLast(({ definition }) => classOf(definition) === 'mount');
  const program = resources[at];
  if (program === undefined || late === undefined) return;
  const detail = `${program.definition.name} starts before ${late.definition.name}`;
  source.warn(program.path, detail, 'list it later, unless it only prepares the storage');
}

export function warnOfWeakFence(
  source: Source,
  path: Path,
  parameters: Readonly<Record<string, Parameter>>,
): void {
  const at = (key: string): Path => [...path, key];
  if (parameters['volatile-reservations'] === true) {
    const detail = 'a fenced node can write again after the storage has lost power';
    source.warn(at('volatile-reservations'), detail, 'use storage with APTPL, or accept it');
  }
  if (parameters['accept-late-writes'] === true) {
    const detail = 'a write of the old owner may still reach the disk after a takeover';
    source.warn(at('accept-late-writes'), detail, 'remove this key, or accept it');
  }
}

/** A service listens only on the addresses that it needs. */
function warnOfUnusedAddresses(source: Source, placed: readonly PlacedResource[]): void {
  const resources = placed.map(({ definition }) => definition);
  const [service] = servicesOf({ resources });
  if (service === undefined) return;
  const users = resources.filter(({ type }) => type !== 'floating-ip').map(({ name }) => name);
  const used = withNeeds(resources, users);
  for (const { path, definition } of placed.filter((entry) => !used.includes(entry.definition))) {
    const detail = `${service.name} does not listen on ${definition.name}, because it does not need that address`;
    const remedy = `to serve clients there, list it before ${service.name}; that change restarts ${service.name}`;
    source.warn(path, detail, remedy);
  }
}
