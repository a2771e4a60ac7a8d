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
  parseCidr,
  parseDuration,
  parsed,
  parsedDuration,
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

const hold = parsedDuration(
  (value) => {
    if (value === false) return value;
    const holdMs = parseDuration(value);
    return holdMs !== null && holdMs <= LONGEST_HOLD_MS ? holdMs : null;
  },
  'false, or a duration of at most 2min',
  ['string', 'boolean'],
);

/** `checkPrefix` says whether it may lack its prefix length. */
const floatingAddress = parsed((value) => {
  if (typeof value !== 'string') return null;
  const address = cidr.safeParse(withPrefix(value)).data ?? null;
  return value.includes('/') ? address : (parseCidr(address)?.address ?? null);
}, 'an address with its prefix length, such as 192.0.2.10/24');

/** An address without a prefix length gets that of a single host. */
function withPrefix(address: string): string {
  return address.includes('/') ? address : `${address}/${address.includes(':') ? 128 : 32}`;
}

type Given = { readonly address: string; readonly routed?: boolean | undefined };

/** A shorter prefix on a routed address would give the owner a route that bypasses the router to that network. */
function checkPrefix({ address, routed }: Given, context: z.RefinementCtx): void {
  const [host = '', length] = address.split('/');
  const refuse = (message: string) =>
    context.addIssue({ code: 'custom', path: ['address'], message });
  if (!routed && length === undefined) refuse(`expected ${floatingAddress.description}`);
  else if (routed && withPrefix(address) !== withPrefix(host))
    refuse(`expected ${host} without a prefix length, because it is routed`);
}

function refuseArpKeys(given: Given, context: z.RefinementCtx): void {
  for (const key of ['on', 'duplicate-check'].filter((key) => given.routed && key in given)) {
    const message = `\`${key}\` relies on ARP, which a routed address does not use; remove it`;
    context.addIssue({ code: 'custom', message });
  }
}

function refuseGatewayOnLoopback(
  { device, gateway }: Partial<Record<'device' | 'gateway', unknown>>,
  context: z.RefinementCtx,
): void {
  if (device !== 'lo' || gateway === undefined) return;
  const message =
    'the `gateway` is asked through the `device`, and lo reaches none; remove one of them';
  context.addIssue({ code: 'custom', message });
}

export const floatingIpSchema = z
  .strictObject({
    address: floatingAddress,
    routed: z.boolean().optional(),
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
  .superRefine(oneFamily)
  .superRefine(checkPrefix)
  .superRefine(refuseGatewayOnLoopback)
  .superRefine(refuseArpKeys)
  .overwrite((given) => ({ ...given, address: withPrefix(given.address) }));

export const manifest: Manifest = {
  summary: 'A floating (virtual) IP address that moves with the group.',
  class: 'address',
  claims: [{ parameter: 'address', kind: 'IP address' }],
  schema: floatingIpSchema,
  perNode: ['device', 'gateway'],
  refersTo: { on: 'virtual-mac' },
  timeouts: seconds({ start: 5, stop: 5, interval: 1, monitor: 3 }),
  descriptions: {
    routed:
      'A load balancer, BGP or a provider delivers the address, without ARP. It then has no prefix length.',
    device:
      'The network interface. Default: the one in the same network, or with `routed` that of the default route.',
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
