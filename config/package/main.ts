/**
 * `npm run build [-- DIRECTORY]`: the bundled program, into `dist/` or wherever else.
 * `npm run package [-- DIRECTORY]`: a release, into the same place.
 */
import { resolve } from 'node:path';
import { bundle, packageVersion, root } from './bundle.ts';

const [what = 'build', directory = resolve(root, 'dist')] = process.argv.slice(2);
const version = packageVersion();
const outDirectory = resolve(directory);
if (what === 'package') {
  // Loaded late: the image's build context has no `test` folder.
  const { buildRelease } = await import('./release.ts');
  process.exitCode = (await buildRelease({ version, outDirectory })) ? 0 : 1;
} else {
  await bundle({ version, outDirectory });
  console.log(`holdfast ${version}: ${outDirectory}`);
}
