/**
 * Answers a new node that presents an invitation. Any member can do this: it submits `admit-member`, and
 * replies with the settings of the cluster.
 *
 * The same request gets the same answer, so a new node can repeat it. The state machine decides. The checks
 * here only give a clearer message.
 */

import { checkCommand } from '../../cluster/codec.ts';
import type { Member } from '../../cluster/definition.ts';
import {
  heldBy,
  invitationOf,
  lastHolderOf,
  memberOf,
  membersInOrder,
} from '../../cluster/queries.ts';
import type { ClusterState, Invitation, Tombstone } from '../../cluster/state.ts';
import type { NodeConfig } from '../../config/types.ts';
import { aliveIn } from '../../daemon/members/membership-reconciler.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { isEqual } from '../../lib/equal.ts';
import type { Millis } from '../../lib/ids.ts';
import { success } from '../../lib/result.ts';
import { splitEndpoint } from '../../linux/network/endpoint.ts';
import type { JoinAttempt } from '../../mesh/libp2p/guest-connections.ts';
import { refusal } from '../../mesh/wire/codec.ts';
import type { JoinReply, JoinRequest } from '../../mesh/wire/join-protocol.ts';
import { canSetRole } from '../../planner/voters/change-role.ts';
import { isVoter } from '../../raft/configuration.ts';

/** Two members may choose the same number for two new nodes. The later one tries the next number. */
const MAX_TRIES = 8;
const LAST_NUMBER = 65_535;
/** Shorter than the new node waits, so that it hears NO_QUORUM. */
const JOIN_LIMIT_MS: Millis = 8_000;
const STEP_LIMIT_MS: Millis = JOIN_LIMIT_MS / 4;

export class AdmissionServer {
  readonly #runtime: Runtime;
  readonly #config: NodeConfig;

  constructor(runtime: Runtime, config: NodeConfig) {
    this.#runtime = runtime;
    this.#config = config;
  }

  async answer(attempt: JoinAttempt, triesLeft = MAX_TRIES): Promise<JoinReply> {
    const { request, invitation } = attempt;
    const { state } = this.#runtime.driver.replica;
    const known = this.#answerAtOnce(state, invitationOf(state, invitation), request);
    if (known !== null) return known;
    const { node, peerId, addresses } = request;
    const { replaces, by = '' } = invitationOf(state, invitation) ?? {};
    const former = replaces === undefined ? null : lastHolderOf(state, node);
    if (former !== null && former.peerId !== replaces) {
      return refusal('INVITATION_USED', `another machine has replaced ${node}`);
    }
    const stays = former === null ? null : await this.#remove(former, by);
    if (stays !== null) return stays;
    const member: Member = {
      node,
      number: former?.number ?? nextNumber(state, node),
      peerId,
      addresses,
    };
    const command = checkCommand({ kind: 'admit-member', member, invitation });
    if (!command.ok) return refusal('BAD_REQUEST', command.error.detail);
    const outcome = await this.#runtime.submit(command.value, JOIN_LIMIT_MS);
    if (outcome === null) return refusal('NO_QUORUM', 'no majority admitted the node in time');
    if (outcome.ok || (AGAIN.includes(outcome.code) && triesLeft > 0)) {
      return await this.answer(attempt, triesLeft - 1);
    }
    return refusal(outcome.code, outcome.detail);
  }

