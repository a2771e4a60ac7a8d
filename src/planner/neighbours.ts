/** How groups affect each other's placement: `with`, `apart`, `after`, capacity and load. */
import { groupsNeededBy, policyOf } from '../cluster/policy.ts';
import { groupOf, memberOf } from '../cluster/queries.ts';
import { hasOnlyReadReplicas } from '../cluster/read-replica.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import type { GroupId, NodeId } from '../lib/ids.ts';
import { onceForEach } from '../lib/map.ts';
import type { ProblemCode } from '../lib/problems.ts';

export type Objection = { readonly code: ProblemCode; readonly why: string };

/** The node that has the group or will get it; null: none. */
export function whereabouts(group: GroupState): NodeId | null {
  return group.phase === 'releasing' || group.owner === null ? group.releaseTo : group.owner;
}

/** Why the neighbours of the group speak against this node; null: they do not. `leaving` count as gone from there. */
export function objection(
  state: ClusterState,
  group: GroupState,
  node: NodeId,
  leaving: readonly GroupState[] = [],
): Objection | null {
  return (
    objectionOfColocation(state, group, node) ??
    objectionOfRivals(state, group, node, leaving) ??
    objectionOfCapacity(state, group, node, leaving)
  );
}

function objectionOfColocation(
  state: ClusterState,
  { definition }: GroupState,
  node: NodeId,
): Objection | null {
  for (const name of policyOf(definition).with) {
    const needed = groupOf(state, name);
    const at = needed === null ? null : whereabouts(needed);
    if (at === null) {
      return { code: 'WAITS_FOR_GROUP', why: `must run beside ${name}, which has no owner` };
    }
    if (at !== node)
      return { code: 'NOT_WITH_GROUP', why: `must run beside ${name}, which is on ${at}` };
  }
  return null;
}

function objectionOfRivals(
  state: ClusterState,
  group: GroupState,
  node: NodeId,
  leaving: readonly GroupState[],
): Objection | null {
  const there = groupsAt(state, node);
  const rival = rivalsOf(state, group).find(
    (other) => there.has(other.definition.group) && !leaving.includes(other),
  );
  if (rival === undefined) return null;
  const why = `must not run beside ${rival.definition.group}, which is there`;
  return { code: 'APART_FROM_GROUP', why };
}

/** Groups that must not be on one node with this one, whichever of the two says so. */
export function rivalsOf(state: ClusterState, group: GroupState): readonly GroupState[] {
  const rivals = mapOf(state).rivals.get(group.definition.group);
  if (rivals === undefined) return [];
  return [...rivals].flatMap((name) => groupOf(state, name) ?? []);
}

function objectionOfCapacity(
  state: ClusterState,
  group: GroupState,
  node: NodeId,
  leaving: readonly GroupState[],
): Objection | null {
  const capacity = memberOf(state, node)?.capacity ?? {};
  for (const [kind, wanted] of Object.entries(policyOf(group.definition).uses)) {
    const amount = Object.hasOwn(capacity, kind) ? capacity[kind] : undefined;
    if (amount === undefined) continue;
    const used = usedOf(kind, groupsAt(state, node), { except: group, leaving });
    if (used + wanted > amount) {
      const why = `not enough ${kind}: ${Math.max(0, amount - used)} of ${amount} left, ${wanted} needed`;
      return { code: 'CAPACITY_EXCEEDED', why };
    }
  }
  return null;
}

type Groups = ReadonlyMap<GroupId, GroupState>;

const totalsOf = onceForEach((_there: Groups) => new Map<string, number>());

/** A status asks this for each group and each node, so the sum of all groups on a node is kept. */
function usedOf(
  kind: string,
  there: Groups,
  { except, leaving }: { readonly except: GroupState; readonly leaving: readonly GroupState[] },
): number {
  const own = there.get(except.definition.group);
  const sum = (): number => {
    let used = 0;
    for (const other of there.values()) {
      if (other !== own && !leaving.includes(other))
        used += policyOf(other.definition).uses[kind] ?? 0;
    }
    return used;
  };
  // To subtract from the total would round fractions differently.
  return own === undefined && leaving.length === 0
    ? totalsOf(there).getOrInsertComputed(kind, sum)
    : sum();
}

/** How many other groups the node carries, or is to carry. */
export function loadOf(state: ClusterState, node: NodeId, group: GroupId): number {
  const there = groupsAt(state, node);
  return there.size - (there.has(group) ? 1 : 0);
}

