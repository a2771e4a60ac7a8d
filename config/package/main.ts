/**
 * `npm run build [-- DIRECTORY]`: the bundled program, into `dist/` or wherever else.
 * `npm run package [-- DIRECTORY]`: the .deb and the .rpm, into the same place.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { bundle, packageVersion, root } from './bundle.ts';

const [what = 'build', directory = resolve(root, 'dist')] = process.argv.slice(2);
const version = packageVersion();
const outDirectory = resolve(directory);
if (what === 'package') {
  mkdirSync(outDirectory, { recursive: true });
  // Loaded late: the image's build context has no `test` folder.
  const { enterSandbox, isInSandbox } = await import('../../test/tools/sandbox/sandbox.ts');
  enterSandbox([outDirectory]);
  const { provide } = await import('../../test/tools/sandbox/packages.ts');
  const { buildDeb, buildWitnessDeb } = await import('./deb.ts');
  const { buildRpm, buildWitnessRpm } = await import('./rpm.ts');
  const formats = [
    { ending: '.deb', tool: 'dpkg-deb', from: 'dpkg', build: buildDeb },
    { ending: '.rpm', tool: 'rpmbuild', from: 'rpm', build: buildRpm },
    { ending: '.deb of the witness', tool: 'dpkg-deb', from: 'dpkg', build: buildWitnessDeb },
    { ending: '.rpm of the witness', tool: 'rpmbuild', from: 'rpm', build: buildWitnessRpm },
  ];
  process.exitCode = 1;
  for (const { ending, tool, from, build } of formats) {
    if (isInSandbox()) provide({ [tool]: from });
    if (spawnSync(tool, ['--version']).status === 0) {
      console.log(await build({ version, outDirectory }));
      process.exitCode = 0;
    } else console.error(`No ${ending} was built. Install ${tool}, and repeat the command.`);
  }
} else {
  await bundle({ version, outDirectory });
  console.log(`holdfast ${version}: ${outDirectory}`);
}
