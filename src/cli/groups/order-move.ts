/** Orders a move. If the target's leg is catching up, or its standby lags, it waits for that and then orders again. */
import { hasCode } from '../../lib/error.ts';
import type { Answer, InputOf, MoveAnswer } from '../../operator/api/operator.ts';
import { backlogText } from '../../operator/explain/backlog-text.ts';
import { STEADY_LAG } from '../../operator/explain/mirror-text.ts';
import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { legsLetMove, mayMoveAfterCopy } from '../../operator/results/goals.ts';
import { type CommandContext, groupStatusOf } from '../command.ts';

const LOOK_EVERY_MS = 200;

/** @throws {HoldfastError} the refusal of the move, or an error of `awaitResult`; the group stays where it is then */
export async function orderMove(
  context: CommandContext,
  request: InputOf<'move'>,
  options: WaitOptions,
): Promise<Answer<MoveAnswer>> {
  const endMs = context.clock.now() + options.timeout;
  const order = () => orderAfterReplay(context, request, options.wait ? endMs : -Infinity);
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

/** The lag may grow again before the next order. After `endMs`, the refusal of the daemon stands. */
async function orderAfterReplay(
  context: CommandContext,
  request: InputOf<'move'>,
  endMs: number,
): Promise<Answer<MoveAnswer>> {
  const { client, clock } = context;
  let told = '';
  for (;;) {
    try {
      return await client.call('move', request);
    } catch (error) {
      if (!hasCode(error, 'REPLICA_LAGS') || clock.now() >= endMs) throw error;
    }
    // An order also checks the data of the primary, so it costs more than a status.
    while (clock.now() < endMs) {
      await clock.after(LOOK_EVERY_MS);
      const { mirrors = [] } = await groupStatusOf(context, request.group);
      const backlog = backlogText(mirrors, STEADY_LAG);
      if (backlog === null) break;
      if (backlog !== told) context.progress(`${request.group} has not moved yet: ${backlog}`);
      told = backlog;
    }
  }
}
