/**
 * Breaks one rule while the tests load the sources: HOLDFAST_MUTANT names the mutant. Without the
 * variable there is no plugin.
 *
 * Reaches only what vitest itself loads. Other processes need `hook.ts`.
 */
import type { Plugin } from 'vitest/config';
import { mutatedFiles } from './catalogue.ts';

export function mutantPlugins(name: string | undefined): Plugin[] {
  if (name === undefined) return [];
  const files = mutatedFiles(name);
  const textOf = (id: string): string | undefined => files.get(id.split('?')[0] ?? id);
  console.error(`HOLDFAST_MUTANT: the sources are broken on purpose (${name})`);
  return [
    {
      name: 'holdfast:mutant',
      enforce: 'pre',
      // vitest keeps what it transformed across runs, by a key that does not know the mutant.
      configureVitest: ({ defineCacheKeyGenerator }) =>
        defineCacheKeyGenerator(({ id }) => (textOf(id) === undefined ? null : false)),
      transform(_code, id) {
        const code = textOf(id);
        return code === undefined ? null : { code, map: null };
      },
    },
  ];
}
