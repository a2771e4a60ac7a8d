/** The type `luks`. */

import { z } from 'zod';
import { DISK_TYPES } from '../../../cluster/definition.ts';
import { type Manifest, seconds } from '../../manifest.ts';
import { absolutePath } from '../../values.ts';
import { matching, place } from '../values.ts';

const KEY_SOURCES = ['key-file', 'key-command', 'key-keyring'] as const;

export const luksSchema = z
  .strictObject({
    ...place,
    'key-file': absolutePath.optional(),
    'key-command': z.array(z.string(), 'expected a list of words').min(1).optional(),
    'key-keyring': matching(/^\w[\w:.@/-]{0,127}$/, 'the description of a key').optional(),
  })
  .refine(
    (given) => KEY_SOURCES.filter((key) => given[key] !== undefined).length === 1,
    'the key needs exactly one source; set one of `key-file`, `key-command` and `key-keyring`',
  );

export const manifest: Manifest = {
  summary: 'An encrypted device on a shared disk.',
  class: 'mount',
  claims: [],
  schema: luksSchema,
  perNode: ['key-file', 'key-command', 'key-keyring'],
  refersTo: { disk: [...DISK_TYPES, 'partition', 'volume-group'] },
  timeouts: seconds({ start: 60, stop: 15, interval: 5, monitor: 5 }),
  descriptions: {
    'key-file': 'A file with the key on each node, owned by root, mode 0600.',
    'key-command': 'A command that prints the key. A final newline counts as part of the key.',
    'key-keyring': 'The description of a key of type user in the user keyring of root.',
  },
  createAgent: async (tools) => new (await import('./agent.ts')).LuksAgent(tools),
};
