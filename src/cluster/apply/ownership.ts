/**
 * The life of an epoch: it is assigned, its owner reports progress, and it ends. `apply.ts` has already
 * compared the expected epoch. A repeated progress report is accepted and changes nothing, since an owner
 * repeats a report whose answer was lost.
 *
 * P1: one `assign` gives out an epoch, once, and the counter only grows.
 */

import { showsDeath } from '../../lib/evidence.ts';
import { OWNER_RESTARTED } from '../../lib/give-back.ts';
import { type Epoch, MAX_EPOCH, type NodeId } from '../../lib/ids.ts';
import type { Mode } from '../command.ts';
import { withServedData } from '../data-past.ts';
import { namesOf } from '../dependencies.ts';
import { clashFor } from '../initiators.ts';
import { withIssuedKey } from '../issued-keys.ts';
import { databaseOn, isReplicated, mirrorObjection } from '../mirror.ts';
import { withServedAddresses } from '../new-addresses.ts';
import { hasPowerFence, powerDutyOf, powerTargets } from '../power-duty.ts';
import { afterCleanStop, inNextEpoch } from '../predecessor.ts';
import { homeOf, inMaintenance, isInUse, lookup, memberOf, unfinishedEpoch } from '../queries.ts';
import { rolledBack } from '../rollback.ts';
import { type ClusterState, FAILURE_LIMIT, type GroupState, LOSS_LIMIT } from '../state.ts';
import { hashOfSecret } from '../teardown-hash.ts';
import { definitionUpTo } from '../up-to.ts';
import { missingVolume } from '../volume-queries.ts';
import { withRenewedImages } from './images.ts';
import { withoutStandbys } from './mirrors.ts';
import {
  acceptGroup,
  clipped,
  type GroupRule,
  type Refused,
  refuse,
  withMember,
} from './result.ts';

const SHA256_HEX = /^[0-9a-f]{64}$/;

/** `any phase -> taking-over`, in a new epoch. */
export const assign: GroupRule<'assign'> = (state, group, command) => {
  const { node, reason, evidence, timings, leaseRemainderMs, shortWaitMs } = command;
  const isMaintained = inMaintenance(state, group);
  const home = homeOf(state, group);
  const staysHome = isMaintained && node === home;
  const ineligible = refuseNode(state, node, staysHome ? ['online', 'maintenance'] : ['online']);
  if (ineligible !== null) return ineligible;
  const clash = clashFor(state, group, node);
  if (clash !== null) return refuse('INITIATOR_CLASH', clash);
  const missing = missingVolume(state, group, node);
  if (missing !== null) return refuse('VOLUME_NOT_MOUNTED', `${missing} on ${node}`);
  const stale = mirrorObjection(state, group.definition, node);
  if (stale !== null) return refuse(stale.code, `${node}: ${stale.why}`);
  if (isMaintained && home === null) return refuse('IN_MAINTENANCE', command.group);
  if (state.lastEpoch >= MAX_EPOCH) {
    return refuse('EPOCHS_EXHAUSTED', `epoch ${state.lastEpoch} was the last one`);
  }
  const epoch = state.lastEpoch + 1;
  const from = group.owner ?? group.previousOwner;
  // A remainder of 0 says that no earlier lease runs. So the list does not grow with each failed takeover.
  const stillUnfinished = leaseRemainderMs === 0 ? [] : group.unfinished;
  const { shortWaitMs: _, ...next } = inNextEpoch(rolledBack(group), epoch);
  const assigned: GroupState = {
    ...next,
    ...(shortWaitMs !== undefined && { shortWaitMs }),
    phase: 'taking-over',
    owner: node,
    previousOwner: from,
    reason,
    leaseRemainderMs,
    releaseTo: null,
    releaseReason: 'failover',
    unfinished: [...stillUnfinished, { epoch, node, secretHash: null }],
  };
  const given = withIssuedKey({ ...state, lastEpoch: epoch }, next.definition, { node, epoch });
  const died = showsDeath(evidence);
  const after = died && group.owner !== null ? withLoss(given, group.owner, group.epoch) : given;
  return acceptGroup(after, assigned, { event: 'assigned', node, from, reason, evidence, timings });
};

/** `taking-over | serving -> releasing`. */
export const release: GroupRule<'release'> = (state, group, command) => {
  const { owner, phase } = group;
  if (owner === null || (phase !== 'taking-over' && phase !== 'serving')) {
    return refuse('WRONG_PHASE', `group ${command.group} is ${phase}`);
  }
  const { to, reason, by, locationPreference: preference } = command;
  if (to === owner) return refuse('ALREADY_OWNER', `${to} owns ${command.group}`);
  for (const node of [to, preference?.node ?? null]) {
    const ineligible = node === null ? null : refuseNode(state, node, ['online']);
    if (ineligible !== null) return ineligible;
  }
  if (inMaintenance(state, group)) return refuse('IN_MAINTENANCE', command.group);
  const renewed = command.renewsImages ? namesOf(group.definition.resources) : [];
  const released: GroupState = {
    ...withRenewedImages(group, renewed),
    phase: 'releasing',
    releaseTo: to,
    releaseReason: reason,
    locationPreference: preference ? { ...preference, by } : group.locationPreference,
  };
  const detail = `by ${by}${preference ? `; wanted on ${preference.node}` : ''}`;
  return acceptGroup(state, released, { event: 'released', from: owner, node: to, reason, detail });
};

