/**
 * Asks the nodes whether a group would start again, before an operator's command stops it or a part of it.
 * `daemon/questions/next-start.ts` answers. A node that does not answer refuses nothing.
 *
 * `planner/unsafe-restart.ts` answers the same question from the log. This adds what the log cannot know yet.
 */
import { servicesOf } from '../../cluster/data-past.ts';
import type { GroupDefinition } from '../../cluster/definition.ts';
import { namesOf } from '../../cluster/dependencies.ts';
import { CONTAINER_LEVEL, FILES_LEVEL } from '../../cluster/level.ts';
import { allowsNode, policyOf } from '../../cluster/policy.ts';
import { membersInOrder } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import { containersOf } from '../../cluster/stranded-data.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { followersOf } from '../../planner/neighbours.ts';
import { mayHaveLocalFiles } from '../../resources/local-files/listing.ts';
import { isHeard } from '../context.ts';

export type NextStart = {
  /** The running services and containers that would stop. Default: all. */
  readonly services?: readonly string[];
  /**
   * The resources of this definition that would start, on the owner or on any node. Missing: a standby takes the group,
   * and its regular check has said that it can.
   */
  readonly wanted?: {
    readonly definition: GroupDefinition;
    readonly resources: readonly string[];
    readonly on: 'owner' | 'any';
  };
};

/** A node may own hundreds of services. Those that are not asked in this time still have their monitors. */
const DRAIN_CHECK_MS: Millis = 5_000;

/** The resources that have data to lose. */
export function holdersOfData(definition: GroupDefinition): readonly string[] {
  return namesOf([...servicesOf(definition), ...containersOf(definition)]);
}

/** The file systems tell the owner that a new mount follows. */
function restartedByMove(definition: GroupDefinition): readonly string[] {
  const holders = holdersOfData(definition);
  const mounts = definition.resources.filter(({ type }) => type === 'filesystem');
  return holders.length === 0 ? [] : [...holders, ...namesOf(mounts)];
}

/** Null: no reason is known. */
export async function whyNoNextStart(
  runtime: Runtime,
  group: GroupState,
  { services = restartedByMove(group.definition), wanted }: NextStart = {},
): Promise<string | null> {
  const {
    owner,
    definition: { group: name },
  } = group;
  if (owner === null || (services.length === 0 && wanted === undefined)) return null;
  const ask = async (node: NodeId, resources: readonly string[]) => {
    if (!isHeard(runtime, node)) return null;
    const question = {
      kind: 'next-start',
      group: name,
      resources,
      ...(wanted && { wanted }),
    } as const;
    return await runtime.questions.ask(node, question).catch(() => null);
  };
  const { refusal = null, lack } = (await ask(owner, services)) ?? {};
  if (refusal !== null || lack === undefined || wanted === undefined) return refusal;
  const others = wanted.on === 'any' ? standbysOf(runtime, wanted.definition, owner) : [];
  const replies = await Promise.all(others.map((node) => ask(node, [])));
  if (replies.some((reply) => reply?.lack === undefined)) return null;
  const alike = others.length === 0 ? '' : `; nor could ${others.join(' or ')}`;
  return `${owner} could not start ${name} again (${lack})${alike}`;
}

/** The operator may have edited or repaired a local file a moment ago. The groups that would follow count too. */
export async function compareFilesNow(runtime: Runtime, group: GroupState): Promise<void> {
  const { replica, raft } = runtime.driver;
  const groups = [group, ...followersOf(replica.state, group.definition.group)]
    .filter((tied) => tied.phase === 'serving' && mayHaveLocalFiles(tied, runtime.world.agents))
    .map(({ definition }) => definition.group);
  if (groups.length === 0 || raft.leader === null || replica.state.level < FILES_LEVEL) return;
  await runtime.questions.ask(raft.leader, { kind: 'fresh-verdicts', groups }).catch(() => null);
}

/**
 * Has a node check its services before it is drained. It commits what it finds, and the planner keeps those groups.
 *
 * @throws HoldfastError RESTART_UNSAFE for a container, while the feature level keeps its finding out of the log
 */
export async function checkBeforeDrain(runtime: Runtime, node: NodeId): Promise<void> {
  const { driver, world } = runtime;
  const untilMs = world.clock.now() + DRAIN_CHECK_MS;
  for (const group of Object.values(driver.replica.state.groups)) {
    if (group.owner !== node || world.clock.now() >= untilMs) continue;
    const [detail] = await Promise.all([
      whyNoNextStart(runtime, group),
      compareFilesNow(runtime, group),
    ]);
    const isUnlogged =
      driver.replica.state.level < CONTAINER_LEVEL && containersOf(group.definition).length > 0;
    if (detail !== null && isUnlogged) throw new HoldfastError('RESTART_UNSAFE', { detail });
  }
}

function standbysOf(runtime: Runtime, definition: GroupDefinition, owner: NodeId): NodeId[] {
  return membersInOrder(runtime.driver.replica.state)
    .filter(({ mode, role }) => mode === 'online' && role !== 'leaving')
    .map(({ member }) => member.node)
    .filter(
      (node) => node !== owner && allowsNode(policyOf(definition), node) && isHeard(runtime, node),
    );
}
