/**
 * Makes Raft's configuration follow the members that the operators want, one change at a time. The
 * rules are in `planner/voters/plan-membership.ts`.
 *
 * A reconciler lasts for one term. It remembers how well the learners follow, and how many transfers of
 * leadership failed. If Raft refuses a change, the next plan asks for it again.
 */
import { soonMs } from '../../cluster/timing.ts';
import type { View } from '../../detector/view.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { Proposal } from '../../planner/bootstrap.ts';
import { CatchUp, type CatchUpTimeouts } from '../../planner/voters/catch-up.ts';
import { type MemberWaiting, planMembership } from '../../planner/voters/plan-membership.ts';
import type { RaftStatus } from '../../raft/types.ts';
import { type Context, Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';

/** `Proposals` numbers its commands from 1, so it ignores Raft's answer to a change. */
const CHANGE_ID = 0;
/** A successor that lacks more entries would make the cluster wait while it catches up. */
const CLOSE_ENTRIES = 64;

export class MembershipReconciler extends Part<'config' | 'replica' | 'raft' | 'witness'> {
  waiting: readonly MemberWaiting[] = [];
  private readonly catchUp = new CatchUp(catchUpTimeouts(this.node));
  private failedTransfers = 0;
  private isTransferring = false;
  /** The end of a change wakes no planner, and the witness may be the next to change. */
  private witnessMayFollow = false;

  /** `inFlight`: the keys of the proposals that are not yet settled. */
  step(
    { view, inFlight }: { readonly view: View; readonly inFlight: ReadonlySet<string> },
    now: Millis,
  ): { readonly proposals: readonly Proposal[]; readonly effects: readonly Effect[] } {
    const { config, replica, witness } = this.node;
    const raft = this.node.raft.status();
    if (this.isTransferring && raft.transferringTo === null) {
      this.isTransferring = false;
      this.failedTransfers += 1;
    }
    const { configuration } = raft;
    const alive = aliveIn(view);
    this.catchUp.timeouts = catchUpTimeouts(this.node);
    const settled =
      raft.configurationIndex <= raft.commitIndex && configuration.outgoing.length === 0;
    const { step, proposals, waiting } = planMembership({
      state: replica.state,
      self: config.node,
      configuration,
      settled,
      transferring: this.isTransferring,
      witness,
      alive: witness.healthyVoter === null ? alive : new Set([...alive, witness.healthyVoter]),
      caughtUp: this.catchUp.observe(raft, now),
      eligibleToLead: this.eligibleToLead(raft, alive, now),
      failedTransfers: this.failedTransfers,
      inFlight,
    });
    this.waiting = waiting;
    this.witnessMayFollow = witness.address !== null && (!settled || step.kind === 'change');
    const effects: Effect[] = [];
    if (step.kind === 'transfer') {
      this.isTransferring = true;
      effects.push(
        log('info', 'this node hands over the leadership, because it leaves', { to: step.to }),
        { kind: 'raft', event: { ...step, timeoutMs: config.timeouts.electionTimeoutMs * 2 } },
      );
    } else if (step.kind === 'change') {
      effects.push({ kind: 'raft', event: { ...step, proposalId: CHANGE_ID } });
    }
    return { proposals, effects };
  }

  get isSettled(): boolean {
    return !this.isTransferring && !this.witnessMayFollow && this.waiting.length === 0;
  }

  private eligibleToLead(raft: RaftStatus, alive: ReadonlySet<NodeId>, now: Millis): Set<NodeId> {
    const eligible = raft.followers.filter(
      ({ node, matchIndex, contactMs }) =>
        raft.configuration.voters.includes(node) &&
        alive.has(node) &&
        now - contactMs <= this.node.config.timeouts.checkQuorumMs &&
        raft.lastIndex - matchIndex <= CLOSE_ENTRIES,
    );
    return new Set(eligible.map(({ node }) => node));
  }
}

function catchUpTimeouts({ config: { timeouts } }: Context<'config'>): CatchUpTimeouts {
  return {
    shortestRoundMs: soonMs(timeouts),
    longestRoundMs: timeouts.electionTimeoutMs,
    freshMs: timeouts.checkQuorumMs,
  };
}

export function aliveIn({ nodes }: View): ReadonlySet<NodeId> {
  const alive = Object.values(nodes).filter(({ state }) => state === 'alive');
  return new Set(alive.map(({ node }) => node));
}
