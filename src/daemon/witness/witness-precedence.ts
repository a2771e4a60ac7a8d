/**
 * Decides whether this server leaves the witness to the other one. The first server that has a new entry signed bars
 * the other from leading. So a server that is cut off and cannot serve must not be the first.
 *
 * It waits only for a while. If the other server has not taken the witness by then, this one goes on, and takes the
 * operators' commands. This serves availability, never safety: the witness only gets fewer requests.
 */

import { mirrorObjection } from '../../cluster/mirror.ts';
import { isPowerTarget } from '../../cluster/power-duty.ts';
import { groupCount, holderOf, memberOf, modeOf } from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import { isHeardBy, type NodeView, type View } from '../../detector/view.ts';
import type { GroupId, Millis, NodeId } from '../../lib/ids.ts';
import { exclusion } from '../../planner/placement.ts';
import type { RaftStatus } from '../../raft/types.ts';
import { serversAmong } from '../../raft/witness/voter.ts';
import { Part } from '../context.ts';
import { stateAfter } from '../raft/replica.ts';

/**
 * - `ask`: the witness gets Raft's message.
 * - `keep-leases`: it acknowledges the leader's rounds, and signs nothing. The groups here still need their leases.
 * - `defer`: it gets no message.
 */
export type Stance = 'ask' | 'keep-leases' | 'defer';

/** The other server needs up to three: it must see that the record stalls, and then win an election. */
const DEFERRED_ELECTION_TIMEOUTS = 6;

type Separation = {
  /** Only later preflight checks count. A leader comes first at the witness, before an older check could expire. */
  readonly checkedFromMs: Millis;
  /** Each other server's host refuses connections, so no daemon runs there. */
  isOtherDown: boolean;
  defersSinceMs: Millis | null;
  /** Computed once, because it may take thousands of entries. */
  barredAtEndOfLog?: readonly GroupId[];
};

export class WitnessPrecedence extends Part<
  'config' | 'replica' | 'raft' | 'witness' | 'detection' | 'groups' | 'volumes' | 'preflight'
