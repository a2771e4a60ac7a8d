/** The parameters of a `replicated`. `docs/install/replicated.md` explains them. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { plainPath } from '../../services/manifest.ts';
import { name } from '../../values.ts';
import { beforeCopy } from '../mirror/manifest.ts';

export const manifest: Manifest = {
  summary:
    'A PostgreSQL database on the local disks of two nodes. The second node runs a synchronous standby.',
  class: 'disk',
  claims: [{ parameter: 'directory', kind: 'mount point' }],
  schema: z.strictObject({
    directory: plainPath,
    nodes: z
      .array(name)
      .refine((nodes) => nodes.length === 2 && nodes[0] !== nodes[1], 'expected two nodes'),
    interconnect: name.optional(),
    'before-copy': beforeCopy.optional(),
  }),
  timeouts: seconds({ start: 15, stop: 5, interval: 2, monitor: 4 }),
  descriptions: {
    directory:
      'A local directory on both nodes. The `directory` of one `postgresql` lies inside it.',
    nodes: 'The two nodes that can run the group.',
    interconnect:
      'The interconnect that carries the WAL while it works. Default: the first by name.',
    'before-copy':
      'A command that must succeed on the node of a stale leg before a copy overwrites that leg.',
  },
  createAgent: null,
};
