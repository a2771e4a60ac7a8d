/** `holdfast disk grow` asks the owner of a group to grow its storage, and prints each layer when it is done. */
import { isComposite } from '../../lib/equal.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { sizeText } from '../../linux/disk/block-device.ts';
import type { GrowAnswer } from '../api/operator.ts';
import { type CommandContext, printResult } from './command.ts';
import type { ExitCode } from './exit-codes.ts';

type GrowOptions = { readonly resource?: string; readonly size?: string };

/** @throws {HoldfastError} GROW_*, and what the layers report */
export async function growDisks(
  context: CommandContext,
  group: string,
  { resource, size }: GrowOptions,
): Promise<ExitCode> {
  const path = `/v1/groups/${encodeURIComponent(group)}/grow`;
  let printed = 0;
  const ask = async (job: string | null) => {
    const answer = await context.client
      .post<GrowAnswer>(path, { resource, size, job })
      .catch((error: unknown) => {
        throw asInterruption(error, job);
      });
    if (!context.json) context.print(answer.data.steps.slice(printed).map(lineOf));
    printed = answer.data.steps.length;
    return answer;
  };
  let answer = await ask(null);
  const { notRescanned } = answer.data;
  // The daemon delays each answer while the job runs.
  while (!answer.data.isDone) answer = await ask(answer.data.job);
  const { node, steps } = answer.data;
  const hasGrown = steps.some(({ fromBytes, toBytes }) => toBytes > fromBytes);
  return printResult(context, { ...answer, data: { ...answer.data, notRescanned } }, [
    hasGrown
      ? `the storage of ${group} has grown on ${node}`
      : `nothing to grow: ${group} already has its full size; for more space, enlarge its LUN first`,
    ...notRescanned.map(
      (standby) => `${standby} has not answered; it reads the size before it takes over`,
    ),
  ]);
}

/** The usual remedies for a silent daemon, such as another socket or another node, do not complete a growth. */
function asInterruption(error: unknown, job: string | null): unknown {
  if (!hasCode(error, 'DAEMON_UNREACHABLE', 'NODE_UNANSWERED', 'REQUEST_TIMED_OUT')) return error;
  const { cause, context } = error;
  const hasNotBegun = job === null && isComposite(cause) && cause['syscall'] === 'connect';
  return hasNotBegun ? error : new HoldfastError('GROW_INTERRUPTED', context, { cause: error });
}

function lineOf({ resource, layer, fromBytes, toBytes }: GrowAnswer['steps'][number]): string {
  const from = toBytes > fromBytes ? `${sizeText(fromBytes)} -> ` : 'stays at ';
  return `${resource} (${layer}): ${from}${sizeText(toBytes)}`;
}
