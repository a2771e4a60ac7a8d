/** `holdfast standby`, `maintenance` and `online`, for a node, a group, a resource, a volume or the cluster. */

import type { Mode } from '../../cluster/command.ts';
import type { ModeSubject } from '../../operator/api/operator.ts';
import { awaitResult, STEADY_MS, type WaitOptions } from '../../operator/results/await-result.ts';
import { goalOfMode } from '../../operator/results/order-goals.ts';
import { type CommandContext, printResult, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';

type ModeOptions = WaitOptions & {
  group?: string;
  volume?: string;
  resource?: string;
  upTo?: string;
  cluster?: boolean;
};

export async function setMode(
  context: CommandContext,
  mode: Mode,
  node: string | undefined,
  options: ModeOptions,
): Promise<ExitCode> {
  const { group, volume, resource, upTo } = options;
  const subject = subjectOf(node, options);
  // Plain maintenance starts and stops nothing.
  const waits = options.wait && (mode !== 'maintenance' || upTo !== undefined);
  const readGroups = async () => (await context.client.call('groups', {})).data;
  const goal = waits ? await goalOfMode(subject, mode, readGroups) : null;
  const answer = await context.client.call('setMode', { subject, mode });
  const steadyMs = mode === 'online' ? STEADY_MS : 0;
  const results = goal === null ? [] : await awaitResult(context, options, goal, steadyMs);
  if (upTo !== undefined) {
    return printResult(context, answer, [
      `${group} is in maintenance, and is not served`,
      ...results,
      'if its owner is lost, another node brings up the same part',
      `\`holdfast start ${group}\` stops this part, and starts the whole group`,
    ]);
  }
  const part = resource === undefined ? '' : `${resource} of `;
  const name = part + (node ?? group ?? volume ?? `cluster ${answer.clusterId}`);
  const again = node ?? `--${subject.kind} ${group ?? volume ?? ''}`.trim();
  const lines = {
    online: [`${name} is online`],
    standby: [`${name} is in standby; \`holdfast online ${again}\` brings it back`],
    maintenance: [`${name} is in maintenance`, ...maintenanceWarning(options, name)],
  };
  return printResult(context, answer, [...lines[mode], ...results]);
}

/** @throws {HoldfastError} USAGE unless exactly one of node, group, volume and cluster is named */
function subjectOf(node: string | undefined, options: ModeOptions): ModeSubject {
  const { group, volume, resource, upTo, cluster } = options;
  if (upTo !== undefined && (group === undefined || resource !== undefined)) {
    throw usage('use --up-to with --group, and without --resource');
  }
  const named = [node, group, volume, cluster].filter((subject) => subject !== undefined);
  if (named.length !== 1 || (resource !== undefined && group === undefined)) {
    const detail =
      'name a NODE, or --group GROUP (with --resource RESOURCE), or --volume VOLUME, or --cluster';
    throw usage(detail);
  }
  if (node !== undefined) return { kind: 'node', node };
  if (volume !== undefined) return { kind: 'volume', volume };
  if (group === undefined) return { kind: 'cluster' };
  if (upTo !== undefined) return { kind: 'group', group, upTo };
  return resource === undefined ? { kind: 'group', group } : { kind: 'resource', group, resource };
}

/** Operators must know this before they stop a daemon. */
function maintenanceWarning({ group, resource }: ModeOptions, name: string): readonly string[] {
  if (resource !== undefined) {
    return [
      'Holdfast does not monitor or restart it until you run `holdfast online`',
      `a stop of the daemon moves ${group} to another node, and starts ${resource} there as well`,
    ];
  }
  const stopped = group ?? `the groups of ${name}`;
  return [
    `Holdfast does not monitor, stop or move ${stopped} until you run \`holdfast online\``,
    `a lost node or a stop of its daemon stops ${stopped}; then an eligible node starts everything again,`,
    'even resources that you stopped by hand. To keep a group down: `holdfast stop GROUP`',
    'use that stop for fsck or a resize, because a failover would take the disk in the middle of it',
  ];
}
