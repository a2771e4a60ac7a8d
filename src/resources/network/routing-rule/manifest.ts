/** The type `routing-rule`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { ipAddress, network, parsed } from '../../values.ts';

const selector = parsed(
  (value) => (value === 'default' ? null : (ipAddress.or(network).safeParse(value).data ?? null)),
  'an address, or a network such as 198.51.100.0/24',
);

export const routingRuleSchema = z
  .strictObject({
    from: selector.optional(),
    to: selector.optional(),
    mark: z.int().min(1).max(4_294_967_295).optional(),
    table: z.int().min(1).max(4_294_967_295),
    priority: z.int().min(1).max(4_294_967_295).optional(),
  })
  .refine(
    ({ from, to, mark }) => (from ?? to ?? mark) !== undefined,
    'the rule would redirect all packets of the node; add `from`, `to` or `mark`',
  )
  .refine(
    ({ from, to }) => !from || !to || from.includes(':') === to.includes(':'),
    '`from` and `to` mix IPv4 and IPv6; write one rule for each',
  );

export const manifest: Manifest = {
  summary: 'A policy routing rule that moves with the group.',
  class: 'address',
  claims: [],
  schema: routingRuleSchema,
  timeouts: seconds({ start: 5, stop: 5, interval: 1, monitor: 3 }),
  descriptions: {
    from: 'The rule applies to packets from this address or network.',
    to: 'The rule applies to packets to this address or network.',
    mark: 'The rule applies to packets with this firewall mark.',
    priority: 'The kernel tries rules with lower numbers first. Default: 21200.',
  },
  createAgent: async () => new (await import('./agent.ts')).RoutingRuleAgent(),
};
