/** The first part of `holdfast disk grow`: the group's mirrors take their enlarged disks, in one restart. */
import { isMirror, mirrorOf } from '../../cluster/mirror.ts';
import type { GroupState } from '../../cluster/state.ts';
import { HoldfastError } from '../../lib/error.ts';
import { sizeText } from '../../lib/size.ts';
import { geometryOf } from '../../mirror/geometry.ts';
import type { MirrorGrowth } from '../../operator/api/operator.ts';
import { awaitResult } from '../../operator/results/await-result.ts';
import { groupRestarts } from '../../operator/results/goals.ts';
import { atOrBelow } from '../../resources/storage/devices.ts';
import { type CommandContext, stateOf } from '../command.ts';
import { confirm } from '../confirm.ts';

type Options = { readonly resource?: string; readonly yes?: boolean; readonly timeout: number };

/**
 * Returns one entry for each mirror at or below `resource`, or for each one of the group.
 *
 * @throws {HoldfastError} NOT_CONFIRMED before anything is changed; GROW_NOT_RUNNING, GROW_FAILED
 */
export async function growMirrors(
  context: CommandContext,
  { definition: { group, resources }, owner }: GroupState,
  { resource, yes, timeout }: Options,
): Promise<readonly MirrorGrowth[]> {
  const mirrors = (resource === undefined ? resources : atOrBelow([resource], resources)).filter(
    isMirror,
  );
  if (mirrors.length === 0) return [];
  if (owner === null)
    throw new HoldfastError('GROW_NOT_RUNNING', { detail: `${group} has no owner` });
  const ask = async (body: { resource: string; yes?: true }) =>
    (await context.client.call('growMirror', { group, ...body })).data;
  const plans: MirrorGrowth[] = [];
  for (const { name } of mirrors) plans.push(await ask({ resource: name }));
  const growing = plans.filter(grows);
  if (growing.length === 0) return plans;
  const consequences = [
    ...growing.map(
      (plan) =>
        `${plan.resource} can grow from ${sizeText(plan.fromBytes)} to ${sizeText(plan.toBytes)}.`,
    ),
    `That restarts ${group} once. The group then cannot fail over until the new space is copied to the other leg.`,
  ];
  if (yes) for (const text of consequences) context.notice(text);
  else await confirm(group, `Restart ${group}?`, consequences);
  const results: MirrorGrowth[] = [];
  for (const plan of plans)
    results.push(grows(plan) ? await ask({ resource: plan.resource, yes: true }) : plan);
  if (!results.some(grows)) return results;
  const { data } = await context.client.call('restartGroup', { group });
  await awaitResult(context, { wait: true, timeout }, groupRestarts(group, data.epoch));
  const state = await stateOf(context);
  for (const { resource: name, toBytes } of results) {
    const mirror = mirrorOf(state, { group, resource: name });
    if (mirror !== null && geometryOf(mirror).dataBytes >= toBytes) continue;
    const detail = `${name} has kept its size, because its legs were not known to be equal at the restart`;
    throw new HoldfastError('GROW_FAILED', { detail });
  }
  return results;
}

export function grows({
  fromBytes,
  toBytes,
}: Pick<MirrorGrowth, 'fromBytes' | 'toBytes'>): boolean {
  return toBytes > fromBytes;
}
