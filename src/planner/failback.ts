/**
 * A serving group stays where it is, unless its policy moves it: `only`, `never`, `with`, `apart` or `failback`.
 * A location preference overrides `preferred` for failback. A group never fails back to a node where it failed, or to
 * one in quarantine or with a warning. It waits until the node has reached a peer on the clients' network, if
 * other nodes do.
 *
 * A group also leaves an owner that shares its initiator name with another member.
 */
import { clashFor } from '../cluster/initiators.ts';
import { allowsNode, type DailyWindow, policyOf } from '../cluster/policy.ts';
import { groupOf } from '../cluster/queries.ts';
import type { GroupState } from '../cluster/state.ts';
import { lagsBehind } from '../detector/reach.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Decision, nothing, release, waiting } from './decision.ts';
import { placingOrder, rivalsOf, whereabouts } from './neighbours.ts';
import { candidatesFor, explain, preference, warningAbout } from './placement.ts';
import { ageOf, groupsInFocus, type PlannerInput } from './planner-input.ts';
import { steadyFromMs } from './steadiness.ts';

const MINUTE_MS = 60_000;
const DAY_MINUTES = 1_440;

/** For a group that its owner serves, and may go on serving. */
export function goElsewhere(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  if (group.phase !== 'serving') return nothing;
  // A graceful stop cannot end without the storage, so `stall.ts` moves such a group.
  const hangs = ageOf(input, group.definition.group).stall?.waitsFor === 'storage';
  // No policy takes the mount away from an operator who repairs the data.
  const stays = hangs || group.upTo !== undefined;
  const policies = stays ? [] : [leaveExcluded, follow, keepApart, failBack];
  for (const rule of [leaveTwin, ...policies]) {
    const decision = rule(input, group, owner);
    if (decision.kind !== 'nothing') return decision;
  }
  return nothing;
}

/** A new definition has excluded the owner. It serves on until another node can take the group. */
function leaveExcluded(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  if (allowsNode(policyOf(group.definition), owner)) return nothing;
  const all = candidatesFor(input, group, { isPlanned: true });
  const [best] = all;
  if (best?.eligible) return release(group, best.node, 'move', `the exclusion of ${owner}`);
  return waiting('NODE_NOT_ALLOWED', `still runs on ${owner}: ${explain(all)}`);
}

/** Without another node the group stays. That is safe, because the twin never mounts the disk. */
function leaveTwin(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const clash = clashFor(input.state, group, owner);
  if (clash === null) return nothing;
  const [best] = candidatesFor(input, group, { isPlanned: true });
  return best?.eligible
    ? release(group, best.node, 'move', `the cluster, since ${clash}`)
    : nothing;
}

function follow(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  for (const name of policyOf(group.definition).with) {
    const needed = groupOf(input.state, name);
    const at = needed === null ? null : whereabouts(needed);
    if (at === null || at === owner) continue;
    const [best, ...others] = candidatesFor(input, group, { isPlanned: true });
    if (best?.eligible) return release(group, best.node, 'move', `to be with ${name}`);
    const why = `runs on ${owner} and not with ${name}`;
    return waiting('NOT_WITH_GROUP', `${why}: ${explain(best ? [best, ...others] : [])}`);
  }
  return nothing;
}

/** If two groups must part, the one that is placed later moves. */
function keepApart(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const { group: name } = group.definition;
  const rivals = rivalsOf(input.state, group).filter(
    (candidate) => whereabouts(candidate) === owner,
  );
  if (rivals.length === 0) return nothing;
  const order = placingOrder(groupsInFocus(input));
  const rival = rivals.find(
    (candidate) => order.indexOf(candidate.definition.group) < order.indexOf(name),
  );
  if (rival === undefined) return nothing;
  const { group: other } = rival.definition;
  const all = candidatesFor(input, group, { isPlanned: true });
  const [best] = all;
  if (best?.eligible) return release(group, best.node, 'move', `to be apart from ${other}`);
  return waiting('APART_FROM_GROUP', `runs together with ${other} on ${owner}: ${explain(all)}`);
}

function failBack(input: PlannerInput, group: GroupState, owner: NodeId): Decision {
  const { failback } = policyOf(group.definition);
  if (failback === 'never') return nothing;
  if (failback !== 'now' && !isWithin(failback, input.wallMs ?? null)) return nothing;
  const movedTo = group.locationPreference?.node ?? null;
  const all = candidatesFor(input, group, { first: movedTo });
  const isBetter = (node: NodeId) =>
    movedTo === null ? preference(group, node) < preference(group, owner) : node === movedTo;
  const { troubles } = ageOf(input, group.definition.group);
  const better = all
    .filter((candidate) => candidate.eligible && candidate.failures === 0 && !candidate.quarantined)
    .filter(({ displaces }) => displaces === undefined)
    .filter(({ node }) => !lagsBehind(input.view, group.definition.group, node))
    .filter(({ node }) => isBetter(node) && warningAbout(input.view, group, node) === null)
    .map(({ node }) => ({ node, fromMs: steadyFromMs(troubles, node, input) }));
  const [best] = better;
  if (best === undefined || movedTo === owner) return nothing;
  const steady = better.find(({ fromMs }) => fromMs <= input.now);
  if (steady !== undefined) return release(group, steady.node, 'move', 'failback');
  const why = `it goes back to ${best.node} when that node has been stable for a minute`;
  return waiting('FAILBACK_WAITS', why, best.fromMs);
}

/** Minutes of the day, UTC; a window may run over midnight. */
function isWithin({ fromMinute, toMinute }: DailyWindow, wallMs: Millis | null): boolean {
  if (wallMs === null) return false;
  const minute = Math.floor(wallMs / MINUTE_MS) % DAY_MINUTES;
  return fromMinute <= toMinute
    ? minute >= fromMinute && minute < toMinute
    : minute >= fromMinute || minute < toMinute;
}