/** Groups that must be where this one is. */
export function followersOf(state: ClusterState, group: GroupId): readonly GroupState[] {
  return mapOf(state).followers.get(group) ?? [];
}

/** Groups that start after this one, and are stopped before it. */
export function dependentsOf(state: ClusterState, group: GroupId): readonly GroupState[] {
  return mapOf(state).dependents.get(group) ?? [];
}

/** Groups that this one starts after, directly or through others. */
export function prerequisitesOf(state: ClusterState, group: GroupState): readonly GroupState[] {
  const found = new Set([group]);
  for (const { definition } of found) {
    for (const name of policyOf(definition).after) found.add(groupOf(state, name) ?? group);
  }
  return [...found].slice(1);
}

/** The group, and those that are tied to it by `with`, `apart` or `after`, in either direction. */
export function withTiedGroups(state: ClusterState, name: GroupId): readonly GroupId[] {
  const group = groupOf(state, name);
  if (group === null) return [];
  const behind = [...followersOf(state, name), ...dependentsOf(state, name)];
  const rivals = mapOf(state).rivals.get(name) ?? [];
  return [
    name,
    ...groupsNeededBy(group.definition),
    ...behind.map(({ definition }) => definition.group),
    ...rivals,
  ];
}

/** Sorts by priority, the highest first. Among equals, a group that has only read replicas comes last. */
export function byImportance({ definition: a }: GroupState, { definition: b }: GroupState): number {
  return (
    policyOf(b).priority - policyOf(a).priority ||
    Number(hasOnlyReadReplicas(a)) - Number(hasOnlyReadReplicas(b))
  );
}

/** The more important groups are placed first. A group is placed after the groups that it depends on. */
export function placingOrder(groups: readonly GroupState[]): readonly GroupId[] {
  const byPriority = groups.toSorted(byImportance).map(({ definition }) => definition);
  const definitions = new Map(byPriority.map((definition) => [definition.group, definition]));
  const order = new Set<GroupId>();
  const visit = (name: GroupId, under: readonly GroupId[]): void => {
    const definition = definitions.get(name);
    if (definition === undefined || order.has(name) || under.includes(name)) return;
    for (const needed of groupsNeededBy(definition)) visit(needed, [...under, name]);
    order.add(name);
  };
  for (const { group } of byPriority) visit(group, []);
  return [...order];
}

/** Indexes over the groups, in the order of the state. */
type Neighbourhood = {
  readonly at: ReadonlyMap<NodeId, ReadonlyMap<GroupId, GroupState>>;
  readonly followers: ReadonlyMap<GroupId, readonly GroupState[]>;
  readonly dependents: ReadonlyMap<GroupId, readonly GroupState[]>;
  readonly rivals: ReadonlyMap<GroupId, ReadonlySet<GroupId>>;
};

const maps = new WeakMap<ClusterState['groups'], Neighbourhood>();

/** Built once for each state. Otherwise a plan for a thousand groups would outlast the election timeout. */
function mapOf({ groups }: ClusterState): Neighbourhood {
  const drawn = maps.get(groups);
  if (drawn !== undefined) return drawn;
  const at = new Map<NodeId, Map<GroupId, GroupState>>();
  const followers = new Map<GroupId, GroupState[]>();
  const dependents = new Map<GroupId, GroupState[]>();
  const rivals = new Map<GroupId, Set<GroupId>>();
  for (const group of Object.values(groups)) {
    const { group: name } = group.definition;
    const policy = policyOf(group.definition);
    // A group counts where it is, and where it is on its way to.
    for (const node of [group.owner, whereabouts(group)]) {
      if (node !== null) at.getOrInsertComputed(node, () => new Map()).set(name, group);
    }
    for (const needed of new Set(policy.with)) {
      followers.getOrInsertComputed(needed, () => []).push(group);
    }
    for (const first of new Set(policy.after)) {
      dependents.getOrInsertComputed(first, () => []).push(group);
    }
    for (const other of policy.apart) {
      if (other === name) continue;
      rivals.getOrInsertComputed(name, () => new Set()).add(other);
      rivals.getOrInsertComputed(other, () => new Set()).add(name);
    }
  }
  const map = { at, followers, dependents, rivals };
  maps.set(groups, map);
  return map;
}

/** The groups that are on the node, or on their way to it. */
export function groupsAt(state: ClusterState, node: NodeId): ReadonlyMap<GroupId, GroupState> {
  return mapOf(state).at.get(node) ?? new Map();
}
