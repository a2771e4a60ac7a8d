/** Decides whether a group would wait for the next daemon, and makes its handover (`handover.ts`). */
import type { GroupDefinition } from '../../cluster/definition.ts';
import type { GroupResources } from '../../owner/group-resources.ts';
import type { GroupRun } from '../../owner/group-run.ts';
import { isCompletelyUp, restsAfterFailure, servesWithAll } from '../../owner/run-view.ts';
import type { Context } from '../context.ts';
import type { GroupContext } from '../effects.ts';
import type { Handover } from './handover.ts';

/** The condition in which a group would wait for the next daemon. */
export type HandoverCondition = 'serving' | 'repairing' | 'frozen';

type LeaseFacts = {
  readonly isLapsed: boolean;
  readonly isExtended: boolean;
  /** A new daemon would come within an ordinary lease. */
  readonly isInTime: boolean;
  /** The guardian can keep the group frozen. */
  readonly freezes: boolean;
};

/** This daemon's agents know all that runs of the group. */
export function isInCharge({ situation: { adoption }, phase }: GroupRun): boolean {
  return !adoption.isRunning && !adoption.hasFailed && phase !== 'down';
}

/**
 * The next daemon may adopt a group that is completely up, if the lease leaves it time to come. A group that the
 * guardian can keep frozen leaves it much more time. Null: the guardian tears the group down if this daemon ends.
 */
export function handoverConditionOf(
  { situation, isRepairing }: GroupRun,
  { isLapsed, isExtended, isInTime, freezes }: LeaseFacts,
): HandoverCondition | null {
  // A switch that reboots also begins a repair.
  if (freezes && isLapsed && servesWithAll(['started', 'suspending', 'suspended'], situation))
    return 'frozen';
  if (!isExtended && !isInTime) return null;
  // The next daemon takes a repair for a lapse, and a lapse would cost the group its extension.
  const mayRepair = isRepairing && freezes && !isExtended;
  if (mayRepair && servesWithAll(['started', 'repairing'], situation)) return 'repairing';
  return isCompletelyUp(situation) || restsAfterFailure(situation) ? 'serving' : null;
}

/** How the epoch began. */
export type Origin = Pick<Handover['state'], 'epoch' | 'reason' | 'previousOwner' | 'foundClean'>;

type Facts = Pick<Handover, 'awaitsDaemon' | 'isExtended'> & {
  readonly origin: Origin;
  readonly definition: GroupDefinition;
  readonly context: GroupContext;
  readonly condition: HandoverCondition;
  readonly unproven: readonly string[];
};

export function handoverOf(
  { definitions, unmanaged, inheritance }: GroupResources,
  { context, origin, definition, condition, unproven, awaitsDaemon, isExtended }: Facts,
): Handover {
  const { node, nodeNumber, uniqueName, volumeDirectories } = context;
  return {
    node,
    nodeNumber,
    ...(uniqueName !== undefined && { uniqueName }),
    ...(volumeDirectories && { volumeDirectories }),
    state: { definition: { ...definition, resources: definitions }, ...origin, unmanaged },
    ...inheritance,
    ...(unproven.length > 0 && { unproven }),
    awaitsDaemon,
    isExtended,
    ...(condition === 'repairing' && { isRepairing: true }),
  };
}

/** Whether a new daemon could come within an ordinary lease after a crash. The timeouts may change within an epoch. */
export function comesBackInTime({
  comebackMs,
  config: { timeouts },
}: Context<'config' | 'comebackMs'>): boolean {
  return comebackMs < timeouts.leaseMs - timeouts.teardownMs - timeouts.heartbeatMs;
}
