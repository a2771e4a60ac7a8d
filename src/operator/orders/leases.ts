/** The orders that extend the leases of the owners, or end such an extension. */
import { hasRedundantMirror } from '../../cluster/mirror.ts';
import { extensionOf, groupOf } from '../../cluster/queries.ts';
import type { GroupState } from '../../cluster/state.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { GroupId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { confirmOff as vouchingFor } from '../../planner/confirm-off.ts';
import type { Answer } from '../api/operator.ts';
import { answer, type Operation, stateOf, viewOf } from '../context.ts';
import { currentState, order, refusal } from './order.ts';

const CONFIRM_LIMIT_MS = 5_000;

/** Resolves when every owner has confirmed the change. */
export const disarm: Operation<'disarm'> = async ({ runtime }, { forMs }, by) => {
  const groups = Object.keys(stateOf(runtime).groups);
  const expiresAtMs = runtime.world.wallMs() + forMs;
  await order(runtime, { kind: 'disarm', forMs, expiresAtMs, by });
  return await confirmed(runtime, groups, 'DISARM_UNCONFIRMED', (groupState) => {
    const extension = extensionOf(stateOf(runtime), groupState);
    const isExtended = extension?.purpose === 'disarm' && extension.isHeld;
    // An owner that still writes to both legs needs a majority to drop one.
    return (
      groupState.owner === null ||
      (isExtended && !hasRedundantMirror(stateOf(runtime), groupState.definition))
    );
  });
};

/** Resolves when every owner has confirmed the change. */
export const arm: Operation<'arm'> = async ({ runtime }, _request, by) => {
  const groups = Object.keys(stateOf(runtime).groups);
  await order(runtime, { kind: 'arm', by });
  const isArmed = (group: GroupState) => extensionOf(stateOf(runtime), group) === null;
  return await confirmed(runtime, groups, 'LEASE_EXTENDED', isArmed);
};

export const confirmOff: Operation<'confirmOff'> = async ({ runtime }, { nodes: machines }, by) => {
  const vouched = vouchingFor(await currentState(runtime), viewOf(runtime), machines);
  if (!vouched.ok) throw refusal(vouched.error, {});
  const { nodes, groups } = vouched.value;
  if (nodes.length + groups.length > 0) await order(runtime, { kind: 'vouch', nodes, groups, by });
  return answer(runtime, { leases: nodes, groups });
};

/** Waits for the owners. The error names the groups that are missing. */
async function confirmed(
  runtime: Runtime,
  names: readonly GroupId[],
  code: ProblemCode,
  holds: (group: GroupState) => boolean,
): Promise<Answer<null>> {
  const missing = () =>
    names.filter((name) => {
      const group = groupOf(stateOf(runtime), name);
      return group !== null && !holds(group);
    });
  if (await runtime.until(() => missing().length === 0, CONFIRM_LIMIT_MS))
    return answer(runtime, null);
  throw new HoldfastError(code, { groups: missing() });
}
