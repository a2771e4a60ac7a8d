/** The type `bind`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { name } from '../../values.ts';
import { matching, mountPoint } from '../values.ts';

export const bindSchema = z.strictObject({
  filesystem: name,
  subdirectory: matching(
    /^(?!\/)(?!(.*\/)?\.\.(\/|$)).+$/,
    'a path inside the file system, such as www/uploads',
  ).optional(),
  directory: mountPoint,
});

export const manifest: Manifest = {
  summary: 'A bind mount of a directory on a shared file system.',
  class: 'mount',
  claims: [{ parameter: 'directory', kind: 'mount point' }],
  schema: bindSchema,
  refersTo: { filesystem: ['filesystem', 'volume'] },
  timeouts: seconds({ start: 15, stop: 15, interval: 2, monitor: 5 }),
  descriptions: {
    filesystem:
      'The filesystem or volume resource that holds the directory. Default: the nearest one before it.',
    subdirectory: 'The directory inside the file system. Default: its root.',
    directory: 'The mount point of the bind mount.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).BindAgent(tools),
};
