/**
 * The leader decides here what happens next. For each group, a rule returns a command, a wait, or nothing.
 *
 * The planner keeps no state and runs after every change. It skips proposals that are in flight. It tries each
 * command on a copy of the state, so it proposes nothing that is known to be refused.
 *
 * References: src/lease/README.md, "Ownership and lease"; Pacemaker's scheduler; Oxide's reconfigurator.
 */

import { apply } from '../cluster/apply/apply.ts';
import { groupOf, inMaintenance, modeOf } from '../cluster/queries.ts';
import type { GroupState } from '../cluster/state.ts';
import type { GroupId } from '../lib/ids.ts';
import { bootstrap, type Proposal } from './bootstrap.ts';
import { endOf } from './constraints.ts';
import { adopt, type Decision, endsLeases, nothing, type Wait, waiting } from './decision.ts';
import { waitForExtension } from './extension.ts';
import { housekeeping } from './housekeeping.ts';
import { maintained } from './maintenance.ts';
import { makeWay } from './make-way.ts';
import { placingOrder } from './neighbours.ts';
import { Pace } from './pace.ts';
import { planOwned, planReleasing } from './plan-owned.ts';
import { planUnowned } from './plan-unowned.ts';
import { groupsInFocus, type PlannerInput } from './planner-input.ts';
import { judgeOwner } from './recovery.ts';
import { waitForFence } from './volumes.ts';

export { canMove } from './move.ts';
export type { PlannerInput };

export type Waiting = Pick<Wait, 'why' | 'untilMs'> & {
  readonly group: GroupId;
  /** A code of `lib/problems.ts`. */
  readonly code: string;
};

export type PlannerOutput = {
  readonly proposals: readonly Proposal[];
  readonly waiting: readonly Waiting[];
  /** What a rule wants and the state refuses: a contradiction in the configuration, for the log. */
  readonly refused: readonly RefusedProposal[];
  /** Groups whose owner is gone, for `GroupAges.lost`. */
  readonly lost: readonly GroupId[];
};

type RefusedProposal = { readonly key: string; readonly code: string; readonly detail: string };

/** Called on the leader only. */
export function plan(input: PlannerInput): PlannerOutput {
  let current = input;
  const proposals: Proposal[] = [];
  const refused: RefusedProposal[] = [];
  /** Applies a proposal to the copy of the state, so that later rules see its result. */
  const attempt = ({ key, command }: Proposal): Decision => {
    const { state, outcome } = apply(current.state, 0, command);
    current = { ...input, state };
    if (outcome.ok) proposals.push({ key, command });
    else refused.push({ key, code: outcome.code, detail: outcome.detail });
    return outcome.ok ? nothing : waiting(outcome.code, outcome.detail);
  };

  for (const proposal of bootstrap(input)) attempt(proposal);
  const bootstrapping = proposals.length > 0;

  const waits = new Map<GroupId, Waiting>();
  const released = new Set<GroupId>();
  const pace = new Pace(input);
  const groups = groupsInFocus(input);
  const order = placingOrder(groups);
  for (const [at, name] of order.entries()) {
    const group = groupOf(current.state, name);
    // The ages do not know yet that a replica makes way, so its stop would seem overdue.
    if (group === null || released.has(name)) continue;
    const planned = planGroup(current, group, bootstrapping);
    const way = makeWay(current, group, planned, {
      names: () => order.slice(at + 1),
      plan: (later) => planGroup(current, later, bootstrapping),
    });
    for (const [replica, release] of way?.releases ?? []) {
      if (release.kind === 'propose') attempt(release);
      released.add(replica);
    }
    const wanted = way?.wait ?? pace.hold(planned, group);
    const decision = wanted.kind === 'propose' ? attempt(wanted) : wanted;
    if (decision.kind !== 'wait') continue;
    const { code, why, untilMs } = decision;
    waits.set(name, { group: name, code, why, untilMs });
  }

  if (!bootstrapping) for (const proposal of housekeeping(input)) attempt(proposal);
  return {
    proposals: proposals.filter(({ key }) => !input.inFlight.has(key)),
    waiting: groups.flatMap(({ definition }) => waits.get(definition.group) ?? []),
    refused,
    lost: lostGroups(input),
  };
}

function lostGroups(input: PlannerInput): readonly GroupId[] {
  return groupsInFocus(input).flatMap((group) => {
    if (group.owner === null) return [];
    const gone = judgeOwner(input, group, group.owner).kind === 'gone';
    return gone ? [group.definition.group] : [];
  });
}

/** While one of these is on its way for a group, nothing else is asked for it. */
const IN_FLIGHT = ['assign', 'release', 'expire', 'define', 'fail'] as const;

function planGroup(input: PlannerInput, group: GroupState, bootstrapping: boolean): Decision {
  const name = group.definition.group;
  if (IN_FLIGHT.some((what) => input.inFlight.has(`${what}:${name}`))) return nothing;
  const decision = planByOwner(input, group, bootstrapping);
  const replacesOwner = decision.kind === 'propose' && endsLeases(decision.command);
  if (replacesOwner)
    return waitForExtension(input.state, group) ?? waitForFence(input.state, group) ?? decision;
  return inMaintenance(input.state, group) ? maintained(input.state, group, decision) : decision;
}

function planByOwner(input: PlannerInput, group: GroupState, bootstrapping: boolean): Decision {
  const { owner } = group;
  if (owner === null) return planOwnerless(input, group, bootstrapping);
  return group.phase === 'releasing'
    ? planReleasing(input, group, owner)
    : planOwned(input, group, owner);
}

function planOwnerless(input: PlannerInput, group: GroupState, bootstrapping: boolean): Decision {
  if (bootstrapping)
    return waiting('BOOT_GRACE', 'the leader is still committing the first configuration');
  if (group.pending !== null) {
    if (group.unfinished.length === 0) return adopt(group, group.pending);
    const why = 'the definition changes; no node reported a stop, but the last lease has run out';
    return (
      endOf(input, group, why) ?? waiting('OWNER_STOPPING', `its stop is not confirmed: ${why}`)
    );
  }
  if (modeOf(input.state, group) === 'standby') {
    const why = 'stopped on purpose; no node reported a stop, but the last lease has run out';
    return endOf(input, group, why) ?? waiting('GROUP_STANDBY', 'stopped on purpose');
  }
  return planUnowned(input, group);
}
