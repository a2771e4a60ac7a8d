/** The type `volume-group`. */

import { z } from 'zod';
import { DISK_TYPES } from '../../../cluster/definition.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import { name } from '../../values.ts';
import { lvmName } from '../values.ts';

export const volumeGroupSchema = z.strictObject({
  vgname: lvmName,
  disks: z.array(name, 'expected a list of resources, such as [disk-a, disk-b]').min(1),
});

export const manifest: Manifest = {
  summary: 'An LVM volume group on shared disks.',
  class: 'mount',
  claims: [{ parameter: 'vgname', kind: 'volume group' }],
  schema: volumeGroupSchema,
  refersTo: { disks: [...DISK_TYPES, 'partition', 'luks'] },
  timeouts: seconds({ start: 60, stop: 30, interval: 30, monitor: 20 }),
  descriptions: {
    vgname: 'The name of the volume group in LVM.',
    disks: 'The resources that hold all its physical volumes. Default: the unused ones before it.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).VolumeGroupAgent(tools),
};
