/** The type `steps`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { absolutePath, userName, words } from '../../values.ts';
import { environment, probe } from '../values.ts';

export const stepsSchema = z.strictObject({
  start: words,
  stop: words.optional(),
  user: userName.optional(),
  directory: absolutePath.optional(),
  environment: environment.optional(),
  'environment-file': absolutePath.optional(),
  monitor: probe.optional(),
});

export const manifest: Manifest = {
  summary: 'One-shot commands that leave no process running.',
  class: 'application',
  claims: [],
  schema: stepsSchema,
  perNode: ['start', 'stop', 'user', 'directory', 'environment', 'environment-file', 'monitor'],
  timeouts: seconds({ start: 30, stop: 15, interval: 5, monitor: 5 }),
  descriptions: {
    start: 'Runs once when the group starts. Exit status 0 means started.',
    stop: 'Undoes `start`. Runs once when the group stops.',
    directory: 'The working directory.',
    monitor: 'Checks that the effect of `start` is still there.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).StepsAgent(tools),
};
