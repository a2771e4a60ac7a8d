/** The type `volume`. */
import { z } from 'zod';
import { type Manifest, seconds } from '../../manifest.ts';
import { name } from '../../values.ts';

export const manifest: Manifest = {
  summary: 'A dependency on a volume, which several nodes have mounted (experimental).',
  class: 'mount',
  claims: [],
  schema: z.strictObject({ volume: name }),
  timeouts: seconds({ start: 15, stop: 15, interval: 2, monitor: 5 }),
  descriptions: {
    volume: 'The volume that holds the data of this group.',
  },
  createAgent: null,
};
