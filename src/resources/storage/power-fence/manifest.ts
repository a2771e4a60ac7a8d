/**
 * The devices of a `power-fence` resource: which agent switches off which node, in which order, with which
 * timeouts. Passwords are refused, because the replicated log keeps every definition.
 */
import { z } from 'zod';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
import { mapValues } from '../../../lib/map.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import { duration, name } from '../../values.ts';

export const PASSWORDS = ['passwd', 'password', 'snmp_priv_passwd'];

const options = z
  .record(
    z.string().regex(/^[A-Za-z][\w-]*$/, 'expected the name of an option of the agent'),
    z.union([z.string().regex(/^[^\n\r]*$/, 'expected one line'), z.number(), z.boolean()]),
  )
  .refine((given) => !('action' in given), 'Holdfast sets the option `action`; remove it')
  .refine(
    (given) => !PASSWORDS.some((word) => word in given),
    'every node would keep this password in its history; use `passwd_script`',
  )
  .transform((given) => mapValues(given, String));

const device = z
  .strictObject({
    node: name,
    program: z
      .string()
      .regex(/^(fence_[\w-]+|\/[^\0\n]+)$/, 'expected fence_NAME, or an absolute path'),
    options: options.default({}),
    level: z.int().min(1).max(9).default(1),
    delay: duration.optional(),
    retries: z.int().min(0).max(10).default(1),
    'retry-delay': duration.default(1_000),
    timeout: duration.default(20_000),
    verify: z.boolean().default(true),
  })
  .transform(({ delay, 'retry-delay': retryDelayMs, timeout: timeoutMs, ...plain }) =>
    JSON.stringify({ ...plain, delayMs: delay ?? 0, retryDelayMs, timeoutMs }),
  );

export const powerFence = z.strictObject({
  action: z.enum(['off', 'reboot']).optional(),
  policy: z.enum(['required', 'best-effort']).optional(),
  devices: z.array(device).min(1, 'expected at least one device'),
});

/** A failover from these nodes would always fail, because no device can switch them off. */
export function nodesWithoutDevice(
  { type, parameters }: ResourceDefinition,
  nodes: readonly string[],
): readonly string[] {
  if (type !== 'power-fence' || parameters['policy'] === 'best-effort') return [];
  const named = [parameters['devices']]
    .flat()
    .map((deviceJson) => JSON.parse(String(deviceJson)).node);
  return nodes.filter((node) => !named.includes(node));
}

export const manifest: Manifest = {
  summary: 'STONITH: powers off a former owner that has not confirmed that it stopped the group.',
  // Clients do not see it. The run still lets it wait for the old lease.
  class: 'mount',
  claims: [],
  schema: powerFence,
  timeouts: seconds({ start: 120, stop: 5, interval: 60, monitor: 5 }),
  descriptions: {
    action: 'Whether the machine stays off, or is switched on again.',
    policy: 'With best-effort, the group starts even if all devices fail.',
    devices: 'The fence devices (BMCs or PDUs) of all members.',
    'devices.node': 'The node that this device switches off.',
    program: 'A program of fence-agents, such as fence_ipmilan.',
    'devices.options': 'The options of the program. Use passwd_script for a password.',
    'devices.level': 'Lower levels are tried first. All devices of a level must succeed.',
    delay: 'The pause before the first attempt.',
    retries: 'The number of further attempts.',
    'retry-delay': 'The pause before each further attempt.',
    'devices.timeout': 'The limit for one run of the program.',
    verify: 'Reads the power state back, instead of trusting the exit status.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).PowerFenceAgent(tools),
};
