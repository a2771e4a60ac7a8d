/**
 * Judges the owner of a group: fine, gone, or not known yet.
 *
 * - A proof of death counts at once, and so does a live owner's own report of a failure.
 *   Exception: the guardian has promised to wait for a new daemon while the lease lasts.
 * - A dark owner is gone when the voters agree, if its group allows the short wait. Otherwise its lease must run out.
 * - A leader that hears no majority, or has only just regained it, gives the owner time to return.
 * - Silence counts only on all interconnects. If another node still hears the owner, its lease must run out first.
 *
 * A wrong "gone" interrupts service but never costs data: the next owner still fences and waits for the lease.
 */

import type { Evidence } from '../cluster/command.ts';
import { unfinishedEpoch } from '../cluster/queries.ts';
import type { GroupState } from '../cluster/state.ts';
import type { LocalGroup } from '../detector/heartbeat.ts';
import { isHeardBy, localGroup, type NodeView, nodeView } from '../detector/view.ts';
import type { Millis, NodeId } from '../lib/ids.ts';
import { type Wait, waiting } from './decision.ts';
import { ageOf, type PlannerInput, toAppearMs, unheardGraceMs } from './planner-input.ts';
import { shortWait } from './short-wait.ts';
import { lostVolume } from './volumes.ts';

export type OwnerVerdict =
  | { readonly kind: 'fine' }
  /** `silentMs`: since it has failed its clients, as far as the leader knows; null: it may have served until now. */
  | { readonly kind: 'gone'; readonly evidence: Evidence; readonly silentMs: Millis | null }
  | Wait;

const FINE: OwnerVerdict = { kind: 'fine' };

export function judgeOwner(input: PlannerInput, group: GroupState, owner: NodeId): OwnerVerdict {
  const seen = nodeView(input.view, owner);
  if (seen === null) return waiting('OWNER_SUSPECT', `${owner} is not watched yet`);
  if (seen.state === 'alive') return judgeLiving(input, group, seen);
  const hasCrashed = seen.proofOfDeath || seen.isStarting === true;
  const isKeptByGuardian = unfinishedEpoch(group, group.epoch)?.awaitsDaemon === true;
  if (hasCrashed && isKeptByGuardian) {
    // The group still serves. Its guardian's proof of a teardown ends this wait.
    const leaseMs = input.ledger.remainderMs(group, input.now);
    const why = `the guardian on ${owner} waits for a new daemon`;
    if (leaseMs > 0) return waiting('OWNER_RESTARTING', why, input.now + leaseMs);
  }
  if (seen.proofOfDeath) {
    const text = 'connections closed and new ones refused on every interconnect';
    // The last heartbeat may be much older than the crash.
    const downMs = Math.min(seen.endedAgoMs ?? Infinity, seen.silentMs ?? Infinity);
    const silentMs = isKeptByGuardian || downMs === Infinity ? null : downMs;
    return gone(evidenceAbout(input, seen, 'proof-of-death', text), silentMs);
  }
  if (seen.state === 'suspect') {
    return waiting('OWNER_SUSPECT', `${owner} is silent for ${millis(seen.silentMs)}`);
  }
  return judgeSilent(input, group, seen);
}

function judgeSilent(input: PlannerInput, group: GroupState, seen: NodeView): OwnerVerdict {
  const { now, leaderSinceMs, timeouts, ledger } = input;
  if (seen.silentMs === null) {
    // This daemon is young and has never heard the owner: perhaps it is about to.
    const untilMs = leaderSinceMs + unheardGraceMs(timeouts);
    if (now < untilMs)
      return waiting('BOOT_GRACE', `${seen.node} has sent no heartbeat to the leader yet`, untilMs);
  }
  const returning = waitForReturn(input, seen);
  if (returning !== null) return returning;
  if (shortWait(input, group) !== null) {
    const text = 'its kernel answers on no network, and the voters agree';
    return gone(evidenceAbout(input, seen, 'silence', text), seen.silentMs);
  }
  const leaseMs = ledger.remainderMs(group, now);
  if (seen.isDark && leaseMs > 0) {
    const text = `${seen.node} does not answer; its lease may last ${millis(leaseMs)}`;
    return waiting('OWNER_SUSPECT', text, now + leaseMs);
  }
  if (seen.heardByOthers && leaseMs > 0) {
    const text = `${seen.node} still reaches another node; its lease may last ${millis(leaseMs)}`;
    return waiting('OWNER_HEARD_BY_OTHERS', text, now + leaseMs);
  }
  const witnesses = seen.heardByOthers
    ? 'though another node gets one; its lease has run out'
    : 'and no other node gets one either';
  const message = `no heartbeat on any network, ${witnesses}`;
  // A machine that runs serves to the end of its lease, even if its daemon hangs.
  const hasServed = !seen.isDark && (seen.heardByOthers || input.answersPings?.(seen.node));
  return gone(evidenceAbout(input, seen, 'silence', message), hasServed ? null : seen.silentMs);
}

