/** The commands that change something: move, unmove, leave, promote, demote, disarm, arm, and modes. */

import type { MemberRole, Mode } from '../../cluster/command.ts';
import { policyOf } from '../../cluster/policy.ts';
import { groupOf } from '../../cluster/queries.ts';
import { durationText } from '../../lib/duration.ts';
import { HoldfastError } from '../../lib/error.ts';
import type {
  ClusterStatus,
  GroupStatus,
  ModeSubject,
  MoveAnswer,
  RoleAnswer,
} from '../api/operator.ts';
import type { ClusterSnapshot } from '../what-if/what-if.ts';
import { type CommandContext, printResult } from './command.ts';
import type { ExitCode } from './exit-codes.ts';
import { waitFor } from './wait-for.ts';

export async function move(
  context: CommandContext,
  group: string,
  node: string | undefined,
  { for: locationPreferenceMs }: { readonly for: number },
): Promise<ExitCode> {
  const path = `/v1/groups/${encodeURIComponent(group)}/move`;
  const answer = await context.client.post<MoveAnswer>(path, { to: node, locationPreferenceMs });
  const source = answer.data.from === null ? '' : ` from ${answer.data.from}`;
  const target = answer.data.to ?? 'another node';
  const lines = [`${group} moves${source} to ${target}; \`holdfast watch\` shows the progress`];
  if (locationPreferenceMs > 0) {
    const time = durationText(locationPreferenceMs);
    lines.push(`${group} prefers that node for ${time}; \`holdfast unmove ${group}\` ends that`);
  }
  return printResult(context, answer, lines);
}

export async function unmove(context: CommandContext, group: string): Promise<ExitCode> {
  const before = groupOf(
    (await context.client.get<ClusterSnapshot>('/v1/plan/snapshot')).data.state,
    group,
  );
  const answer = await context.client.post(`/v1/groups/${encodeURIComponent(group)}/unmove`, {});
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
  const answer = await context.client.post('/v1/disarm', { forMs });
  return printResult(context, answer, [
    `every group is disarmed for ${durationText(forMs)}: it runs on without a majority`,
    'if its owner dies, no other node takes over; `holdfast arm` ends the disarm early',
  ]);
}

export async function arm(
  context: CommandContext,
  { group, force }: { readonly group?: string; readonly force?: boolean },
): Promise<ExitCode> {
  const answer = await context.client.post('/v1/arm', { group, force });
  return printResult(context, answer, [
    group === undefined
      ? 'every group is armed: it fails over again'
      : `${group} no longer waits for the machine that ran it`,
  ]);
}

/**
 * Returns the pinned groups, which stay.
 *
 * @throws {HoldfastError} REQUEST_TIMED_OUT with the groups that the node still owns
 */
async function waitUntilEmpty(context: CommandContext, node: string, limitMs: number) {
  let left: readonly GroupStatus[] = [];
  const isEmpty = async (): Promise<readonly GroupStatus[] | null> => {
    const answer = await context.client.get<readonly GroupStatus[]>('/v1/groups');
    left = answer.data.filter(({ owner }) => owner === node);
    if (left.every(({ pinned, mode }) => pinned && mode !== 'standby')) return left;
    context.progress(`${node} still owns ${left.map(inWords).join(', ')}`);
    return null;
  };
  try {
    return await waitFor(context, isEmpty, limitMs);
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code !== 'REQUEST_TIMED_OUT') throw error;
    const facts = { node, limitMs, owns: left.map(inWords).join('; ') };
    throw new HoldfastError('REQUEST_TIMED_OUT', facts, { cause: error });
  }
}

/** Waits for the mounts of one node or one volume, and says what became of each. A pinned group keeps its node's. */
async function waitUntilUnmounted(
  context: CommandContext,
  only: { readonly node?: string; readonly volume?: string },
  limitMs: number,
): Promise<readonly string[]> {
  const look = async () => {
    const { volumes = [], groups } = (await context.client.get<ClusterStatus>('/v1/status')).data;
    const kept = groups.flatMap((one) => (one.owner === only.node && one.volumes) || []);
    const chosen = volumes.filter(({ volume }) => volume === (only.volume ?? volume));
    for (const { volume, nodes } of chosen.filter((one) => !kept.includes(one.volume))) {
      const left = nodes.filter(
        ({ node, epoch }) => epoch !== null && node === (only.node ?? node),
      );
      if (left.length === 0) continue;
      context.progress(`${volume} is still mounted on ${left.map(({ node }) => node).join(', ')}`);
      return null;
    }
    return chosen.map(
      ({ volume }) =>
        `volume ${volume} ${kept.includes(volume) ? 'stays mounted' : 'is unmounted'} on ${only.node ?? 'all nodes'}`,
    );
  };
  return (await look()) ?? (await waitFor(context, look, limitMs));
}

