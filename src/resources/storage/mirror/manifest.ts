/** The parameters of a `mirror`. `docs/install/mirror.md` explains them. */
import { z } from 'zod';
import { isName } from '../../../cluster/name.ts';
import { isComposite } from '../../../lib/equal.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import { name, parsed, words } from '../../values.ts';

const LEG = /^([^=]+)=\/dev\/[^\0\s]+$/;

/** A file has a map, and a committed definition has the list that `legDevices` reads. */
const legs = parsed(
  (value) => {
    if (!isComposite(value)) return null;
    const written = Array.isArray(value)
      ? value.map(String)
      : Object.entries(value).map(([node, device]) => `${node}=${device}`);
    const nodes = written.map((leg) => LEG.exec(leg)?.[1] ?? '');
    const areTwo = nodes.length === 2 && nodes[0] !== nodes[1] && nodes.every(isName);
    return areTwo ? written.toSorted() : null;
  },
  'two nodes, each with its disk: { node1: /dev/disk/by-id/…, node2: /dev/disk/by-id/… }',
  { type: ['object', 'array'] },
);

export const beforeCopy = words.refine(
  ([program]) => program?.startsWith('/'),
  'expected an absolute path as the first word',
);

export const manifest: Manifest = {
  summary: 'Two local disks on two nodes that hold the same data. It needs no shared storage.',
  class: 'disk',
  // A label keeps two mirrors from using one disk.
  claims: [],
  schema: z.strictObject({
    legs,
    interconnect: name.optional(),
    encrypt: z.boolean().optional(),
    'before-copy': beforeCopy.optional(),
  }),
  timeouts: seconds({ start: 15, stop: 5, interval: 2, monitor: 4 }),
  descriptions: {
    legs: 'The disk of each of the two nodes that can run the group.',
    interconnect:
      'The interconnect that carries the data while it works. Default: the first by name.',
    encrypt:
      'Whether the data are encrypted between the nodes. Turn it off only for a private link. Default: true.',
    'before-copy':
      'A command that must succeed on the node of a stale leg before a copy overwrites that leg.',
  },
  createAgent: null,
};
