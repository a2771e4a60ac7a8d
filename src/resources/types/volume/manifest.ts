/** The type `volume`. */
import { z } from 'zod';
import type { Manifest } from '../../manifest.ts';
import { name } from '../../values.ts';

export const manifest: Manifest = {
  summary: 'The use of a volume, which several nodes have mounted.',
  class: 'mount',
  schema: z.strictObject({ volume: name }),
  timeouts: {
    startTimeoutMs: 15_000,
    stopTimeoutMs: 15_000,
    monitorIntervalMs: 2_000,
    monitorTimeoutMs: 5_000,
  },
  descriptions: {
    volume: 'The volume that holds the data of this group.',
  },
  createAgent: null,
};