/**
 * Returns the node on which the part of the group is up.
 *
 * @throws {HoldfastError} GIVEN_UP if no node can start that part; REQUEST_TIMED_OUT
 */
function waitUntilUpTo(context: CommandContext, group: string, limitMs: number): Promise<string> {
  const look = async (): Promise<string | null> => {
    const { data } = await context.client.get<readonly GroupStatus[]>('/v1/groups');
    const status = data.find((one) => one.group === group);
    if (status === undefined) throw new HoldfastError('UNKNOWN_GROUP', { group });
    if (status.upTo?.isUp) return status.owner;
    if (status.why.startsWith('GIVEN_UP')) throw new HoldfastError('GIVEN_UP', { why: status.why });
    context.progress(`waiting for ${inWords(status)}`);
    return null;
  };
  return waitFor(context, look, limitMs);
}

function inWords({ group, why }: GroupStatus): string {
  return why === '' ? group : `${group} (${why})`;
}

const ROLE_WORDS: Readonly<Record<MemberRole, string>> = {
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
  const path = `/v1/members/${encodeURIComponent(node)}/role`;
  const answer = await context.client.post<RoleAnswer>(path, { role, force });
  const { from, to } = answer.data;
  const change = from === to ? `already has the role ${to}` : `${ROLE_WORDS[to]} (was ${from})`;
  const line = `${node} ${change}; \`holdfast members\` and \`holdfast watch\` show the progress`;
  return printResult(context, answer, [line]);
}

type ModeOptions = {
  group?: string;
  volume?: string;
  resource?: string;
  upTo?: string;
  cluster?: boolean;
  wait?: boolean;
  timeout?: number;
};

export async function setMode(
  context: CommandContext,
  mode: Mode,
  node: string | undefined,
  options: ModeOptions,
): Promise<ExitCode> {
  const { group, volume, resource, upTo, timeout = 0 } = options;
  const wait = mode === 'standby' && options.wait === true;
  const answer = await context.client.post('/v1/mode', { subject: subjectOf(node, options), mode });
  if (group !== undefined && upTo !== undefined) {
    const owner = options.wait === true ? await waitUntilUpTo(context, group, timeout) : null;
    const reach = owner === null ? `comes up to ${upTo}` : `is up to ${upTo} on ${owner}`;
    return printResult(context, answer, [
      `${group} is in maintenance, and ${reach}; it is not served`,
      'if its owner is lost, another node brings up the same part',
      `\`holdfast online --group ${group}\` stops this part, and starts the whole group`,
    ]);
  }
  if (volume !== undefined && wait) {
    await waitUntilUnmounted(context, { volume }, timeout);
    return printResult(context, answer, [
      `${volume} is in standby: it is unmounted, and its groups are stopped`,
      `\`holdfast online --volume ${volume}\` brings them back`,
    ]);
  }
  if (node !== undefined && wait) {
    const stays = (await waitUntilEmpty(context, node, timeout)).map(
      ({ group: name }) =>
        `${name} stays, because it may run only there; \`holdfast standby --group ${name}\` stops it`,
    );
    const mounts = await waitUntilUnmounted(context, { node }, timeout);
    const empty = stays.length === 0 ? ' and owns no group' : '';
    const line = `${node} is in standby${empty}; \`holdfast online ${node}\` brings it back`;
    return printResult(context, answer, [line, ...stays, ...mounts]);
  }
  const part = resource === undefined ? '' : `${resource} of `;
  const name = part + (node ?? group ?? volume ?? `cluster ${answer.clusterId}`);
  const more = mode === 'maintenance' ? maintenanceWarning(options, name) : [];
  const state = mode === 'online' ? mode : `in ${mode}`;
  return printResult(context, answer, [`${name} is ${state}`, ...more]);
}

/** @throws {HoldfastError} USAGE unless exactly one of node, group, volume and cluster is named */
function subjectOf(node: string | undefined, options: ModeOptions): ModeSubject {
  const { group, volume, resource, upTo, cluster } = options;
  if (upTo !== undefined && (group === undefined || resource !== undefined)) {
    throw new HoldfastError('USAGE', {
      detail: 'use --up-to with --group, and without --resource',
    });
  }
  const named = [node, group, volume, cluster].filter((one) => one !== undefined);
  if (named.length !== 1 || (resource !== undefined && group === undefined)) {
    const detail =
      'name a NODE, or --group GROUP (with --resource RESOURCE), or --volume VOLUME, or --cluster';
    throw new HoldfastError('USAGE', { detail });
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
    'even resources that you stopped by hand. To keep a group down: `holdfast standby --group GROUP`',
    'use that standby for fsck or a resize, because a failover would take the disk in the middle of it',
  ];
}