  /** The old member leaves in the usual way, so its vote and its leases end first. Null: it is gone. */
  async #remove({ node, peerId }: Tombstone, by: string): Promise<JoinReply | null> {
    const runtime = this.#runtime;
    const { replica, detection } = runtime.driver;
    const isGone = () => memberOf(replica.state, node)?.member.peerId !== peerId;
    // An outdated replica could send the replacement away.
    if (!(await runtime.confirmRead(STEP_LIMIT_MS)))
      return refusal('NO_QUORUM', 'no majority answered');
    if (isGone()) return null;
    const alive = aliveIn(detection.view(runtime.world.clock.now(), []));
    const may = canSetRole(replica.state, alive, node, 'leaving');
    if (!may.ok) return may;
    await runtime.submit({ kind: 'set-role', node, role: 'leaving', by }, STEP_LIMIT_MS);
    if (await runtime.until(isGone, 2 * STEP_LIMIT_MS)) return null;
    const held = heldBy(replica.state, node)?.definition.group;
    const what = held === undefined ? 'has not left yet' : `may still run ${held}`;
    return refusal(
      'MEMBER_IN_USE',
      `the old ${node} ${what}; repeat this command with the same token`,
    );
  }

  /** Null: the admission must be committed first. */
  #answerAtOnce(
    state: ClusterState,
    invitation: Invitation | null,
    request: JoinRequest,
  ): JoinReply | null {
    if (invitation === null)
      return refusal('INVITATION_UNKNOWN', 'this node knows no such invitation');
    const { usedBy, expiresAtMs, node } = invitation;
    if (usedBy !== null) {
      const came = memberOf(state, usedBy)?.member;
      const same = came !== undefined && isSame(came, request);
      const votes = isVoter(this.#runtime.driver.raft.membership().configuration, usedBy);
      if (same && !votes) return this.#grant(state, came);
      // A voter that asks again has lost its data, and with it what it had promised (Raft §5.1).
      const more = same
        ? ' and votes already: a node that lost its data needs `holdfast invite --replace`'
        : '';
      return refusal('INVITATION_USED', `${usedBy} has used this invitation${more}`);
    }
    if (expiresAtMs <= this.#runtime.world.wallMs()) {
      return refusal('INVITATION_EXPIRED', `it expired at ${new Date(expiresAtMs).toISOString()}`);
    }
    const former = state.removed.find(({ peerId }) => peerId === request.peerId);
    if (former !== undefined) return refusal('REMOVED', `this key belonged to ${former.node}`);
    if (node !== null && node !== request.node) {
      return refusal('INVITATION_MISMATCH', `made for ${node}, not for ${request.node}`);
    }
    return this.#addressFault(request);
  }

  #addressFault({ addresses }: JoinRequest): JoinReply | null {
    const { interconnects } = this.#runtime.driver.config;
    const wanted = `one address for each of ${interconnects.join(', ')}`;
    const named = Object.keys(addresses);
    if (!isEqual(named.toSorted(), interconnects.toSorted())) {
      return refusal('ADDRESS_INVALID', `${wanted}; given: ${named.join(', ') || 'none'}`);
    }
    for (const [over, text] of Object.entries(addresses)) {
      if (splitEndpoint(text) === null) return refusal('ADDRESS_INVALID', `${over}: ${text}`);
    }
    return null;
  }

  #grant(state: ClusterState, { node, number }: Member): JoinReply {
    const { clusterId } = this.#config;
    const { interconnects } = this.#runtime.driver.config;
    const timeouts = state.timing?.wanted ?? this.#config.timeouts;
    const members = membersInOrder(state).map(({ member }) => member);
    const hasWitness = Boolean(state.witness);
    return success({ clusterId, node, number, timeouts, interconnects, members, hasWitness });
  }
}

/** Another admission came first, so the answer may be different now. */
const AGAIN: readonly string[] = ['NUMBER_USED', 'INVITATION_USED'];

function isSame(member: Member, { node, peerId, addresses }: JoinRequest): boolean {
  return member.node === node && member.peerId === peerId && isEqual(member.addresses, addresses);
}

/**
 * Numbers are parts of reservation keys: the next one that was never given. After a restore, a node gets the old number
 * of its name. Its port may still be registered on a disk, and a node replaces only keys with its own number.
 */
function nextNumber({ usedNumbers, removed }: ClusterState, node: string): number {
  const former = removed.findLast((departed) => departed.node === node);
  if (former !== undefined && !usedNumbers.includes(former.number)) return former.number;
  const next = Math.max(0, ...usedNumbers, ...removed.map(({ number }) => number)) + 1;
  if (next <= LAST_NUMBER) return next;
  const used = new Set(usedNumbers);
  for (let number = 1; number < LAST_NUMBER; number += 1) if (!used.has(number)) return number;
  return LAST_NUMBER;
}