> {
  /** Null while this node and another server hear each other. */
  private separation: Separation | null = null;

  /** Call this in each turn. `isSilent`: a leader's `Engagement` can miss the other server before the heartbeats do. */
  observe(status: RaftStatus, isSilent: boolean, now: Millis): void {
    if (!isSilent && this.hearsOtherServer(status, now)) {
      this.separation = null;
      return;
    }
    const { role } = status;
    const others = this.otherServers(status, this.node.detection.view(now, []));
    const checkedFromMs = role === 'leader' ? now : -Infinity;
    this.separation ??= { checkedFromMs, isOtherDown: false, defersSinceMs: null };
    this.separation.isOtherDown = others.every(({ proofOfDeath }) => proofOfDeath);
  }

  hearsOtherServer(status: RaftStatus, now: Millis): boolean {
    const view = this.node.detection.view(now, []);
    const nearMs = this.node.config.timeouts.electionTimeoutMs / 2;
    return this.otherServers(status, view).some(
      (other) => (other.silentMs ?? Infinity) < nearMs && isHeardBy(view, other),
    );
  }

  /** The other server may not have reached the witness either. So the wait begins again. */
  witnessFailed(now: Millis): void {
    if (this.separation !== null && this.defers(now)) this.separation.defersSinceMs = now;
  }

  /** Call this only when Raft needs the witness. */
  stance(status: RaftStatus, now: Millis): Stance {
    const { separation } = this;
    if (separation === null) return 'ask';
    const goesOn = this.hasBarredOthers(status) || this.mayGoOn(separation);
    if (goesOn || (status.role === 'leader' && !this.node.groups.idle)) {
      separation.defersSinceMs = null;
      return goesOn ? 'ask' : 'keep-leases';
    }
    separation.defersSinceMs ??= now;
    return this.defers(now) ? 'defer' : 'ask';
  }

  /** The rest of the wait, or 0. */
  leftMs(now: Millis): Millis {
    const sinceMs = this.separation?.defersSinceMs ?? null;
    if (sinceMs === null) return 0;
    const electionMs = DEFERRED_ELECTION_TIMEOUTS * this.node.config.timeouts.electionTimeoutMs;
    return Math.max(0, sinceMs + this.restartMs + electionMs - now);
  }

  private defers(now: Millis): boolean {
    return this.leftMs(now) > 0;
  }

  /** How long the other server may be without a daemon, if it has announced a restart. */
  private get restartMs(): Millis {
    const { config, replica, volumes } = this.node;
    // A volume here would be suspended meanwhile.
    if (!volumes.idle) return 0;
    const restarts = Object.entries(replica.state.extensions ?? {}).filter(
      ([node, { purpose }]) => node !== config.node && purpose === 'restart',
    );
    return Math.max(0, ...restarts.map(([, { forMs }]) => forMs));
  }

  private otherServers({ configuration }: RaftStatus, view: View): readonly NodeView[] {
    return serversAmong(configuration.voters).flatMap((server) =>
      server === this.node.config.node ? [] : (view.nodes[server] ?? []),
    );
  }

  /** The witness has signed an entry of this leader that no other server has. So none of them could go on. */
  private hasBarredOthers({ role, term, followers, configuration }: RaftStatus): boolean {
    const signed = this.node.witness.record?.signed;
    if (role !== 'leader' || signed?.term !== term) return false;
    const servers = serversAmong(configuration.voters);
    return followers.every(
      (follower) => !servers.includes(follower.node) || follower.matchIndex < signed.index,
    );
  }

  private mayGoOn(separation: Separation): boolean {
    const { config, preflight, groups, raft, replica, volumes } = this.node;
    if (groups.hasAny('starting', 'serving') || groupCount(replica.state) === 0) return true;
    // A graceful stop ends in a kill without leases. A leader grants them only after a commit in its term.
    const grantsLeases = raft.role === 'leader' && replica.appliedTerm === raft.term;
    if (groups.hasAny('stopping') && !grantsLeases) return true;
    // The other server may be the first to start again. But an unmount gracefully needs commits, and only a committed
    // stop spares this machine the power fence.
    if (groups.isLeaving) return !volumes.idle || isPowerTarget(replica.state, config.node);
    const barred = this.barredGroups(separation);
    if (separation.isOtherDown && !this.awaitsNextDaemon(barred)) return true;
    return preflight.verdicts().some(({ group, eligible, code, atMs }) => {
      // A server whose disk awaits a majority becomes eligible only if it goes on.
      const mayServe = !barred.includes(group) && (eligible || code === 'DISK_AWAITS_MAJORITY');
      return mayServe && atMs >= separation.checkedFromMs;
    });
  }

  /** The other daemon has left a group to its successor, and this server could not run any group instead. */
  private awaitsNextDaemon(barred: readonly GroupId[]): boolean {
    const { config, replica, volumes } = this.node;
    const all = Object.values(replica.state.groups);
    const isHeldThere = (group: GroupState) => (holderOf(group) ?? config.node) !== config.node;
    const isBarred = all.every(({ definition }) => barred.includes(definition.group));
    return isBarred && volumes.idle && all.some(isHeldThere);
  }

  /** A new daemon has not applied the end of its log, which may say that its leg is current, or that it is not. */
  private barredGroups(separation: Separation): readonly GroupId[] {
    const { config, groups, raft, replica } = this.node;
    if (groups.isCaughtUp) return barredFrom(replica.state, config.node);
    separation.barredAtEndOfLog ??= barredFrom(
      stateAfter(replica.state, raft.entriesAfter(replica.appliedIndex)),
      config.node,
    );
    return separation.barredAtEndOfLog;
  }
}

/** The groups that only an operator, or a copy to its leg, could let this server run. */
function barredFrom(state: ClusterState, node: NodeId): readonly GroupId[] {
  const member = memberOf(state, node);
  const all = Object.values(state.groups);
  const isWanted = (group: GroupState) => modeOf(state, group) !== 'standby';
  const isBarred = (group: GroupState): boolean => {
    if (member !== null && exclusion(state, group, member) !== null) return true;
    // If all groups are stopped, any of them may be started next.
    if (!isWanted(group) && all.some(isWanted)) return true;
    return mirrorObjection(state, group.definition, node) !== null;
  };
  return all.filter(isBarred).map(({ definition }) => definition.group);
}
