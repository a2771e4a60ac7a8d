/** The type `filesystem`. */

import { z } from 'zod';
import { DISK_TYPES } from '../../../cluster/definition.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import { filesystemType, mountOptions } from '../mount-options.ts';
import { matching, mountPoint, place } from '../values.ts';

const uuid = matching(
  /^[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}$/,
  'the UUID that `blkid` prints',
);

export const filesystemSchema = z.strictObject({
  ...place,
  directory: mountPoint,
  fstype: filesystemType.optional(),
  uuid: uuid.optional(),
  options: mountOptions.optional(),
  'write-probe': z.boolean().optional(),
});

export const manifest: Manifest = {
  summary: 'A journaled file system that only the owner mounts.',
  class: 'mount',
  claims: [{ parameter: 'directory', kind: 'mount point' }],
  schema: filesystemSchema,
  refersTo: { disk: [...DISK_TYPES, 'partition', 'volume-group', 'luks'] },
  timeouts: seconds({ start: 60, stop: 15, interval: 2, monitor: 5 }),
  descriptions: {
    directory: 'The mount point. A symbolic link on the way must belong to root.',
    fstype:
      'ext4, xfs, ext3, or btrfs on one device. Default: what the disk has; `disk prepare` makes ext4.',
    options: 'Mount options. They must keep the journal and write barriers on.',
    'write-probe': 'The health check also writes and syncs a file.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).FilesystemAgent(tools),
};