/**
 * The longer an outage was, the further apart its links return: TCP backs off, and a switch brings up port after port.
 * While the outage lasts, a proposal would only wait in the log, and take the group when the network is back.
 * Null: the owner has had its time, or has been heard since the majority formed.
 */
function waitForReturn(
  { majorityOutage, now, timeouts }: PlannerInput,
  seen: NodeView,
): Wait | null {
  if (!majorityOutage) return null;
  const { lostMs, regainedMs = now } = majorityOutage;
  const untilMs =
    regainedMs + timeouts.heartbeatMs + Math.min(regainedMs - lostMs, timeouts.silenceMs);
  const hasReturned =
    seen.state !== 'alive' && seen.silentMs !== null && now - seen.silentMs > regainedMs;
  if (now >= untilMs || hasReturned) return null;
  const why = `the leader has been without a majority, and ${seen.node} may be about to return`;
  return waiting('OWNER_MAY_RETURN', why, untilMs);
}

/** The owner lives; does it do what was committed? */
function judgeLiving(input: PlannerInput, group: GroupState, seen: NodeView): OwnerVerdict {
  const { now, leaderSinceMs } = input;
  const name = group.definition.group;
  const lost = lostVolume(input.state, group, seen.node);
  if (lost !== undefined) return reported(input, seen, `${seen.node} has lost volume ${lost}`);
  const local = localGroup(seen, name);
  if (local?.epoch === group.epoch && local.state === 'failed') {
    return reported(input, seen, `${seen.node} reports that the group failed`);
  }
  const blocked = local?.epoch === group.epoch ? waitForBlock(seen.node, local) : null;
  if (blocked !== null) return blocked;
  if (local?.epoch === group.epoch && local.state !== 'stopped') {
    // An owner that does not hear the leader cannot get a new lease. Waiting for its hard expiry serves no client.
    const isCutOff = local.state === 'frozen' && !isHeardBy(input.view, seen);
    if (!isCutOff || input.ledger.remainderMs(group, now) > 0) return FINE;
    const text = `${seen.node} is frozen without a lease and does not hear ${input.self}`;
    return waitForReturn(input, seen) ?? reported(input, seen, text);
  }
  const { changedMs, idleSinceMs } = ageOf(input, name);
  const sinceMs = Math.max(changedMs, leaderSinceMs, idleSinceMs ?? now);
  const untilMs = sinceMs + timeoutMs(input, group, local !== null && local.state !== 'stopped');
  if (now < untilMs) {
    return waiting(
      'OWNER_NOT_RUNNING',
      `${seen.node} does not run epoch ${group.epoch} yet`,
      untilMs,
    );
  }
  const message = `${seen.node} is alive (incarnation ${seen.incarnation}) but does not run the group`;
  return reported(input, seen, `${message} in epoch ${group.epoch}`);
}

/** To take a blocked group away would reset its owner, with all other groups there. Null: it is not blocked. */
export function waitForBlock(owner: NodeId, { blockedBy }: LocalGroup): Wait | null {
  if (blockedBy === undefined) return null;
  return waiting(
    'STOP_BLOCKED',
    `${owner} cannot stop ${blockedBy}, so no other node may start it`,
  );
}

/**
 * How long a living owner may take to show the group: it applies the assignment and says so in its
 * next heartbeat. One that still brings an older epoch down gets the time that its resources may take.
 */
function timeoutMs(input: PlannerInput, group: GroupState, stopping: boolean): Millis {
  const toAppear = toAppearMs(input);
  const { resources } = group.definition;
  const toStop = resources.reduce((sum, { stopTimeoutMs }) => sum + stopTimeoutMs, 0);
  return stopping ? toAppear + toStop : toAppear;
}

function gone(evidence: Evidence, silentMs: Millis | null): OwnerVerdict {
  return { kind: 'gone', evidence, silentMs };
}

function reported(input: PlannerInput, seen: NodeView, detail: string): OwnerVerdict {
  return gone(evidenceAbout(input, seen, 'reported', detail), null);
}

export function evidenceAbout(
  { self, now, leaderSinceMs }: Pick<PlannerInput, 'self' | 'now' | 'leaderSinceMs'>,
  seen: NodeView,
  kind: Evidence['kind'],
  detail: string,
): Evidence {
  const silences = Object.entries(seen.links).map(
    ([over, link]) => [over, link.silentMs ?? Math.max(0, now - leaderSinceMs)] as const,
  );
  return { kind, observer: self, perInterconnectMs: Object.fromEntries(silences), detail };
}

function millis(value: Millis | null): string {
  return value === null ? 'ever' : `${Math.round(value)} ms`;
}
