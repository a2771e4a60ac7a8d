/** `holdfast apply` changes groups, volumes and the cluster's settings. It prints the changes before it makes them. */

import { checkGroupsFile, type WantedGroups } from '../../config/groups-file.ts';
import { valueAt } from '../../config/shape.ts';
import { readConfigText, Source } from '../../config/source.ts';
import { changedValues } from '../../config/written.ts';
import { HoldfastError } from '../../lib/error.ts';
import { describeDisks, knownDisks } from '../../linux/disk/block-device.ts';
import type { Answer, ApplyAnswer, MemberStatus } from '../api/operator.ts';
import type { ClusterSnapshot } from '../what-if/what-if.ts';
import { type CommandContext, printResult } from './command.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import { renderFaults } from './render-faults.ts';
import { paint, type Terminal } from './terminal.ts';

export type ApplyOptions = {
  readonly file?: string;
  readonly rollback?: string;
  readonly revision?: number;
  readonly prune?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
  readonly cutOff?: boolean;
};

export async function apply(context: CommandContext, options: ApplyOptions): Promise<ExitCode> {
  const { file, rollback, revision, cutOff, prune = false, yes = false, dryRun = false } = options;
  if ((file === undefined) === (rollback === undefined)) {
    throw new HoldfastError('USAGE', { detail: 'name a file with -f, or a group with --rollback' });
  }
  if (rollback !== undefined) {
    const path = `/v1/groups/${encodeURIComponent(rollback)}/rollback`;
    return await make(context, path, { revision: revision ?? null }, { yes, dryRun });
  }
  const wanted = await read(context, file ?? '');
  if (wanted === null) return EXIT.configuration;
  await warnOfMissingDisks(context, wanted);
  return await make(context, '/v1/apply', { ...wanted, prune, cutOff }, { yes, dryRun });
}

async function read(context: CommandContext, file: string): Promise<WantedGroups | null> {
  const text = await readConfigText(file);
  const { data } = await context.client.get<readonly MemberStatus[]>('/v1/members');
  const nodes = data.map(({ node }) => node);
  const namesTimeouts = valueAt(new Source(file, text).value, 'timeouts') !== undefined;
  const snapshot = namesTimeouts
    ? await context.client.get<ClusterSnapshot>('/v1/plan/snapshot')
    : null;
  const { wanted, faults } = checkGroupsFile(
    file,
    text,
    nodes,
    snapshot?.data.state.timing?.wanted,
  );
  if (context.json && wanted === null) context.printJson({ ok: false, faults });
  else if (!context.json) context.print(renderFaults(context.terminal, faults));
  return wanted;
}

/** Only warns, because a node that only votes needs no disk. */
async function warnOfMissingDisks(context: CommandContext, { groups, volumes = [] }: WantedGroups) {
  const disks = await knownDisks();
  const named = [
    ...groups.flatMap(({ group, resources }) =>
      resources.map((one) => ({ ...one, name: `group ${group}, resource ${one.name}` })),
    ),
    ...volumes.map(({ volume, disk }) => ({ ...disk, name: `volume ${volume}` })),
  ];
  const lines = named.flatMap(({ name, parameters: { identity, ...others } }) => {
    const namesDevice = Object.keys(others).some((key) => key.startsWith('device'));
    if (typeof identity !== 'string' || namesDevice || disks.has(identity)) return [];
    return `warning: ${name}: this machine has no disk ${identity}`;
  });
  if (lines.length > 0) context.progress([...lines, describeDisks(disks)].join('\n'));
}

/** Asks twice: first as a dry run, to print the changes, and then to make them. */
async function make(
  context: CommandContext,
  path: string,
  body: object,
  { yes, dryRun }: { readonly yes: boolean; readonly dryRun: boolean },
): Promise<ExitCode> {
  const asked = await context.client.post<ApplyAnswer>(path, { ...body, dryRun: true });
  const { changes } = asked.data;
  const { terminal } = context;
  if (!context.json) context.print(renderChanges(terminal, asked));
  if (dryRun || changes.length === 0) {
    if (context.json) context.printJson(asked);
    return EXIT.ok;
  }
  const answer = await context.client.post<ApplyAnswer>(path, { ...body, yes });
  const later = answer.data.changes.some(
    ({ subject, interrupts, what }) => subject === 'group' && interrupts && what === 'change',
  );
  const line = later
    ? 'done; the cluster now restarts the running groups that changed, one after the other'
    : 'done; `holdfast status` shows which groups are served';
  return printResult(context, answer, [line]);
}

function renderChanges(
  terminal: Terminal,
  { data: { changes } }: Answer<ApplyAnswer>,
): readonly string[] {
  if (changes.length === 0) return ['nothing differs'];
  const marks = { create: '+', change: '~', delete: '-' } as const;
  return changes.flatMap(({ subject, name, what, words, definitions, interrupts }) => {
    const values = definitions ? changedValues(definitions.before, definitions.after) : [];
    return [
      `${marks[what]} ${subject} ${name}${interrupts ? paint(terminal, 'red', '  INTERRUPTS SERVICE') : ''}`,
      ...(values.length > 0 ? values : words).map((line) => `    ${line}`),
    ];
  });
}