/** The owner commits the hash once, before it serves. Then only a holder of the secret can speak for its guardian. */
export const noteTeardownHash: GroupRule<'teardown-hash'> = (state, group, command) => {
  const { node, secretHash, awaitsDaemon } = command;
  const current = unfinishedEpoch(group, group.epoch);
  if (group.owner !== node || current === null) return notOwner(command);
  if (!SHA256_HEX.test(secretHash)) {
    return refuse('EVIDENCE_REFUSED', 'the teardown hash is not a SHA-256 in hexadecimal');
  }
  if (current.secretHash === secretHash) return acceptGroup(state, group);
  if (current.secretHash !== null) {
    return refuse('EVIDENCE_REFUSED', `epoch ${group.epoch} has another teardown hash already`);
  }
  const unfinished = group.unfinished.map((ownership) =>
    ownership === current
      ? { ...ownership, secretHash, ...(awaitsDaemon && { awaitsDaemon }) }
      : ownership,
  );
  return acceptGroup(state, { ...group, unfinished });
};

/** Accepted in every phase with an owner, since a path that returns may be fenced late. */
export const fenced: GroupRule<'fenced'> = (state, group, command) => {
  const { disk, node } = command;
  if (group.owner !== node) return notOwner(command);
  const resource = group.definition.resources.find(({ name }) => name === disk);
  if (resource === undefined) {
    return refuse('INVALID_DEFINITION', `group ${command.group} has no disk ${disk}`);
  }
  if (lookup(group.fencedEpoch, disk) === group.epoch) return acceptGroup(state, group);
  const fencedEpoch = { ...group.fencedEpoch, [disk]: group.epoch };
  const kind = isReplicated(resource) && ({ isReplicated: true } as const);
  return acceptGroup(
    state,
    { ...group, fencedEpoch },
    { event: 'fenced', node, detail: disk, ...kind },
  );
};

/** The owner's power fence has succeeded. From now on, its machine is the target (`power-duty.ts`). */
export const powerFenced: GroupRule<'power-fenced'> = (state, group, command) => {
  const { node, bootId } = command;
  const { epoch } = group;
  if (group.owner !== node) return notOwner(command);
  if (!hasPowerFence(group.definition)) {
    return refuse('INVALID_DEFINITION', `group ${command.group} has no power-fence`);
  }
  if (powerDutyOf(group, epoch) !== null) return acceptGroup(state, group);
  const line = {
    event: 'power-fenced',
    node,
    detail: powerTargets(group, node).join(', '),
  } as const;
  return acceptGroup(state, { ...group, powerDuties: [{ epoch, node, bootId }] }, line);
};

/** `taking-over -> serving`. The owner has waited for every earlier lease, so the earlier epochs are over. */
export const serving: GroupRule<'serving'> = (state, group, command) => {
  const { node, timings } = command;
  const { epoch, phase, previousOwner: from, reason, epochUpTo: upTo } = group;
  if (group.owner !== node) return notOwner(command);
  if (phase === 'serving') return acceptGroup(state, group);
  if (phase !== 'taking-over') return refuse('WRONG_PHASE', `group ${command.group} is ${phase}`);
  const served: GroupState = {
    ...(upTo === undefined ? withServedData(withServedAddresses(group)) : group),
    phase: 'serving',
    // Failures stay, or an application that dies soon after each start would alternate between two nodes.
    failures: group.failures.filter(({ code }) => code !== OWNER_RESTARTED),
    unfinished: group.unfinished.filter((unfinished) => unfinished.epoch >= epoch),
    // A part of the group proves nothing about its application, and recovers no database.
    ...(upTo === undefined && { servedEpoch: epoch, failedStarts: {} }),
  };
  const line = { event: 'serving', node, from, reason, timings } as const;
  const { resources } = definitionUpTo(group.definition, upTo);
  const idle = resources.filter((each) => isReplicated(each) && !databaseOn(each, resources));
  return acceptGroup(withoutStandbys(state, command, idle), served, {
    ...line,
    ...(upTo !== undefined && { upTo }),
  });
};

