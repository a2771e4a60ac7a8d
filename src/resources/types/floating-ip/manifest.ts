/** The type `floating-ip`. */
import { z } from 'zod';
import type { Millis } from '../../../lib/ids.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import {
  cidr,
  deviceName,
  duration,
  ipAddress,
  name,
  oneFamily,
  oneOfDevices,
  parseDuration,
  parsed,
  parseEndpoint,
} from '../../values.ts';

/** A definition holds lists of words, so a port becomes a word. */
const port = parsed(
  (value) =>
    typeof value === 'object' ? null : (parseEndpoint(`h:${value}`)?.port.toString() ?? null),
  'a port from 1 to 65535',
  { type: 'integer' },
);

export const DEFAULT_HOLD_MS: Millis = 10_000;
/** By then, the usual clients have given up. */
const LONGEST_HOLD_MS: Millis = 120_000;

const hold = parsed(
  (value) => {
    if (value === false) return value;
    const holdMs = parseDuration(value);
    return holdMs !== null && holdMs <= LONGEST_HOLD_MS ? holdMs : null;
  },
  'false, or a duration of at most 2min',
  { type: ['string', 'number', 'boolean'] },
);

export const floatingIpSchema = z
  .strictObject({
    address: cidr,
    device: deviceName.optional(),
    on: name.optional(),
    gateway: ipAddress.optional(),
    'gateway-loss': z.enum(['report', 'move']).optional(),
    'link-grace': duration.optional(),
    'duplicate-check': z.boolean().optional(),
    'hold-clients': hold.optional(),
    ports: z.array(port).optional(),
  })
  .superRefine((given, context) => {
    if (given.on !== undefined) oneOfDevices(given, context);
  })
  .superRefine(oneFamily);

export const manifest: Manifest = {
  summary: 'A floating (virtual) IP address that moves with the group.',
  class: 'address',
  claims: [{ parameter: 'address', kind: 'IP address' }],
  schema: floatingIpSchema,
  perNode: ['device', 'gateway'],
  refersTo: { on: 'virtual-mac' },
  timeouts: seconds({ start: 5, stop: 5, interval: 1, monitor: 3 }),
  descriptions: {
    device:
      'The network interface. Default: the one on which the node has an address of the same network.',
    gateway: 'A node takes the group only if it can reach this gateway.',
    ports:
      'Each node checks that these TCP ports are free and open. Default: those of a service or probe.',
    'duplicate-check': 'Refuses a new address if another machine answers for it. Default: true.',
    'hold-clients':
      'How long new clients wait while the group starts or stops, before they are refused. Default: 10s.',
    'gateway-loss':
      'With move, the group goes to a node that has reached the gateway for 10 s. Default: report.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).FloatingIpAgent(tools),
};
