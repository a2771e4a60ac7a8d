/** Grows the layers of a running group. Its owner does the work, and the log is not involved. */
import { groupOf } from '../../cluster/queries.ts';
import { HoldfastError, isProblemCode } from '../../lib/error.ts';
import { answer, askNode, type Operation, stateOf } from '../context.ts';

/** The standbys read the new size first, so that a failover in the middle finds them ready. */
export const grow: Operation<'grow'> = async ({ runtime }, request) => {
  const { group, job } = request;
  const known = groupOf(stateOf(runtime), group);
  if (known === null) throw new HoldfastError('UNKNOWN_GROUP', { group });
  const { owner } = known;
  if (owner === null)
    throw new HoldfastError('GROW_NOT_RUNNING', { detail: `${group} has no owner` });
  const standbys = runtime.driver.members.all.filter(({ node }) => node !== owner);
  const rescans = (job === null ? standbys : []).map(({ node }) =>
    askNode(runtime, node, { kind: 'rescan', group }).then(
      () => [],
      () => [node],
    ),
  );
  const notRescanned = (await Promise.all(rescans)).flat();
  const {
    kind: _,
    problem,
    ...growth
  } = await askNode(runtime, owner, { kind: 'grow', ...request });
  if (problem === null) return answer(runtime, { node: owner, ...growth, notRescanned });
  const { code, detail } = problem;
  throw new HoldfastError(isProblemCode(code) ? code : 'GROW_FAILED', { detail });
};
