/** `holdfast disk grow` asks the owner of a group to grow its storage, and prints each layer when it is done. */
import { isReplicated } from '../../cluster/mirror.ts';
import { groupOf } from '../../cluster/queries.ts';
import { isComposite } from '../../lib/equal.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { sizeText } from '../../lib/size.ts';
import type { GrowAnswer } from '../../operator/api/operator.ts';
import { namesBelow } from '../../resources/storage/below.ts';
import { type CommandContext, printResult, stateOf } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { growMirrors, grows } from './mirror-grow.ts';

type GrowOptions = {
  readonly resource?: string;
  readonly size?: string;
  readonly yes?: boolean;
  readonly timeout: number;
};

/** @throws {HoldfastError} GROW_*, and what the layers report */
export async function growDisks(
  context: CommandContext,
  group: string,
  options: GrowOptions,
): Promise<ExitCode> {
  const known = groupOf(await stateOf(context), group);
  const mirrors = known === null ? [] : await growMirrors(context, known, options);
  const ofMirrors = mirrors.map(({ resource, fromBytes, toBytes }) => ({
    resource,
    layer: 'mirror',
    fromBytes,
    toBytes,
  }));
  if (!context.json) context.print(ofMirrors.map(lineOf));
  const hasLayers = known?.definition.resources.some((each) => namesBelow(each).length > 0);
  const copied = known?.definition.resources.find(
    (each) =>
      isReplicated(each) && (each.name === options.resource || !(hasLayers || mirrors.length > 0)),
  );
  if (copied !== undefined) {
    const detail = `${copied.name} is a directory; enlarge its file system on each node`;
    throw new HoldfastError('GROW_IMPOSSIBLE', { detail });
  }
  const answer =
    mirrors.length > 0 && !hasLayers ? null : await growLayers(context, group, options);
  const { node, steps: ofLayers = [], notRescanned = [] } = answer?.data ?? {};
  const steps = [...ofMirrors, ...ofLayers];
  const obstacles = mirrors.flatMap(({ resource, obstacle }) =>
    obstacle === null ? [] : `${resource} cannot grow: ${obstacle}`,
  );
  if (!steps.some(grows) && obstacles.length > 0)
    throw new HoldfastError('GROW_IMPOSSIBLE', { detail: obstacles.join('; ') });
  const disks = mirrors.length > 0 ? 'both disks of its mirror' : 'its LUN';
  return printResult(context, { ...answer, data: { ...answer?.data, steps, notRescanned } }, [
    ...obstacles,
    steps.some(grows)
      ? `the storage of ${group} has grown${node === undefined ? '' : ` on ${node}`}`
      : `nothing to grow: ${group} already has its full size; for more space, enlarge ${disks} first`,
    ...notRescanned.map(
      (standby) => `${standby} has not answered; it reads the size before it takes over`,
    ),
  ]);
}

async function growLayers(context: CommandContext, group: string, { resource, size }: GrowOptions) {
  let printed = 0;
  const ask = async (job: string | null) => {
    const answer = await context.client
      .call('grow', { group, resource, size, job })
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
  return { ...answer, data: { ...answer.data, notRescanned } };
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
