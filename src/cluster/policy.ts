/** The policy of a group: how often it is tried, where it may run, and how long it may take. `planner/` acts on it. */
import { z } from 'zod';
import type { GroupId, NodeId } from '../lib/ids.ts';
import { PHASES } from '../lib/phases.ts';
import { fields, finite, list, name, table } from '../lib/schema.ts';
import type { GroupDefinition } from './definition.ts';

const count = z.int().min(0).max(1_000_000);
const minute = z.int().min(0).max(1_439);

/** Minutes of the day, UTC. A window that ends before it starts runs over midnight. */
const dailyWindowSchema = fields({ fromMinute: minute, toMinute: minute });
export type DailyWindow = z.infer<typeof dailyWindowSchema>;

export const policySchema = fields({
  /** How often the owner restarts a dead application before the group fails over. */
  restarts: fields({ count, windowMs: finite }),
  /**
   * A failure is forgotten after `windowMs`. A group with `count` failures stays stopped until one is
   * forgotten or an operator cleans it up. With null, only `planner/long-back-off.ts` limits the tries.
   */
  failovers: fields({ count: count.nullable(), windowMs: finite }),
  /** How long another node must be eligible while the owner waits for its storage. */
  diskTimeoutMs: finite,
  /** The next owner waits for the whole lease of a dark owner, although the group is fenced. */
  waitsForLease: z.boolean(),
  /** When a serving group may go back to a better node. `never` is stickiness. */
  failback: z.union([z.enum(['never', 'now']), dailyWindowSchema], {
    error: 'expected never, now, or a window of the day',
  }),
  /** The group runs on no other nodes. Empty: every node may run it. */
  only: list(name),
  /** The group does not run on these nodes. */
  never: list(name),
  /** The group runs only where these groups run. */
  with: list(name),
  /** The group never shares a node with these groups. The rule binds both sides. */
  apart: list(name),
  /** The group starts when these groups serve. It stops before them when both must stop. */
  after: list(name),
  /** What the group takes of a node's capacity, by kind (`memory`, `cores`, …), in the operator's units. */
  uses: table(finite),
  /** Groups with a higher priority are placed first when capacity is short. */
  priority: z.int().min(-1_000_000).max(1_000_000),
  /** How long a failover may take, by phase and in total. */
  budgetsMs: z.partialRecord(z.enum([...PHASES, 'total']), finite),
});
export type GroupPolicy = z.infer<typeof policySchema>;

export const DEFAULT_POLICY: GroupPolicy = {
  restarts: { count: 2, windowMs: 60_000 },
  failovers: { count: null, windowMs: 600_000 },
  diskTimeoutMs: 30_000,
  waitsForLease: false,
  failback: 'never',
  only: [],
  never: [],
  with: [],
  apart: [],
  after: [],
  uses: {},
  priority: 0,
  budgetsMs: {},
};

export function policyOf(definition: GroupDefinition): GroupPolicy {
  return definition.policy ?? DEFAULT_POLICY;
}

/** Whether `only` and `never` let the node run the group. */
export function allowsNode(
  { only, never }: Pick<GroupPolicy, 'only' | 'never'>,
  node: NodeId,
): boolean {
  return (only.length === 0 || only.includes(node)) && !never.includes(node);
}

/** The groups that `group` runs `with`, directly or through others. */
export function groupsBeside(
  group: GroupId,
  find: (name: GroupId) => GroupDefinition | undefined,
): readonly GroupDefinition[] {
  const names = new Set([group]);
  const found: GroupDefinition[] = [];
  // The loop also reaches the names that it adds.
  for (const name of names) {
    const definition = find(name);
    if (definition === undefined) continue;
    for (const needed of policyOf(definition).with) names.add(needed);
    if (name !== group) found.push(definition);
  }
  return found;
}

/** Groups that must be there before this one: it runs where they run, or after them. */
export function groupsNeededBy(definition: GroupDefinition): readonly GroupId[] {
  const { with: beside, after } = policyOf(definition);
  return [...new Set([...beside, ...after])];
}
