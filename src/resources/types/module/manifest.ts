/** The type `module`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { agentParameters } from '../../programs/values.ts';

export const moduleSchema = z.strictObject({
  module: z.string().regex(/^[\w-][\w.-]*$/, 'expected the name of a module, without its ending'),
  parameters: agentParameters.optional(),
});

export const manifest: Manifest = {
  summary: 'A resource of your own JavaScript agent.',
  class: 'application',
  claims: [],
  schema: moduleSchema,
  perNode: ['parameters'],
  timeouts: seconds({ start: 30, stop: 15, interval: 2, monitor: 5 }),
  descriptions: {
    module: 'The name of a module in /etc/holdfast/agents, without .js.',
  },
  createAgent: async (tools) => {
    const { OCF_PLACES } = await import('../ocf/program.ts');
    return new (await import('./agent.ts')).ModuleAgent({ ...tools, ...OCF_PLACES });
  },
};
