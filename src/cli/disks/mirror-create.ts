/**
 * `holdfast mirror create` has the daemon label the disks, makes the storage stack on the new device, and starts the
 * group. Meanwhile the group is in maintenance up to the mirror, so it does not fail on a device without a file system.
 * That maintenance is also the sign that an interrupted command may go on.
 *
 * A `replicated` resource has nothing to format, so its group starts as soon as the directories have their labels.
 */
import type { ResourceDefinition } from '../../cluster/definition.ts';
import { hasLegs, isReplicated, legDevices, uncreatedMirrors } from '../../cluster/mirror.ts';
import { resolveGroup } from '../../cluster/parameters.ts';
import { groupOf } from '../../cluster/queries.ts';
import type { ClusterState, GroupState } from '../../cluster/state.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { NodeId } from '../../lib/ids.ts';
import { sizeText } from '../../lib/size.ts';
import { monotonicClock as clock } from '../../linux/clock.ts';
import { contentOf } from '../../linux/disk/format.ts';
import { ownMapName } from '../../linux/disk/map-names.ts';
import type { MirrorAnswer } from '../../operator/api/operator.ts';
import { awaitResult, type WaitOptions } from '../../operator/results/await-result.ts';
import { groupStarts, groupsSettle } from '../../operator/results/goals.ts';
import type { ActionContext } from '../../resources/agent.ts';
import { namesBelow } from '../../resources/storage/below.ts';
import { deviceAt } from '../../resources/storage/devices.ts';
import { deviceOfDisk } from '../../resources/storage/disk/whereabouts.ts';
import { planStack, StackMaker } from '../../resources/storage/prepare.ts';
import {
  type CommandContext,
  groupStatusOf,
  interruptible,
  printResult,
  snapshotOf,
  usage,
} from '../command.ts';
import type { ExitCode } from '../exit-codes.ts';
import { UNOWNED } from './disk-prepare.ts';

type CreateOptions = WaitOptions & {
  readonly format: boolean;
  readonly force?: boolean;
  readonly oneLeg?: boolean;
};

/** What the command needs from this machine. */
export type Formatting = {
  isRoot(): boolean;
  deviceOf(mirror: ResourceDefinition, context: ActionContext): Promise<string>;
  contentOf(device: string, signal: AbortSignal): Promise<readonly string[]>;
  makerFor(context: ActionContext): Pick<StackMaker, 'check' | 'make'>;
};

const STACK = { clock, deviceOf: deviceOfDisk };
const THIS_MACHINE: Formatting = {
  isRoot: () => process.getuid?.() === 0,
  deviceOf: (mirror, context) => deviceAt({ disk: mirror.name }, { ...context, ...mirror }, STACK),
  contentOf,
  makerFor: (context) => new StackMaker(STACK, context),
};

export function create(
  context: CommandContext,
  group: string,
  resource: string | undefined,
  options: CreateOptions,
): Promise<ExitCode> {
  return createOn(THIS_MACHINE, context, { group, resource }, options);
}

/** @throws {HoldfastError} MIRROR_*, DISK_NOT_EMPTY, PREPARE_FAILED, FORMAT_FAILED, USAGE */
export async function createOn(
  machine: Formatting,
  context: CommandContext,
  { group, resource }: { readonly group: string; readonly resource: string | undefined },
  options: CreateOptions,
): Promise<ExitCode> {
  const { answeredBy: node, data } = await snapshotOf(context);
  const known = groupOf(data.state, group);
  if (known === null) throw new HoldfastError('UNKNOWN_GROUP', { group });
  const mirrors = chooseMirrors(data.state, known, resource);
  const names = mirrors.map(({ name }) => name);
  const disks = mirrors.filter((mirror) => !isReplicated(mirror));
  const missing = uncreatedMirrors(data.state, known.definition);
  const { resources } = resolveGroup(known.definition, node);
  const steps = stepsAbove(names, resources);
  const formats = options.format && steps.length > 0;
  const others = missing.filter((name) => !names.includes(name));
  const local = { ...UNOWNED, group, node, resources };
  const { oneLeg = false } = options;
  if (oneLeg) checkPlace(machine, node, mirrors, 'to choose the leg of');
  if (formats) {
    if (others.length > 0)
      throw usage(`${group} also needs ${others.join(', ')}; name no mirror, to create them all`);
    checkPlace(machine, node, disks, 'to format');
    await interruptible((signal) => machine.makerFor({ ...local, signal }).check(steps));
  }
  const body = {
    source: formats || oneLeg ? node : null,
    maintenance: steps.length > 0,
    ...(oneLeg && { oneLeg }),
  };
  const toCreate = names.filter((name) => missing.includes(name));
  const created = await createAll(context, group, toCreate, body);
  const result = { ok: true, group, created, uuids: {} };
  if (others.length > 0)
    return printResult(context, result, [`next: holdfast mirror create ${group}`]);
  if (steps.length > 0)
    await awaitResult(context, { ...options, wait: true }, groupStarts(group), 0);
  if (steps.length > 0 && !formats) {
    const { owner } = await groupStatusOf(context, group);
    const devices = disks.map(({ name }) => `/dev/mapper/${ownMapName(group, name)}`).join(' and ');
    return printResult(context, result, [
      `${group} is in maintenance, and nothing is formatted`,
      `next: format ${devices} on ${owner}, and run \`holdfast start ${group}\``,
    ]);
  }
  if (formats) {
    const { owner } = await groupStatusOf(context, group);
    if (owner !== node) throw usage(`${group} is up on ${owner}; repeat the command there`);
    result.uuids = await interruptible(async (signal) => {
      for (const mirror of disks) {
        const device = await machine.deviceOf(mirror, { ...local, signal });
        checkEmpty(known, device, await machine.contentOf(device, signal), options);
      }
      const maker = machine.makerFor({ ...local, signal });
      return await maker.make(steps, ({ resource: { name }, makes }) =>
        context.progress(`${name}: ${makes}`),
      );
    });
    await context.client.call('startGroup', { group });
  }
  // Without anything to format, a group that was stopped stays so.
  const goal = formats ? groupStarts(group) : groupsSettle((each) => each.group === group);
  return printResult(context, result, [
    ...(await awaitResult(context, options, goal)),
    oneLeg
      ? secondLegText(group, node, mirrors)
      : `${group} can fail over when the first copy has ended; \`holdfast status\` shows its progress`,
  ]);
}

