/**
 * `npm run build [-- DIRECTORY]`: the bundled program, into `dist/` or wherever else.
 * `npm run package [-- DIRECTORY]`: a release, into the same place.
 * `main.ts npm DIRECTORY`: the bundle of the npm package, which runs on both architectures (`prepare.sh`).
 */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { bundle, packageVersion, root } from './bundle.ts';
import { fetchAddons } from './native.ts';

const [what = 'build', directory = resolve(root, 'dist')] = process.argv.slice(2);
const version = packageVersion();
const outDirectory = resolve(directory);
if (what === 'package') {
  // Loaded late: the image's build context has no `test` folder.
  const { buildRelease } = await import('./release.ts');
  process.exitCode = (await buildRelease({ version, outDirectory })) ? 0 : 1;
} else if (what === 'npm') {
  using downloads = mkdtempDisposableSync(join(tmpdir(), 'holdfast-npm-'));
  const natives = [fetchAddons('x64', downloads.path), fetchAddons('arm64', downloads.path)];
  await bundle({ version, outDirectory, natives });
} else {
  await bundle({ version, outDirectory });
  console.log(`holdfast ${version}: ${outDirectory}`);
}
