/** Orders a move. If the target's leg of a mirror is catching up, it waits for the copy and then orders again. */
import { hasCode } from '../../lib/error.ts';
import type { Answer, InputOf, MoveAnswer } from '../../operator/api/operator.ts';
import { type CommandContext, groupStatusOf } from '../command.ts';
import { awaitResult, type WaitOptions } from './await-result.ts';
import { legsLetMove, mayMoveAfterCopy } from './goals.ts';

/** @throws {HoldfastError} the refusal of the move, or an error of `awaitResult`; the group stays where it is then */
export async function orderMove(
  context: CommandContext,
  request: InputOf<'move'>,
  options: WaitOptions,
): Promise<Answer<MoveAnswer>> {
  const order = () => context.client.call('move', request);
  const { group, to = null } = request;
  try {
    return await order();
  } catch (error) {
    if (!options.wait || !hasCode(error, 'NODE_NOT_ELIGIBLE')) throw error;
    if (!mayMoveAfterCopy(await groupStatusOf(context, group), to)) throw error;
  }
  await awaitResult(context, options, legsLetMove(group, to), 0);
  return await order();
}
