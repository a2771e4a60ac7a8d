/** The type `ocf`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { agentParameters } from '../values.ts';

export const ocfSchema = z.strictObject({
  agent: z
    .string()
    .regex(
      /^([\w-][\w.-]*:)?[\w-][\w.-]*$/,
      'expected PROVIDER:TYPE such as heartbeat:pgsql, or the name of an agent of your own',
    ),
  parameters: agentParameters.optional(),
  'check-level': z.int().min(0).max(100).optional(),
});

export const manifest: Manifest = {
  summary: 'A resource that an OCF agent manages.',
  class: 'application',
  claims: [],
  schema: ocfSchema,
  perNode: ['parameters'],
  timeouts: seconds({ start: 60, stop: 60, interval: 10, monitor: 20 }),
  descriptions: {
    agent: 'An OCF agent such as heartbeat:pgsql, or a program in /etc/holdfast/agents.',
    'check-level': 'The depth of the health check (OCF_CHECK_LEVEL).',
  },
  provesStop: true,
  createAgent: async (tools) => new (await import('./agent.ts')).OcfAgent(tools),
};
