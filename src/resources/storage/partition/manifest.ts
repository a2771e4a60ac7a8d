/** The type `partition`. */

import { z } from 'zod';
import { DISK_TYPES } from '../../../cluster/definition.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import { name } from '../../values.ts';
import { matching, size } from '../values.ts';

export const partitionSchema = z.strictObject({
  disk: name,
  number: z.int().min(1).max(128),
  uuid: matching(
    /^[0-9a-fA-F]{8}-[0-9a-fA-F-]{2,27}$/,
    'the PARTUUID that `blkid` prints',
  ).optional(),
  size: size.optional(),
});

export const manifest: Manifest = {
  summary: 'A partition of a shared disk.',
  class: 'mount',
  claims: [],
  schema: partitionSchema,
  refersTo: { disk: DISK_TYPES },
  timeouts: seconds({ start: 30, stop: 15, interval: 30, monitor: 20 }),
  descriptions: {
    number: 'The number in the partition table.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).PartitionAgent(tools),
};
