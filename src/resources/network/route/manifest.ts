/** The type `route`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { deviceName, ipAddress, name, network, oneFamily, oneOfDevices } from '../../values.ts';

export const routeSchema = z
  .strictObject({
    destination: network,
    device: deviceName.optional(),
    on: name.optional(),
    gateway: ipAddress.optional(),
    source: ipAddress.optional(),
    metric: z.int().min(1).max(4_294_967_295).optional(),
    table: z.int().min(1).max(4_294_967_295).optional(),
  })
  .superRefine(oneOfDevices)
  .superRefine(oneFamily);

export const manifest: Manifest = {
  summary: 'A route that moves with the group.',
  class: 'address',
  claims: [],
  schema: routeSchema,
  perNode: ['device', 'gateway'],
  refersTo: { on: 'virtual-mac' },
  timeouts: seconds({ start: 5, stop: 5, interval: 2, monitor: 3 }),
  descriptions: {
    destination: 'Where the route leads.',
    gateway: 'The next hop.',
    source: 'The source address of packets on this route.',
    metric: 'The metric of the route. The lowest one wins.',
  },
  createAgent: async () => new (await import('./agent.ts')).RouteAgent(),
};
