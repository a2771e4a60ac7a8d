/** What the database's agent learns from the committed state about one replicated database. */
import { databaseOn, isReplicated, type MirrorName } from '../../../cluster/mirror.ts';
import { groupOf } from '../../../cluster/queries.ts';
import { splitEndpoint } from '../../../linux/network/endpoint.ts';
import { failsOverAfterCrash } from '../../../planner/crash.ts';
import type { PlacementQuestion } from '../../../planner/placement.ts';
import { maxPreflightAgeMs } from '../../../planner/planner-input.ts';
import type { ReplicaSubject } from '../../../resources/agent.ts';
import { contextOf } from '../../owner/group-context.ts';
import type { ReplicaWorld } from './replica-world.ts';

/** Null: the group no longer has this resource, or no database on it. */
export function subjectOf(world: ReplicaWorld, name: MirrorName): ReplicaSubject | null {
  const { node } = world;
  const group = groupOf(node.replica.state, name.group);
  if (group === null) return null;
  const context = contextOf(node, group);
  const storage = context.resources.find(
    (each) => each.name === name.resource && isReplicated(each),
  );
  const definition = storage && databaseOn(storage, context.resources);
  if (storage === undefined || definition === undefined) return null;
  const { addresses = {} } =
    node.members.all.find((member) => member.node === node.config.node) ?? {};
  const hosts = Object.values(addresses).flatMap((address) => splitEndpoint(address)?.host ?? []);
  return {
    definition,
    context: { ...context, dataRecords: world.dataRecords(context) },
    ownHosts: [...new Set(hosts)].toSorted(),
  };
}

/** Whether the leader would give the group to the other leg at once. */
export function mayFailOver(world: ReplicaWorld, name: MirrorName): boolean {
  const question = questionOf(world, name);
  return question !== null && failsOverAfterCrash(question);
}

/** The group as this node sees it. Null: it is deleted. */
export function questionOf(
  { node, clock }: ReplicaWorld,
  name: MirrorName,
): PlacementQuestion | null {
  const { state } = node.replica;
  const group = groupOf(state, name.group);
  if (group === null) return null;
  const view = node.detection.view(clock.now(), [name.group]);
  return { state, view, group, maxPreflightAgeMs: maxPreflightAgeMs(node.config) };
}
