/** `holdfast apply` changes groups, volumes and the cluster's settings. It prints the changes before it makes them. */

import { editText } from '../../cluster/edit.ts';
import { hasLegs, uncreatedMirrors } from '../../cluster/mirror.ts';
import type { Revisions } from '../../cluster/wanted/revisions.ts';
import type { WantedGroups } from '../../config/groups-file.ts';
import { checkJoined } from '../../config/joined-files.ts';
import { valueAt } from '../../config/shape.ts';
import { readSource } from '../../config/source.ts';
import { changedValues } from '../../config/written.ts';
import { hasCode } from '../../lib/error.ts';
import { describeDisks, knownDisks, listDisks } from '../../linux/disk/known-disks.ts';
import type { Answer, ApplyAnswer } from '../../operator/api/operator.ts';
import type { WaitOptions } from '../../operator/results/await-result.ts';
import { waitFor } from '../../operator/results/wait-for.ts';
import { type CommandContext, printResult, stateOf, usage } from '../command.ts';
import { EXIT, type ExitCode } from '../exit-codes.ts';
import { renderFaults } from '../render/faults.ts';
import { paint, type Terminal } from '../render/terminal.ts';

export type ApplyOptions = WaitOptions & {
  readonly file?: readonly string[];
  readonly rollback?: string;
  readonly revision?: number;
  readonly prune?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly cutOff?: boolean;
};

/** Sends the request of an `apply`, or of a rollback. */
type Send = (safety: {
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly revisions?: Revisions;
}) => Promise<Answer<ApplyAnswer>>;

export async function apply(
  context: CommandContext,
  options: ApplyOptions,
  { args: [stray] }: { readonly args: readonly string[] } = { args: [] },
): Promise<ExitCode> {
  if (stray !== undefined) throw usage(`name each file with -f: \`holdfast apply -f ${stray}\``);
  const { file, rollback, revision, cutOff, prune = false } = options;
  if ((file === undefined) === (rollback === undefined)) {
    throw usage('name a file with -f, or a group with --rollback');
  }
  if (revision !== undefined && rollback === undefined)
    throw usage('--revision belongs to --rollback; a file has its revision in the key `revision`');
  if (rollback !== undefined) {
    const send: Send = (safety) =>
      context.client.call('rollback', { group: rollback, revision, ...safety });
    return await make(context, send, { groups: [rollback] }, options);
  }
  const wanted = await read(context, file ?? [], prune);
  if (wanted === null) return EXIT.configuration;
  await warnOfMissingDisks(context, wanted);
  const groups = wanted.groups.map(({ group }) => group);
  const unready = options.dryRun ? [] : await withUncreatedMirrors(context, wanted);
  const send: Send = (safety) =>
    context.client.call('apply', { ...wanted, prune, cutOff, ...safety });
  return await make(context, send, { groups, unready }, options);
}

/** These groups cannot start before `holdfast mirror create`. */
async function withUncreatedMirrors(context: CommandContext, { groups }: WantedGroups) {
  if (!groups.some(({ resources }) => resources.some(hasLegs))) return [];
  const state = await stateOf(context);
  return groups
    .filter((definition) => uncreatedMirrors(state, definition).length > 0)
    .map(({ group }) => group);
}

async function read(
  context: CommandContext,
  files: readonly string[],
  prune: boolean,
): Promise<WantedGroups | null> {
  const sources = await Array.fromAsync(files, readSource);
  const { data } = await context.client.call('members', {});
  const nodes = data.map(({ node }) => node);
  const namesTimeouts = sources.some(({ value }) => valueAt(value, 'timeouts') !== undefined);
  const state = namesTimeouts ? await stateOf(context) : null;
  // The program before a pipe may have failed.
  for (const source of sources.filter(({ value }) => prune && value === null)) {
    const remedy = 'if it is meant to name no group, write `groups: []`';
    source.error(
      'CONFIG_INVALID',
      [],
      'the file is empty, and --prune would delete its groups',
      remedy,
    );
  }
  const { wanted, faults } = checkJoined(sources, nodes, state?.timing?.wanted);
  if (context.json && wanted === null) context.printJson({ ok: false, faults });
  else if (!context.json) context.print(renderFaults(context.terminal, faults));
  return wanted;
}

