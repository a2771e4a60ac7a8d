/** The type `systemd`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { probe, progressSource } from '../values.ts';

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
  summary: 'A systemd unit.',
  class: 'application',
  claims: [{ parameter: 'unit', kind: 'unit' }],
  schema: systemdSchema,
  perNode: ['readiness', 'monitor'],
  timeouts: seconds({ start: 60, stop: 30, interval: 2, monitor: 10 }),
  descriptions: {
    unit: 'The systemd unit. Disable it on every node.',
  },
  provesStop: true,
  createAgent: async (tools) => new (await import('./agent.ts')).SystemdAgent(tools),
};
