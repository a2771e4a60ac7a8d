/** A release: for each architecture, one folder with the packages, the changelog and their checksums. */
import { spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { provide } from '../../test/tools/sandbox/packages.ts';
import { enterSandbox, isInSandbox } from '../../test/tools/sandbox/sandbox.ts';
import { buildDeb, buildWitnessDeb } from './deb.ts';
import { copy, type PackageOptions } from './layout.ts';
import { fetchNative } from './native.ts';
import { buildRpm, buildWitnessRpm } from './rpm.ts';

type Build = (options: PackageOptions) => Promise<string>;

const FORMATS = [
  { ending: '.deb', tool: 'dpkg-deb', from: 'dpkg', builds: [buildDeb, buildWitnessDeb] },
  { ending: '.rpm', tool: 'rpmbuild', from: 'rpm', builds: [buildRpm, buildWitnessRpm] },
];
/** Separate folders, so that the manual's `holdfast_*.deb` matches one file. */
const FOLDERS = [
  ['x64', '.'],
  ['arm64', 'arm64'],
] as const;

/** Prints the path of each package. Returns false if this machine can build no format. */
export async function buildRelease({ version, outDirectory }: PackageOptions): Promise<boolean> {
  mkdirSync(outDirectory, { recursive: true });
  enterSandbox([outDirectory]);
  const builds = FORMATS.filter(hasTool).flatMap<Build>((format) => format.builds);
  if (builds.length === 0) return false;
  const downloads = mkdtempSync(join(tmpdir(), 'holdfast-release-'));
  try {
    for (const [architecture, name] of FOLDERS) {
      const folder = join(outDirectory, name);
      const native = fetchNative(architecture, downloads);
      const changelog = join(folder, 'changelog.md');
      copy('docs/changelog.md', changelog);
      const files = [changelog];
      for (const build of builds) {
        files.push(await build({ version, outDirectory: folder, native }));
        console.log(files.at(-1));
      }
      writeFileSync(join(folder, 'SHA256SUMS'), checksums(files));
    }
  } finally {
    rmSync(downloads, { recursive: true, force: true });
  }
  return true;
}

/** In the format of sha256sum(1), for files in one folder. */
export function checksums(paths: readonly string[]): string {
  return paths.map((path) => `${hash('sha256', readFileSync(path))}  ${basename(path)}\n`).join('');
}

function hasTool({ ending, tool, from }: (typeof FORMATS)[number]): boolean {
  if (isInSandbox()) provide({ [tool]: from });
  if (spawnSync(tool, ['--version']).status === 0) return true;
  console.error(`No ${ending} is built. Install ${tool}, and repeat the command.`);
  return false;
}
