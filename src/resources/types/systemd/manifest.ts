/** The type `systemd`. */
import { z } from 'zod';
import type { Manifest } from '../../manifest.ts';
import { probe, progressSource } from '../../programs/values.ts';

export const systemdSchema = z.strictObject({
  unit: z
    .string()
    .regex(/^[\w:@.\\][\w:@.\\-]{0,254}$/, 'expected the name of a unit')
    .refine(
      (unit) => !/@(\.\w+)?$/.test(unit),
      'a template cannot start; name an instance after the @',
    ),
  progress: progressSource.optional(),
  readiness: probe.optional(),
  monitor: probe.optional(),
});

export const manifest: Manifest = {
  summary: 'A unit of systemd.',
  class: 'application',
  schema: systemdSchema,
  perNode: ['readiness', 'monitor'],
  timeouts: {
    startTimeoutMs: 60_000,
    stopTimeoutMs: 30_000,
    monitorIntervalMs: 2_000,
    monitorTimeoutMs: 10_000,
  },
  descriptions: {
    unit: 'The systemd unit. Disable it on every node.',
  },
  provesStop: true,
  createAgent: async (tools) => new (await import('./agent.ts')).SystemdAgent(tools),
};
