/** `holdfast start`, `stop`, `restart` and `delete`. Each sends its command, and waits for the result. */

import { groupsNeededBy } from '../../cluster/policy.ts';
import { groupOf, isDeleted } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { revisionOf } from '../../cluster/wanted/revisions.ts';
import { HoldfastError } from '../../lib/error.ts';
import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { groupRestarts, groupStarts, groupStops } from '../../operator/results/goals.ts';
import { type CommandContext, printResult, stateOf, statusOf } from '../command.ts';
import { confirm } from '../confirm.ts';
import type { ExitCode } from '../exit-codes.ts';
import type { Lines } from '../render/terminal.ts';
import { orderResource } from './resource-verbs.ts';

/** Without results, the command has not waited. */
function orAccepted(results: Lines, group: string, verb: string): Lines {
  if (results.length > 0) return results;
  return [`${group} will ${verb}; \`holdfast status\` shows the result`];
}

/** `with` and `after` hold back only a start, so the planner stops no group because another one is down. */
function dependentsTexts(state: ClusterState, group: string, until: string): Lines {
  return Object.values(state.groups)
    .filter(({ definition }) => groupsNeededBy(definition).includes(group))
    .map(({ definition, owner }) => {
      const fate =
        owner === null
          ? 'It cannot start'
          : `It keeps running on ${owner}, but cannot start again or fail over`;
      return `${definition.group} depends on ${group}. ${fate} until ${until}.`;
    });
}

/** A stop succeeds without an optional resource that cannot be stopped. */
async function warnOfLeftovers(context: CommandContext, group: string): Promise<void> {
  for (const { node, leftovers = [] } of (await statusOf(context)).data.members) {
    for (const { resource } of leftovers.filter((leftover) => leftover.group === group))
      context.notice(
        `${resource} has not stopped, and may still run on ${node}. Stop it by hand there.`,
      );
  }
}

export async function start(
  context: CommandContext,
  group: string,
  options: WaitOptions,
): Promise<ExitCode> {
  const answer = await context.client.call('startGroup', { group });
  const results = await awaitResult(context, options, groupStarts(group));
  return printResult(context, answer, orAccepted(results, group, 'start'));
}

export async function stop(
  context: CommandContext,
  group: string,
  options: WaitOptions,
): Promise<ExitCode> {
  const answer = await context.client.call('stopGroup', { group });
  for (const text of dependentsTexts(await stateOf(context), group, `${group} runs`))
    context.notice(text);
  const results = await awaitResult(context, options, groupStops(group), 0);
  if (options.wait) await warnOfLeftovers(context, group);
  return printResult(context, answer, [
    ...orAccepted(results, group, 'stop'),
    `it stays stopped, also after a reboot, until you run \`holdfast start ${group}\``,
  ]);
}

export async function restart(
  context: CommandContext,
  group: string,
  resource: string | undefined,
  options: WaitOptions,
): Promise<ExitCode> {
  if (resource !== undefined)
    return await orderResource(context, { group, resource, verb: 'restart' }, options);
  const answer = await context.client.call('restartGroup', { group });
  const results = await awaitResult(context, options, groupRestarts(group, answer.data.epoch));
  return printResult(context, answer, orAccepted(results, group, 'restart'));
}

/** @throws {HoldfastError} NOT_CONFIRMED, before anything is changed */
export async function deleteGroup(
  context: CommandContext,
  group: string,
  { yes = false, timeout }: { readonly yes?: boolean; readonly timeout: number },
): Promise<ExitCode> {
  const state = await stateOf(context);
  if (isDeleted(state, group)) {
    // The revision protects a group of this name that has been created meanwhile.
    const absent = { group, revisions: { [group]: revisionOf(state, group) } };
    const answer = await context.client.call('deleteGroup', absent);
    return printResult(context, answer, [`${group} is already deleted`]);
  }
  const known = groupOf(state, group);
  if (known === null) throw new HoldfastError('UNKNOWN_GROUP', { group });
  const dependents = dependentsTexts(
    state,
    group,
    `you remove ${group} from its \`with\` and \`after\``,
  );
  const revisions = yes ? undefined : { [group]: revisionOf(state, group) };
  if (yes) for (const text of dependents) context.notice(text);
  else {
    await confirm(group, `Delete ${group}?`, [
      known.owner === null
        ? `This deletes the definition of ${group}.`
        : `This stops ${group} on ${known.owner}, and deletes its definition.`,
      ...dependents,
      'The data on its disks are not touched.',
    ]);
    // Somebody may have edited the group while the question was open.
    await context.client.call('apply', { gone: [group], revisions, dryRun: true });
  }
  // A graceful stop may take longer than one request to the daemon may last.
  await context.client.call('stopGroup', { group });
  await awaitResult(context, { wait: true, timeout }, groupStops(group), 0);
  await warnOfLeftovers(context, group);
  const answer = await context.client.call('deleteGroup', { group, revisions });
  return printResult(context, answer, [
    `${group} is deleted; the data on its disks are not touched`,
    `\`holdfast apply --rollback ${group}\` brings the group back`,
  ]);
}
