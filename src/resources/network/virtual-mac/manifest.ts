/** The type `virtual-mac`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { deviceName, duration, macAddress } from '../../values.ts';

export const virtualMacSchema = z.strictObject({
  parent: deviceName,
  mac: macAddress.optional(),
  'link-grace': duration.optional(),
});

export const manifest: Manifest = {
  summary: 'A MAC address that moves with the group.',
  class: 'address',
  claims: [{ parameter: 'mac', kind: 'MAC address' }],
  schema: virtualMacSchema,
  perNode: ['parent'],
  timeouts: seconds({ start: 5, stop: 5, interval: 1, monitor: 3 }),
  descriptions: {
    parent: 'The network interface that carries the virtual MAC.',
    mac: 'The MAC address. Default: derived from cluster, group and name.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).VirtualMacAgent(tools),
};
