/**
 * What a daemon leaves with its guardian, so that the next daemon can adopt a group. With it, the next daemon needs
 * neither its log nor a majority. A newer release must still read this format, or an upgrade restarts the groups.
 */
import { z } from 'zod';
import { reasonSchema } from '../../cluster/command.ts';
import { groupDefinitionSchema } from '../../cluster/definition.ts';
import { counter, epoch, list, name, table, text } from '../../lib/schema.ts';

export const handoverSchema = z.object({
  node: name,
  nodeNumber: counter,
  /** The reservation key and the virtual MACs follow from it. Missing: the cluster has no identity. */
  uniqueName: name.optional(),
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
  /** See `Inheritance` in `owner/run-types.ts`. */
  dispensable: list(name).optional(),
  idle: list(name).optional(),
  changed: list(name).optional(),
  /** The resources whose new probe has not succeeded yet. Missing: none. */
  unproven: list(name).optional(),
});
export type Handover = z.infer<typeof handoverSchema>;
