/** The options of a network witness, each with its meaning and its default. Every command loads this file. */

export const WITNESS_OPTIONS = {
  listen: ['<[host:]port>', 'where the witness listens', '7401'],
  'data-directory': [
    '<path>',
    'the directory for its key and its records',
    '/var/lib/holdfast-witness',
  ],
  'max-clusters': ['<count>', 'take no new cluster beyond this number; 0: none', '1000'],
} as const;
