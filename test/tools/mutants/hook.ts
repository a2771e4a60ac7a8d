/**
 * Loads a mutant into any Node process that runs the sources:
 *
 *     HOLDFAST_MUTANT=no-lease node --import ./test/tools/mutants/hook.ts src/holdfast.js run …
 *
 * The hook changes the text while Node loads it. The files on disk stay as they are. Without the
 * variable it does nothing.
 */
import { registerHooks } from 'node:module';
import { fileURLToPath } from 'node:url';
import { mutatedFiles } from './catalogue.ts';

const name = process.env['HOLDFAST_MUTANT'];
if (name !== undefined) {
  const files = mutatedFiles(name);
  registerHooks({
    load(url, context, next) {
      const loaded = next(url, context);
      const source = url.startsWith('file:') ? files.get(fileURLToPath(url)) : undefined;
      return source === undefined ? loaded : { ...loaded, source };
    },
  });
}
