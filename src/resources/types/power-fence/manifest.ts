/**
 * The devices of a `power-fence` resource: which agent switches off which node, in which order, with which
 * timeouts. Passwords are refused, because the replicated log keeps every definition.
 */
import { z } from 'zod';
import type { ResourceDefinition } from '../../../cluster/definition.ts';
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
  .transform((given) =>
    Object.fromEntries(Object.entries(given).map(([key, value]) => [key, String(value)])),
  );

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
  const named = [parameters['devices']].flat().map((one) => JSON.parse(String(one)).node);
  return nodes.filter((node) => !named.includes(node));
}
