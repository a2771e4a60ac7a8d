/** `holdfast mirror replace`, `trust`, `verify` and `delete`. The daemon acts (`orders/mirror-commands.ts`). */
import { hasLegs } from '../../cluster/mirror.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { HoldfastError } from '../../lib/error.ts';
import { sizeText } from '../../lib/size.ts';
import type { MirrorAnswer, RequestOf, TrustAnswer } from '../../operator/api/operator.ts';
import { type CommandContext, printResult } from '../command.ts';
import { confirm } from '../confirm.ts';
import type { ExitCode } from '../exit-codes.ts';
import type { Lines } from '../render/terminal.ts';

type Named = { readonly resource?: string };

const LOOK_EVERY_MS = 500;
const PROGRESS_STEP_PERCENT = 5;

/** For `cluster recover` and `cluster restore`, which make all legs stale. */
export function renderTrustSteps({ groups }: Pick<ClusterState, 'groups'>): Lines {
  const commands = Object.values(groups).flatMap(({ definition: { group, resources } }) => {
    const mirrors = resources.filter(hasLegs);
    const option = (name: string) => (mirrors.length > 1 ? ` --resource ${name}` : '');
    return mirrors.map(({ name }) => `  holdfast mirror trust ${group} NODE${option(name)}`);
  });
  if (commands.length === 0) return [];
  return [
    'A mirror serves again only when you name its newest leg, where it ran last:',
    ...commands,
  ];
}

export async function replace(
  context: CommandContext,
  group: string,
  node: string,
  { resource, device }: Named & { readonly device?: string },
): Promise<ExitCode> {
  const input = { group, resource, node, device };
  const answer = await context.client.call('replaceLeg', input);
  const { legs, source, dataBytes, isReplicated } = answer.data;
  const content = isReplicated ? 'the database' : sizeText(dataBytes);
  return printResult(context, answer, [
    `${legs[node]} is the new leg of ${node}; an earlier disk is no longer used`,
    `${source} copies ${content} to it; \`holdfast status\` shows the progress`,
    ...(device === undefined ? [] : [`write this path into \`legs\` in your file of ${group} too`]),
  ]);
}

/** @throws {HoldfastError} NOT_CONFIRMED, before anything is changed */
export async function trust(
  context: CommandContext,
  group: string,
  node: string,
  { resource, incomplete, yes }: Named & { readonly incomplete?: boolean; readonly yes?: boolean },
): Promise<ExitCode> {
  const input = { group, resource, node, incomplete };
  const consequences = consequencesOf((await context.client.call('trustLeg', input)).data);
  if (yes) for (const text of consequences) context.notice(text);
  else await confirm(group, `Trust the leg of ${node}?`, consequences);
  const answer = await context.client.call('trustLeg', { ...input, yes: true });
  const other = otherNode(answer.data);
  return printResult(context, answer, [
    `the leg of ${node} is current, so ${group} may start there; \`holdfast status\` shows the result`,
    answer.data.isOtherLegFound
      ? `the leg of ${other} gets a full copy`
      : `if ${other} comes back with another disk, run \`holdfast mirror replace ${group} ${other}\``,
  ]);
}

const STATE_TEXTS: Readonly<Record<TrustAnswer['was'], string>> = {
  current: 'is current, as far as the cluster knows.',
  stale: 'may lack acknowledged writes.',
  incomplete: 'holds a mixture of old and new data, so check its file system.',
  'rolled-back':
    'has been an old snapshot. It is damaged if that was taken during a copy, or if a restore is still under way.',
  unknown: 'is unknown to the cluster. It may be old, or the target of an unfinished copy.',
};

const TEXTS_OF_DATABASE: typeof STATE_TEXTS = {
  ...STATE_TEXTS,
  incomplete: 'has been the target of an unfinished copy, so check its data.',
  'rolled-back': 'has been restored or upgraded. It is damaged if that is still under way.',
};

function consequencesOf(answer: TrustAnswer): Lines {
  const { source, legs, was, isReplicated } = answer;
  const other = otherNode(answer);
  return [
    `${legs[source]} on ${source} ${(isReplicated ? TEXTS_OF_DATABASE : STATE_TEXTS)[was]}`,
    `All writes that only the leg of ${other} has are lost for good, because that leg is overwritten.`,
  ];
}

function otherNode({ legs, source }: MirrorAnswer): string {
  return Object.keys(legs).find((node) => node !== source) ?? source;
}

/** @throws {HoldfastError} MIRROR_LEGS_DIFFER, MIRROR_NOT_PAIRED */
export async function verify(
  context: CommandContext,
  group: string,
  { resource, repair = false }: Named & { readonly repair?: boolean },
): Promise<ExitCode> {
  const ask = (step: RequestOf<'verifyMirror'>['step']) =>
    context.client.call('verifyMirror', { group, resource, step });
  let answer = await ask('begin');
  while (!answer.data.isDone) {
    const { doneBytes, dataBytes } = answer.data;
    const steps = Math.floor((100 * doneBytes) / dataBytes / PROGRESS_STEP_PERCENT);
    context.progress(`compared ${steps * PROGRESS_STEP_PERCENT} % of ${sizeText(dataBytes)}`);
    await context.clock.after(LOOK_EVERY_MS);
    answer = await ask('look');
  }
  const { source, dataBytes, regionBytes, differingRegions, firstDifference } = answer.data;
  if (differingRegions === 0)
    return printResult(context, answer, [`the legs are equal in all ${sizeText(dataBytes)}`]);
  const regions = `${differingRegions} ${differingRegions === 1 ? 'region' : 'regions'}`;
  const detail = `the legs differ in ${regions} of ${sizeText(regionBytes)}, first at byte ${firstDifference}`;
  if (!repair) throw new HoldfastError('MIRROR_LEGS_DIFFER', { group, detail });
  return printResult(context, await ask('repair'), [
    detail,
    `${source} copies all data to the other leg; \`holdfast status\` shows the progress`,
    'verify again afterwards, because a copy does not heal every bad sector',
  ]);
}

/** @throws {HoldfastError} NOT_CONFIRMED, before anything is changed */
export async function deleteMirror(
  context: CommandContext,
  group: string,
  { resource, yes }: Named & { readonly yes?: boolean },
): Promise<ExitCode> {
  if (!yes) {
    const { data } = await context.client.call('deleteMirror', { group, resource });
    await confirm(group, `Delete ${group}/${data.resource}?`, [
      'The cluster forgets which disks are the legs of this mirror, and which of them are current.',
      `${group} then no longer starts on their data. If only a path in the definition is wrong, correct it instead.`,
    ]);
  }
  const answer = await context.client.call('deleteMirror', { group, resource, yes: true });
  const { resource: name, current } = answer.data;
  const undo = `to use their data again, run \`holdfast mirror trust ${group} ${current[0] ?? 'NODE'}\``;
  return printResult(context, answer, [
    `${group}/${name} is deleted, and its disks are unchanged; ${undo}`,
    `next: holdfast mirror create ${group}`,
  ]);
}