/** `any phase -> unowned`. The owner gives the epoch back, but the epoch stays unfinished until `stopped`. */
export const takeoverFailed: GroupRule<'takeover-failed'> = (state, group, command) => {
  const { node, code } = command;
  const { epoch } = group;
  if ((group.owner ?? group.previousOwner) !== node || epoch === 0) return notOwner(command);
  if (group.failures.some((failure) => failure.epoch === epoch)) return acceptGroup(state, group);
  const failures = [...group.failures, { epoch, node, code, detail: clipped(command.detail) }];
  const starts = (lookup(group.failedStarts, node) ?? 0) + 1;
  const failedStarts = {
    ...group.failedStarts,
    ...(epoch > group.servedEpoch && { [node]: starts }),
  };
  const failed = { ...disowned(group), failures: failures.slice(-FAILURE_LIMIT), failedStarts };
  const after = code === OWNER_RESTARTED ? withLoss(state, node, epoch) : state;
  const detail = command.detail === '' ? code : `${code}: ${command.detail}`;
  return acceptGroup(after, failed, { event: 'takeover-failed', node, detail });
};

/** An epoch is proven down. If it is the current one, the group has no owner afterwards. */
export const stopped: GroupRule<'stopped'> = (state, group, command) => {
  const { node, expectedEpoch: epoch, clean, proof, secret } = command;
  const running = unfinishedEpoch(group, epoch);
  const ending = running ?? powerDutyOf(group, epoch);
  if (ending === null) {
    return refuse('STALE_EPOCH', `epoch ${epoch} of ${command.group} is over already`);
  }
  if (ending.node !== node) return notOwner(command);
  if (proof === 'guardian' && (secret === null || hashOfSecret(secret) !== running?.secretHash)) {
    return refuse('EVIDENCE_REFUSED', `epoch ${epoch} of ${command.group}`);
  }
  const unfinished = group.unfinished.filter((ownership) => ownership.epoch !== epoch);
  const powerDuties = group.powerDuties.filter((duty) => duty.epoch !== epoch);
  const left = clean ? afterCleanStop(group, epoch) : group;
  const ended = { ...(epoch === group.epoch ? disowned(left) : left), unfinished, powerDuties };
  const killed = command.killed === undefined ? '' : `; ${command.killed}`;
  const detail = `${clean ? 'in order' : 'by force'}, says the ${proof}${killed}`;
  const hasFailed = group.failures.some((failure) => failure.epoch === epoch);
  const hasServed = epoch === group.epoch && epoch === group.servedEpoch && !hasFailed;
  // After a stop of the whole cluster, either node must be able to start the group.
  const idle = hasServed && group.mode === 'standby' ? group.definition.resources : [];
  const after = withoutStandbys(state, command, idle);
  return acceptGroup(after, ended, { event: 'stopped', epoch, node, clean, detail });
};

/** `any phase -> unowned`, and no epoch is unfinished. */
export const expired: GroupRule<'expired'> = (state, group, { detail }) => {
  if (!isInUse(group)) return acceptGroup(state, group);
  const ended = { ...disowned(group), unfinished: [] };
  return acceptGroup(state, ended, { event: 'expired', node: ended.previousOwner, detail });
};

/** The group without its owner. Unless `release` gave a reason, a failed boot stays a boot. */
export function disowned(group: GroupState): GroupState {
  if (group.owner === null) return group;
  const unasked = group.reason === 'boot' && group.phase === 'taking-over' ? 'boot' : 'failover';
  return {
    ...rolledBack(group),
    phase: 'unowned',
    owner: null,
    previousOwner: group.owner,
    leaseRemainderMs: 0,
    releaseReason: group.phase === 'releasing' ? group.releaseReason : unasked,
  };
}

/** One death counts once: an epoch that began before the node's last loss adds no other loss. */
function withLoss(state: ClusterState, node: NodeId, lostEpoch: Epoch): ClusterState {
  const member = memberOf(state, node);
  if (member === null || lostEpoch <= (member.losses.at(-1) ?? 0)) return state;
  const losses = [...member.losses, state.lastEpoch].slice(-LOSS_LIMIT);
  return withMember(state, { ...member, losses });
}

function notOwner(sent: { node: NodeId; group: string; expectedEpoch: Epoch }): Refused {
  const { node, group, expectedEpoch } = sent;
  return refuse('NOT_OWNER', `${node} does not own ${group} in epoch ${expectedEpoch}`);
}

function refuseNode(state: ClusterState, node: NodeId, modes: readonly Mode[]): Refused | null {
  const member = memberOf(state, node);
  if (member === null) return refuse('UNKNOWN_NODE', `node ${node}`);
  if (member.role === 'leaving') {
    return refuse('NODE_NOT_ELIGIBLE', `node ${node} is leaving the cluster`);
  }
  if (modes.includes(member.mode)) return null;
  return refuse('NODE_NOT_ELIGIBLE', `node ${node} is in ${member.mode}`);
}
