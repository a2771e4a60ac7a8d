/** Submits an operator's command, and waits until it is applied on this node. */
import { checkCommand } from '../../cluster/codec.ts';
import type { Command, CommandOf } from '../../cluster/command.ts';
import { isTooNew, REPAIRS_LEVEL } from '../../cluster/level.ts';
import type { ClusterState } from '../../cluster/state.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError, isProblemCode } from '../../lib/error.ts';
import type { Answer } from '../api/operator.ts';
import { answer, stateOf } from '../context.ts';

const COMMAND_LIMIT_MS = 10_000;
const UNCONFIRMED =
  'the command is not confirmed, but it may still take effect when quorum returns; see `holdfast history` then';

/** The state, with everything that was committed before this call. @throws {HoldfastError} NO_QUORUM */
export async function currentState(runtime: Runtime): Promise<ClusterState> {
  if (await runtime.confirmRead(COMMAND_LIMIT_MS / 2)) return stateOf(runtime);
  throw new HoldfastError('NO_QUORUM', { detail: 'the command has changed nothing' });
}

/** `about` goes into the context of a refusal. */
export async function order(
  runtime: Runtime,
  command: Command,
  about: object = {},
): Promise<Answer<null>> {
  const checked = checkCommand(command);
  if (!checked.ok) throw refusal({ ...checked.error, code: 'BAD_REQUEST' }, about);
  // An older leader would drop the fields that it does not know, and commit the rest.
  if (isTooNew(stateOf(runtime), command)) throw new HoldfastError('FEATURE_LEVEL_LOW');
  const outcome = await runtime.submit(command, COMMAND_LIMIT_MS);
  if (outcome === null) throw new HoldfastError('NO_QUORUM', { ...about, detail: UNCONFIRMED });
  if (!outcome.ok) throw refusal(outcome, about);
  return answer(runtime, null);
}

/** Covers the failures that this node knows of. One that is committed later still counts. */
export function forgetFailures(
  runtime: Runtime,
  subject: CommandOf<'forget-failures'>['subject'],
  by: string,
): Promise<Answer<null>> {
  const { lastEpoch: throughEpoch, level } = stateOf(runtime);
  const more = subject.kind === 'group' && level >= REPAIRS_LEVEL && { withRepairs: true as const };
  return order(runtime, { kind: 'forget-failures', subject, throughEpoch, ...more, by });
}

export function refusal(
  { code, detail }: { readonly code: string; readonly detail: string },
  about: object,
): HoldfastError {
  if (isProblemCode(code)) return new HoldfastError(code, { ...about, detail });
  // A leader of a newer release may refuse with a code that this release does not know.
  return new HoldfastError('INTERNAL', { ...about, detail, code });
}