function secondLegText(group: string, own: NodeId, mirrors: readonly ResourceDefinition[]): string {
  const other = mirrors
    .flatMap((mirror) => [...legDevices(mirror).keys()])
    .find((node) => node !== own);
  const command = `holdfast mirror replace ${group} ${other}`;
  const when = mirrors.every(isReplicated)
    ? `the data on ${other} may be overwritten`
    : `the disk of ${other} is empty`;
  return `${group} has no redundancy; when ${when}, run \`${command}\``;
}

/** The mirrors that are not created yet. While the group is in maintenance up to a mirror, the others too. */
function chooseMirrors(state: ClusterState, known: GroupState, resource: string | undefined) {
  const { group, resources } = known.definition;
  const all = resources.filter(hasLegs);
  const named = all.filter(({ name }) => name === (resource ?? name));
  if (named.length === 0) {
    const detail = `${group} has no mirror ${resource ?? ''}`.trim();
    throw new HoldfastError('UNKNOWN_RESOURCE', { detail });
  }
  if (all.some(({ name }) => name === known.upTo)) return named;
  const missing = uncreatedMirrors(state, known.definition);
  const chosen = named.filter(({ name }) => missing.includes(name));
  if (chosen.length === 0) throw new HoldfastError('MIRROR_EXISTS', { group });
  return chosen;
}

/** The steps that write to no other disk than these mirrors. */
function stepsAbove(mirrors: readonly string[], resources: readonly ResourceDefinition[]) {
  const own: ResourceDefinition[] = [];
  for (const resource of resources) {
    const below = namesBelow(resource);
    const liesOnOwn = below.length > 0 && below.every((name) => own.some(isNamed(name)));
    if (liesOnOwn || mirrors.includes(resource.name)) own.push(resource);
  }
  return planStack(own);
}

const isNamed = (name: string) => (resource: ResourceDefinition) => resource.name === name;

function checkPlace(
  machine: Formatting,
  node: NodeId,
  mirrors: readonly ResourceDefinition[],
  purpose: string,
) {
  for (const mirror of mirrors) {
    const nodes = [...legDevices(mirror).keys()];
    if (!nodes.includes(node) || !machine.isRoot())
      throw usage(`${purpose} ${mirror.name}, run this command as root on ${nodes.join(' or ')}`);
  }
}

/** The daemon checks the disks of all mirrors before the first one gets a label. */
async function createAll(
  context: CommandContext,
  group: string,
  resources: readonly string[],
  body: { readonly source: NodeId | null; readonly oneLeg?: boolean },
): Promise<readonly MirrorAnswer[]> {
  for (const resource of resources.slice(1))
    await context.client.call('createMirror', { ...body, group, resource, dryRun: true });
  const created: MirrorAnswer[] = [];
  for (const resource of resources) {
    const { data } = await context.client.call('createMirror', { ...body, group, resource });
    const nodes = body.oneLeg ? data.source : Object.keys(data.legs).join(' and ');
    const content = data.isReplicated ? `the data of ${data.source}` : sizeText(data.dataBytes);
    context.progress(`${resource} is created: ${content}, on ${nodes}`);
    created.push(data);
  }
  return created;
}

function checkEmpty(
  { definition: { group }, servedEpoch }: GroupState,
  device: string,
  content: readonly string[],
  { force }: CreateOptions,
): void {
  if (content.length === 0) return;
  const hasServed = servedEpoch > 0;
  if (force && !hasServed) return;
  const keep = `to keep them, run \`holdfast start ${group}\``;
  const detail = `${device} holds data (${content.join(', ')}); ${keep}`;
  throw new HoldfastError(hasServed ? 'MIRROR_EXISTS' : 'DISK_NOT_EMPTY', { detail });
}
