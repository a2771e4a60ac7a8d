/** The type `nfs-server`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { absolutePath, ipAddress } from '../../values.ts';

export const nfsServerSchema = z.strictObject({
  directory: absolutePath,
  address: ipAddress,
  threads: z.int().min(1).max(1_024).optional(),
  // The limits of the kernel's NFS server and of its lock manager.
  'grace-seconds': z.int().min(10).max(240).optional(),
});

export const manifest: Manifest = {
  summary: 'The NFS server of the kernel.',
  class: 'application',
  claims: [{ parameter: 'directory', kind: 'directory' }],
  schema: nfsServerSchema,
  timeouts: seconds({ start: 60, stop: 30, interval: 5, monitor: 10 }),
  descriptions: {
    directory:
      'Where the server remembers its clients: on a file system of the group, outside every export.',
    address: 'The floating IP that clients mount, without its prefix length.',
    threads: 'The number of server threads. Default: 8.',
    'grace-seconds': 'How long clients have to reclaim their locks. Default: 90.',
  },
  createAgent: async (tools) => {
    const applications = new (await import('../application/agent.ts')).ApplicationAgent(tools);
    return new (await import('./agent.ts')).NfsServerAgent({ ...tools, applications });
  },
};
