/** Refuses changes that cannot all be made, before the first of them is committed. */
import type { Command } from '../../cluster/command.ts';
import { faultOfNewNames, newDiskClaims } from '../../cluster/disk-names.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { type Change, tryChanges } from '../../cluster/wanted/wanted.ts';
import type { Runtime } from '../../daemon/runtime.ts';
import { HoldfastError } from '../../lib/error.ts';
import { type OperatorContext, stateOf } from '../context.ts';
import { disks } from '../status/questions.ts';
import { refusal } from './order.ts';

/** Each change is checked against all groups. Heartbeats get their turn after this many. */
export const TRIED_AT_ONCE = 32;

/** Tries all changes on a copy of the state that they were planned on, so that a bad one stops the whole request. */
export async function refuseImpossible(
  runtime: Runtime,
  before: ClusterState,
  changes: readonly Change[],
): Promise<void> {
  let state = before;
  for (let at = 0; at < changes.length; at += TRIED_AT_ONCE) {
    if (at > 0) await runtime.world.clock.after(0);
    const tried = tryChanges(state, changes.slice(at, at + TRIED_AT_ONCE));
    if (tried.refused !== null) throw refusal(tried.refused, { name: tried.refused.name });
    state = tried.state;
  }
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
