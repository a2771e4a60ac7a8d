/** Refuses changes that cannot all be made, before the first of them is committed. */
import type { Command } from '../../cluster/command.ts';
import { faultOfNewNames, newDiskClaims } from '../../cluster/disk-names.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { type Change, tryChanges } from '../../cluster/wanted/wanted.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import { type OperatorContext, stateOf } from '../context.ts';
import { mapInSlices } from '../in-slices.ts';
import { disks } from '../status/questions.ts';
import { refusal } from './order.ts';

/** Tries all changes on a copy of the state that they were planned on, so that a bad one stops the whole request. */
export async function refuseImpossible(
  runtime: Runtime,
  before: ClusterState,
  changes: readonly Change[],
): Promise<void> {
  let state = before;
  const tryOut = (change: Change): void => {
    const tried = tryChanges(state, [change]);
    if (tried.refused !== null) throw refusal(tried.refused, { name: tried.refused.name });
    state = tried.state;
  };
  await mapInSlices(changes, tryOut, () => runtime.world.clock.after(0));
}

/** It asks all nodes, because this one need not see the disk. @throws HoldfastError DISK_SECOND_IDENTITY */
export async function refuseSecondNames(
  context: OperatorContext,
  commands: readonly Command[],
): Promise<void> {
  const { runtime } = context;
  const wanted = newDiskClaims(stateOf(runtime), commands);
  if (wanted.length === 0) return;
  const { data: nodes } = await disks(context, {});
  const detail = faultOfNewNames(
    stateOf(runtime),
    wanted,
    nodes.flatMap((node) => node.disks),
  );
  if (detail !== null) throw new HoldfastError('DISK_SECOND_IDENTITY', { detail });
}
