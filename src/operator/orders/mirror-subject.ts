/** What the commands for mirrors and for replicated databases share: the resource of a request, and its legs. */
import { apply } from '../../cluster/apply/apply.ts';
import type { Command } from '../../cluster/command.ts';
import type { GroupDefinition, ResourceDefinition } from '../../cluster/definition.ts';
import {
  hasLegs,
  legDevices,
  type MirrorName,
  type MirrorState,
  mirrorKey,
  mirrorNameOf,
  mirrorOf,
  mirrorWithId,
  placesKey,
} from '../../cluster/mirror.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import type { OfKind } from '../../daemon/events.ts';
import { assertDefined } from '../../lib/assert.ts';
import { HoldfastError, isProblemCode } from '../../lib/error.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { Question, Reply } from '../../mesh/question.ts';
import type { Label } from '../../replica/exchange.ts';

/** Each call rejects with a HoldfastError if it is refused. */
export type MirrorCluster = {
  /** The state, with everything that was committed before this call. */
  currentState(): Promise<ClusterState>;
  ask<Q extends Question>(node: NodeId, question: Q): Promise<OfKind<Reply, Q['kind']>>;
  order(command: Command): Promise<unknown>;
  /** Never stops the group. */
  redefine(definition: GroupDefinition, by: string, seen: ClusterState): Promise<unknown>;
  randomId(): string;
  pause(ms: Millis): Promise<void>;
};

/** The mirror that a request means. */
export type Subject = {
  readonly state: ClusterState;
  readonly group: GroupState;
  readonly name: MirrorName;
  readonly resource: ResourceDefinition;
  /** The disk or the directory of each node, from the definition. */
  readonly devices: ReadonlyMap<NodeId, string>;
  readonly mirror: MirrorState | null;
};

export type Place = { readonly node: NodeId; readonly device: string };
type Problem = { readonly code: string; readonly detail: string };

/** @throws {HoldfastError} UNKNOWN_GROUP, UNKNOWN_RESOURCE */
export function subjectOf(
  state: ClusterState,
  request: { readonly group: string; readonly resource: string | null },
): Subject {
  const group = groupOf(state, request.group);
  if (group === null) throw new HoldfastError('UNKNOWN_GROUP', { group: request.group });
  const mirrors = group.definition.resources.filter(hasLegs);
  const [resource, another] = mirrors.filter(({ name }) => name === (request.resource ?? name));
  if (resource === undefined || another !== undefined) {
    const names = mirrors.map(({ name }) => name).join(', ');
    const detail = names ? `name one of these mirrors: ${names}` : 'the group has no mirror';
    throw new HoldfastError('UNKNOWN_RESOURCE', { group: request.group, detail });
  }
  const name = { group: request.group, resource: resource.name };
  return {
    state,
    group,
    name,
    resource,
    devices: legDevices(resource),
    mirror: mirrorOf(state, name),
  };
}

export function textOf({ node, device }: Place): string {
  return `${device} on ${node}`;
}

export function placeOf({ name, resource, devices }: Subject, node: NodeId): Place {
  const device = devices.get(node);
  if (device !== undefined) return { node, device };
  const nodes = [...devices.keys()].join(' and ');
  const key = placesKey(resource);
  const detail = `the legs of ${mirrorKey(name)} are on ${nodes}; to use ${node}, first change \`${key}\``;
  throw new HoldfastError('MIRROR_NO_LEG', { detail });
}

export function otherPlace(subject: Subject, node: NodeId): Place {
  const other = [...subject.devices.keys()].find((each) => each !== node);
  return placeOf(subject, assertDefined(other, 'the second leg of a checked definition'));
}

/** The group can start only on this node until the first copy has ended. */
export function preferredNode({ group: { definition }, devices }: Subject): NodeId {
  const nodes = [...definition.preferred, ...devices.keys()].filter((node) => devices.has(node));
  return nodes.find((node) => allowsNode(policyOf(definition), node)) ?? nodes[0] ?? '';
}

export function createdMirror({ mirror, name }: Subject): MirrorState {
  if (mirror !== null) return mirror;
  throw new HoldfastError('MIRROR_NOT_CREATED', { detail: mirrorKey(name) });
}

/** Completes "the disk …". Null: it is a leg of this node that no other mirror uses. */
export function whyForeign({ state, name }: Subject, { node }: Place, label: Label): string | null {
  if (label.cluster !== state.clusterId) return `belongs to cluster ${label.cluster}`;
  if (label.node !== node) return `is the leg of ${label.node}`;
  const key = mirrorWithId(state, label.mirror)?.key ?? mirrorKey(name);
  return key !== mirrorKey(name) && isDefined(state, mirrorNameOf(key))
    ? `is a leg of ${key}`
    : null;
}

function isDefined(state: ClusterState, { group, resource }: MirrorName): boolean {
  const resources = groupOf(state, group)?.definition.resources ?? [];
  return resources.some((each) => each.name === resource && hasLegs(each));
}

export function refuse({ node }: Place, problem: Problem | null): void {
  if (problem !== null) throw errorOf(problem, node);
}

/** @throws {HoldfastError} the refusal of the first command that the log would refuse */
export function tryOut(before: ClusterState, commands: readonly Command[]): void {
  let state = before;
  for (const command of commands) {
    const { state: after, outcome } = apply(state, 0, command);
    if (!outcome.ok) throw new HoldfastError(outcome.code, { detail: outcome.detail });
    state = after;
  }
}

export function errorOf({ code, detail }: Problem, node: NodeId): HoldfastError {
  return new HoldfastError(isProblemCode(code) ? code : 'INTERNAL', { node, detail });
}

export function unreadable(error: unknown): null {
  if (error instanceof HoldfastError) return null;
  throw error;
}
