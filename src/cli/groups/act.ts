/** The commands that change something: move, unmove, cleanup, data accept, inherit, disarm, arm, roles and modes. */

import type { MemberRole, Mode } from '../../cluster/command.ts';
import { policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import { durationText } from '../../lib/duration.ts';
import type { GroupStatus, ModeSubject } from '../../operator/api/operator.ts';
import { type CommandContext, printResult, stateOf, statusOf, usage } from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { awaitResult, STEADY_MS, type WaitOptions } from './await-result.ts';
import {
  allSettles,
  type Goal,
  groupMoves,
  groupsSettle,
  nodeEmpties,
  nodeReturns,
  whileNodeIs,
} from './goals.ts';
import { orderMove } from './order-move.ts';
import { waitFor } from './wait-for.ts';

export async function move(
  context: CommandContext,
  group: string,
  node: string | undefined,
  { for: locationPreferenceMs, ...options }: WaitOptions & { readonly for: number },
): Promise<ExitCode> {
  const answer = await orderMove(context, { group, to: node, locationPreferenceMs }, options);
  const { from, to } = answer.data;
  const source = from === null ? '' : ` from ${from}`;
  const lines = options.wait
    ? [...(await awaitResult(context, options, groupMoves(group, from, to), 0))]
    : [`${group} moves${source} to ${to ?? 'another node'}; \`holdfast watch\` shows the progress`];
  if (locationPreferenceMs > 0) {
    const time = durationText(locationPreferenceMs);
    lines.push(
      `${group} prefers that node for ${time}; \`holdfast group unmove ${group}\` ends that`,
    );
  }
  return printResult(context, answer, lines);
}

export async function unmove(context: CommandContext, group: string): Promise<ExitCode> {
  const before = groupOf(await stateOf(context), group);
  const answer = await context.client.call('unmove', { group });
  if (!before?.locationPreference)
    return printResult(context, answer, [`${group} has no preference from a move.`]);
  const { owner, definition, locationPreference } = before;
  const until = policyOf(definition).failback === 'never' ? '' : ' until a failback moves it';
  const stays = owner === null ? '' : `${group} stays on ${owner}${until}. `;
  return printResult(context, answer, [
    `${stays}The preference for ${locationPreference.node} is removed.`,
  ]);
}

export async function disarm(
  context: CommandContext,
  { for: forMs }: { readonly for: number },
): Promise<ExitCode> {
  const answer = await context.client.call('disarm', { forMs });
  const { groups } = (await statusOf(context)).data;
  const mirrored = groups.flatMap(({ group, mirrors }) => (mirrors === undefined ? [] : group));
  return printResult(context, answer, [
    `every group is disarmed for ${durationText(forMs)}: it runs on without a majority`,
    'if its owner dies, no other node takes over; `holdfast cluster arm` ends the disarm early',
    ...(mirrored.length === 0
      ? []
      : [
          `redundancy is suspended for ${mirrored.join(', ')}: until then, only the owner's leg gets the writes`,
        ]),
  ]);
}

export async function arm(context: CommandContext): Promise<ExitCode> {
  const answer = await context.client.call('arm', {});
  return printResult(context, answer, ['every group is armed: it fails over again']);
}

export async function confirmOff(context: CommandContext, nodes: string[]): Promise<ExitCode> {
  const answer = await context.client.call('confirmOff', { nodes });
  const { leases, groups } = answer.data;
  const lines = [
    ...leases.map((node) => `the extended lease of ${node} has ended, so its groups may fail over`),
    ...groups.map((group) => `${group} no longer waits for its power fence`),
  ];
  const nothing = `nothing has changed: the cluster is not waiting for ${nodes.join(', ')}`;
  return printResult(context, answer, lines.length > 0 ? lines : [nothing]);
}

export async function cleanup(
  context: CommandContext,
  group: string | undefined,
  { node, ...options }: WaitOptions & Readonly<{ node?: string; acceptLateWrites?: boolean }>,
): Promise<ExitCode> {
  const order = options.acceptLateWrites ? 'acceptLateWrites' : 'cleanupGroup';
  const name = group ?? node;
  if (name === undefined || (group !== undefined && node !== undefined))
    throw usage('name a GROUP, or --node NODE');
  const answer =
    node === undefined
      ? await context.client.call(order, { group: name })
      : await context.client.call('cleanupNode', { node });
  const results = await awaitResult(
    context,
    options,
    groupsSettle((status) => status.group === group),
  );
  return printResult(context, answer, [`the failures of ${name} are forgotten`, ...results]);
}

type AcceptOptions = WaitOptions & { readonly empty?: boolean; readonly collation?: string };

export async function acceptData(
  context: CommandContext,
  group: string,
  resource: string | undefined,
  { empty = false, collation, ...options }: AcceptOptions,
): Promise<ExitCode> {
  if (empty && collation !== undefined) throw usage('use either --empty or --collation');
  const answer = await context.client.call('acceptData', { group, resource, empty, collation });
  if (collation !== undefined && options.wait)
    await untilAccepted(context, group, collation, options);
  const results = await awaitResult(
    context,
    options,
    groupsSettle((status) => status.group === group),
  );
  const known = groupOf(await stateOf(context), group);
  const isKeptDown = known !== null && (known.mode !== 'online' || known.upTo !== undefined);
  return printResult(context, answer, [
    collation === undefined
      ? `${resource ?? group} adopts the data that it finds${empty ? ', or creates empty data' : ''}`
      : `${resource ?? group} may start once with the collations of ${collation}; then run REINDEX there`,
    ...results,
    ...(isKeptDown ? [`when the data are in place, run \`holdfast start ${group}\``] : []),
  ]);
}

/** A `move` that follows would be refused until the node has checked again whether it can take the group. */
async function untilAccepted(
  context: CommandContext,
  name: string,
  node: string,
  { timeout }: WaitOptions,
) {
  const look = async () => {
    const { groups } = (await statusOf(context)).data;
    const check = groups
      .find(({ group }) => group === name)
      ?.preflight.find((told) => told.node === node);
    return check?.code === 'SERVICE_COLLATION_DIFFERS' ? null : true;
  };
  await waitFor(context, look, timeout);
}

export async function inherit(context: CommandContext, node: string): Promise<ExitCode> {
  const answer = await context.client.call('inherit', { node });
  return printResult(context, answer, [
    `${node} has inherited its initiator names; never start a removed machine with one of them`,
  ]);
}

const ROLE_TEXTS: Readonly<Record<MemberRole, string>> = {
  voter: 'will vote',
  learner: 'will only receive the log',
  leaving: 'gives up its groups and leaves the cluster',
};

export async function setRole(
  context: CommandContext,
  role: MemberRole,
  node: string,
  { force = false }: { readonly force?: boolean },
): Promise<ExitCode> {
  const answer = await context.client.call('setRole', { node, role, force });
  const { from, to } = answer.data;
  const change = from === to ? `already has the role ${to}` : `${ROLE_TEXTS[to]} (was ${from})`;
  const line = `${node} ${change}; \`holdfast members\` and \`holdfast watch\` show the progress`;
  return printResult(context, answer, [line]);
}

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
  const goal = waits ? await goalOf(context, subject, mode) : null;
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

/** Call it before the order. Afterwards, the groups of a node may have moved already. */
async function goalOf(context: CommandContext, subject: ModeSubject, mode: Mode): Promise<Goal> {
  if (subject.kind === 'cluster') return allSettles();
  if (subject.kind === 'volume') return allSettles(subject.volume);
  if (subject.kind !== 'node') return groupsSettle(({ group }) => group === subject.group);
  const { node } = subject;
  const { data } = await context.client.call('groups', {});
  const names = (isChosen: (group: GroupStatus) => boolean) =>
    data.filter(isChosen).map(({ group }) => group);
  const owned = names(({ owner }) => owner === node);
  if (mode === 'standby') return whileNodeIs(node, mode, nodeEmpties(node, owned));
  const waitsForNode = ({ owner, mode, preflight }: GroupStatus) =>
    owner === null &&
    mode === 'online' &&
    preflight.some(
      (check) => check.node === node && (check.eligible || check.code === 'VOLUME_NOT_MOUNTED'),
    );
  return whileNodeIs(node, mode, nodeReturns(node, names(waitsForNode)));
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
