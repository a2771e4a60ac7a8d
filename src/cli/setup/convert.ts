/**
 * `holdfast cluster recover` on the files of an early release: it converts them, and all members stay.
 * The operator runs it on every node, and names the same source each time (`conversion/README.md`).
 */
import { membersInOrder } from '../../cluster/queries.ts';
import { writtenTimeouts } from '../../config/timeouts.ts';
import { convertNode, type EarlyNode, keptPathsOf } from '../../conversion/index.ts';
import { HoldfastError } from '../../lib/error.ts';
import { operatorName } from '../../operator/api/client.ts';
import { type CommandContext, printResult } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import type { Lines } from '../render/terminal.ts';
import { planEpochJump, renderUnread } from './epoch-jump.ts';
import { findRunning } from './running-node.ts';

export type ConvertOptions = {
  readonly show?: boolean;
  readonly force?: boolean;
  /** The node whose log counts. */
  readonly from?: string;
};

/** @throws {HoldfastError} DATA_NEEDS_CONVERSION, CONVERSION_NODE_RUNS, and what `convertNode` throws */
export async function convert(
  context: CommandContext,
  early: EarlyNode,
  { show, force, from: source }: ConvertOptions,
): Promise<ExitCode> {
  const { config, state, lastTerm, lastIndex } = early;
  const { clusterId, node } = config;
  const facts = { clusterId, node, lastTerm, lastIndex, needsConversion: true };
  if (show === true) return printResult(context, { ok: true, ...facts }, renderPlan(early));
  if (force !== true || source === undefined) {
    if (!context.json) context.print(renderPlan(early));
    throw new HoldfastError('DATA_NEEDS_CONVERSION', facts);
  }
  // The source may run again already when the others are converted.
  const members = [...membersInOrder(state).map(({ member }) => member), ...config.members];
  const running = await findRunning(
    members.filter((other) => node === source || other.node === node),
  );
  if (running !== null) throw new HoldfastError('CONVERSION_NODE_RUNS', running);
  const { epochJump, unread } =
    node === source ? await planEpochJump(state, config) : { epochJump: 0, unread: [] };
  await convertNode(early, { source, epochJump, by: operatorName() });
  const kept = keptPathsOf(early);
  return printResult(context, { ok: true, clusterId, node, source, kept, unread }, [
    `${node} is converted. Its old files are ${kept.config} and ${kept.log}.`,
    ...renderUnread(unread),
    'Next, run the same command on each other node. Then start all daemons, check `holdfast status`, and run:',
    '  holdfast online --cluster',
  ]);
}

function renderPlan({ config, state, lastTerm, lastIndex }: EarlyNode): Lines {
  const { detection, lease } = writtenTimeouts(state.timing?.wanted ?? config.timeouts);
  return [
    `A release before 0.1.0 wrote the files of ${config.node}. They need a conversion.`,
    `  its log ends at term ${lastTerm}, index ${lastIndex}`,
    `  members: ${Object.keys(state.members).join(', ')}`,
    `  groups: ${Object.keys(state.groups).join(', ') || 'none'}`,
    `  timeouts after the conversion: detection ${detection}, lease ${lease}`,
    '1. Stop the daemons of ALL nodes. Upgrade a network witness, and restart it.',
    '   A node that is down must never start its old release again, or a group may run twice.',
    '2. Run `holdfast cluster recover --show` on each node, and at least on a majority.',
    '   Choose the node whose log ends at the greatest term, then index.',
    '3. Run `holdfast cluster recover --from NODE --force` on each node, with THE SAME NODE.',
    '',
  ];
}