/** Only warns, because a node that only votes needs no disk. */
async function warnOfMissingDisks(context: CommandContext, { groups, volumes = [] }: WantedGroups) {
  const named = [
    ...groups.flatMap(({ group, resources }) =>
      resources
        .filter(({ parameters }) => 'identity' in parameters)
        .map((resource) => ({
          ...resource,
          name: `group ${group}, resource ${resource.name}`,
        })),
    ),
    ...volumes.map(({ volume, disk }) => ({ ...disk, name: `volume ${volume}` })),
  ];
  if (named.length === 0) return;
  const here = (await listDisks()).flatMap(({ identity, otherIdentity }) => [
    identity,
    otherIdentity,
  ]);
  const lines = named.flatMap(({ name, parameters: { identity, ...others } }) => {
    const namesDevice = Object.keys(others).some((key) => key.startsWith('device'));
    if (typeof identity !== 'string' || namesDevice || here.includes(identity)) return [];
    return `warning: ${name}: this machine has no disk ${identity}`;
  });
  if (lines.length > 0) context.progress([...lines, describeDisks(await knownDisks())].join('\n'));
}

/** Null while an owner pulls a new image, which it must see before it stops the old container. */
function tryOut(context: CommandContext, send: Send) {
  return send({ dryRun: true }).catch((error) => {
    if (!hasCode(error, 'IMAGE_PULLING')) throw error;
    context.progress('waiting for the pull of an image');
    return null;
  });
}

/**
 * Asks twice: first as a dry run, to print the changes, and then to make them, unless somebody has edited in
 * between. Then waits for `groups`, except for those that are `unready`.
 */
async function make(
  context: CommandContext,
  send: Send,
  { groups, unready = [] }: { groups: readonly string[]; unready?: readonly string[] },
  { yes = false, dryRun = false, ...options }: ApplyOptions,
): Promise<ExitCode> {
  const asked = await waitFor(context, () => tryOut(context, send), options.timeout);
  const { changes, revisions } = asked.data;
  const { terminal } = context;
  if (!context.json) context.print(renderChanges(terminal, asked));
  if (dryRun) return printResult(context, asked, []);
  // A dry run waits for nothing, and saves the time to load these.
  const { awaitResult } = await import('../../operator/results/await-result.ts');
  const { goalOfChanges, refuseReplaced } = await import('../../operator/results/order-goals.ts');
  const follows = groups.filter((group) => !unready.includes(group));
  const next = unready.map(
    (group) => `${group} waits for its mirror; next: holdfast mirror create ${group}`,
  );
  const goal = goalOfChanges(changes, follows);
  if (changes.length === 0) {
    // A file that has failed must not succeed only because it is applied again.
    await awaitResult(context, options, goal);
    return printResult(context, asked, next);
  }
  const answer = await send({ yes, ...(revisions && { revisions }) });
  const results = [...(await awaitResult(context, options, goal)), ...next];
  if (options.wait) await refuseReplaced(answer.data.changes, () => stateOf(context));
  const accepted = 'accepted; `holdfast status` shows the result';
  return printResult(context, answer, results.length > 0 ? results : [accepted]);
}

function renderChanges(
  terminal: Terminal,
  { data: { changes } }: Answer<ApplyAnswer>,
): readonly string[] {
  if (changes.length === 0) return ['nothing differs'];
  const marks = { create: '+', change: '~', delete: '-' } as const;
  return changes.flatMap(
    ({ subject, name, what, words, definitions, interrupts, edit, ...risk }) => {
      const values = definitions ? changedValues(definitions.before, definitions.after) : [];
      return [
        `${marks[what]} ${subject} ${name}${interrupts ? paint(terminal, 'red', '  INTERRUPTS SERVICE') : ''}`,
        ...(values.length > 0 ? values : words).map((line) => `    ${line}`),
        ...(edit === undefined ? [] : [`    ${editText(edit, risk)}`]),
      ];
    },
  );
}
