/**
 * What a daemon leaves with its guardian, so that the next daemon can adopt a group. With it, the next daemon needs
 * neither its log nor a majority. A newer release must still read this format, or an upgrade restarts the groups.
 */
import { z } from 'zod';
import { reasonSchema } from '../../cluster/command.ts';
import { groupDefinitionSchema } from '../../cluster/definition.ts';
import { counter, epoch, list, name, table, text } from '../../lib/schema.ts';
import type { GroupResources } from '../../resources/run/group-resources.ts';
import type { GroupRun } from '../../resources/run/group-run.ts';
import { isCompletelyUp, restsAfterFailure, servesWithAll } from '../../resources/run/run-view.ts';
import type { Context } from '../context.ts';
import type { GroupContext } from '../effects.ts';

export const handoverSchema = z.object({
  node: name,
  nodeNumber: counter,
  volumeDirectories: table(text).optional(),
  /**
   * `definition` is what runs, also in the middle of an edit. `unmanaged` also covers the maintenance of the group, the
   * node or the cluster.
   */
  state: z.object({
    definition: groupDefinitionSchema,
    epoch,
    reason: reasonSchema,
    previousOwner: name.nullable(),
    foundClean: z.boolean().nullable(),
    unmanaged: list(name),
  }),
  /** As it was promised for this epoch. */
  awaitsDaemon: z.boolean(),
  /** The deadlines that the guardian holds may come from an extension. */
  isExtended: z.boolean(),
  /** An address is being repaired. The next daemon has the group frozen, and starts the addresses again. */
  isRepairing: z.literal(true).optional(),
  /** See `Inheritance` in `resources/run/run-types.ts`. */
  dispensable: list(name).optional(),
  idle: list(name).optional(),
  changed: list(name).optional(),
  /** The resources whose new probe has not succeeded yet. Missing: none. */
  unproven: list(name).optional(),
});
export type Handover = z.infer<typeof handoverSchema>;

/** The condition in which a group would wait for the next daemon. */
export type Stay = 'serving' | 'repairing' | 'frozen';

type Cover = {
  readonly isLapsed: boolean;
  readonly isExtended: boolean;
  /** A new daemon would come within an ordinary lease. */
  readonly isInTime: boolean;
  /** The guardian can keep the group frozen. */
  readonly freezes: boolean;
};

/**
 * The next daemon may adopt a group that is completely up, if the lease leaves it time to come. A group that the
 * guardian can keep frozen leaves it much more time. Null: the guardian tears the group down if this daemon ends.
 */
export function stayOf(
  { situation, isRepairing }: GroupRun,
  { isLapsed, isExtended, isInTime, freezes }: Cover,
): Stay | null {
  // A switch that reboots also begins a repair.
  if (freezes && isLapsed && servesWithAll(['started', 'suspending', 'suspended'], situation))
    return 'frozen';
  if (!isExtended && !isInTime) return null;
  // The next daemon takes a repair for a lapse, and a lapse would cost the group its extension.
  const mayRepair = isRepairing && freezes && !isExtended;
  if (mayRepair && servesWithAll(['started', 'repairing'], situation)) return 'repairing';
  return isCompletelyUp(situation) || restsAfterFailure(situation) ? 'serving' : null;
}

type Facts = Pick<Handover, 'state' | 'awaitsDaemon' | 'isExtended'> & {
  readonly context: GroupContext;
  readonly stay: Stay;
  readonly unproven: readonly string[];
};

export function handoverOf(
  { definitions, unmanaged, inheritance }: GroupResources,
  { context, state, stay, unproven, awaitsDaemon, isExtended }: Facts,
): Handover {
  const { node, nodeNumber, volumeDirectories } = context;
  return {
    node,
    nodeNumber,
    ...(volumeDirectories && { volumeDirectories }),
    state: { ...state, definition: { ...state.definition, resources: definitions }, unmanaged },
    ...inheritance,
    ...(unproven.length > 0 && { unproven }),
    awaitsDaemon,
    isExtended,
    ...(stay === 'repairing' && { isRepairing: true }),
  };
}

/** Whether a new daemon could come within an ordinary lease after a crash. The timeouts may change within an epoch. */
export function comesBackInTime({
  comebackMs,
  config: { timeouts },
}: Context<'config' | 'comebackMs'>): boolean {
  return comebackMs < timeouts.leaseMs - timeouts.teardownMs - timeouts.heartbeatMs;
}
