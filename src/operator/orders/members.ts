/** The orders for the members of the cluster: their roles, reboots and invitations, and the witness. */
import { lastHolderOf, memberOf, membersInOrder } from '../../cluster/queries.ts';
import { isSameWitness, isWitnessAddress, usualWitness } from '../../cluster/witness-address.ts';
import { aliveIn } from '../../daemon/members/membership-reconciler.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import { oneTimeKey } from '../../mesh/wire/join-token.ts';
import { canSetRole } from '../../planner/voters/change-role.ts';
import type { RequestOf } from '../api/operator.ts';
import { answer, type Operation, READ_LIMIT_MS, stateOf, viewOf } from '../context.ts';
import { refuseSecondNames } from './impossible-changes.ts';
import { checkBeforeDrain } from './next-start.ts';
import { currentState, forgetFailures, order, refusal } from './order.ts';

export const setRole: Operation<'setRole'> = async ({ runtime }, { node, role, force }, by) => {
  const isCurrent = await runtime.confirmRead(READ_LIMIT_MS);
  if (!isCurrent)
    throw new HoldfastError('NO_QUORUM', { detail: 'the command has changed nothing' });
  const isRemoved =
    memberOf(stateOf(runtime), node) === null && lastHolderOf(stateOf(runtime), node) !== null;
  if (role === 'leaving' && isRemoved) return answer(runtime, { node, from: role, to: role });
  const may = canSetRole(stateOf(runtime), aliveIn(viewOf(runtime)), node, role);
  if (!may.ok && !(force && may.error.code === 'WOULD_LOSE_QUORUM'))
    throw refusal(may.error, { node });
  const from = stateOf(runtime).members[node]?.role ?? role;
  await order(runtime, { kind: 'set-role', node, role, by });
  return answer(runtime, { node, from, to: role });
};

export const setWitness: Operation<'setWitness'> = async (context, request, by) => {
  const { runtime } = context;
  const { driver, witness } = runtime;
  const present = driver.replica.state.witness;
  const wanted = request.address && usualWitness(request.address);
  // The address is part of the voter's name, so another spelling would replace the voter.
  const address = wanted && present && isSameWitness(wanted, present) ? present : wanted;
  const command = { kind: 'set-witness', address, by } as const;
  await refuseSecondNames(context, [command]);
  // The old witness stops voting before the new one begins. So a useless one would cost the redundancy.
  if (address !== null && isWitnessAddress(address)) {
    const problem = driver.witness.problemOfNew(await witness.tryOut(address));
    if (problem !== null) throw new HoldfastError(problem.code, { detail: problem.detail });
  }
  return await order(runtime, command);
};

export const invite: Operation<'invite'> = async (
  { runtime, issueToken },
  { node, replace, lifetimeMs, ...asked },
  by,
) => {
  const { role, ...replaced } = replace ? placeOf(runtime, node ?? '', asked.role) : asked;
  const { seed, peerId } = await oneTimeKey();
  const madeAtMs = runtime.world.wallMs();
  const terms = { node, role, expiresAtMs: madeAtMs + lifetimeMs };
  const { clusterId } = await order(runtime, {
    kind: 'invite',
    peerId,
    madeAtMs,
    ...terms,
    ...replaced,
    by,
  });
  const peers = membersInOrder(stateOf(runtime))
    .filter((member) => member.role !== 'leaving' && member.member.node !== node)
    .map(({ member: { number: _number, ...peer } }) => peer);
  const token = await issueToken({ clusterId, seed, ...terms, peers });
  return answer(runtime, { peerId, ...terms, ...replaced, by, usedBy: null, token });
};

export const revokeInvitation: Operation<'revokeInvitation'> = (
  { runtime },
  { peer: peerId },
  by,
) => order(runtime, { kind: 'revoke-invitation', peerId, by });

export const reboot: Operation<'reboot'> = async ({ runtime }, { node }, by) => {
  await checkBeforeDrain(runtime, node);
  return await order(runtime, {
    kind: 'reboot',
    node,
    step: 'queued',
    bootId: '',
    detail: `by ${by}`,
  });
};

export const cancelReboot: Operation<'cancelReboot'> = async ({ runtime }, { node }, by) => {
  const member = memberOf(await currentState(runtime), node);
  // A reboot that has happened was not cancelled, so that order is still refused.
  const isRepeated = member?.reboot === undefined && member?.lastReboot?.end === 'cancelled';
  if (isRepeated) return answer(runtime, null);
  return await order(runtime, {
    kind: 'reboot',
    node,
    step: 'cancelled',
    bootId: '',
    detail: `by ${by}`,
  });
};

export const cleanupNode: Operation<'cleanupNode'> = ({ runtime }, { node }, by) =>
  forgetFailures(runtime, { kind: 'node', node }, by);

export const inherit: Operation<'inherit'> = ({ runtime }, { node }, by) =>
  order(runtime, { kind: 'inherit-initiators', node, by });

/** What a replacement of this member inherits. */
function placeOf(runtime: Runtime, node: string, asked: RequestOf<'invite'>['role']) {
  const former = lastHolderOf(stateOf(runtime), node);
  if (former === null) throw new HoldfastError('UNKNOWN_NODE', { node });
  if (node === runtime.driver.config.node) {
    throw new HoldfastError('BAD_REQUEST', { detail: `ask another member to replace ${node}` });
  }
  const role = memberOf(stateOf(runtime), node)?.role === 'learner' ? 'learner' : asked;
  return { role, replaces: former.peerId };
}
