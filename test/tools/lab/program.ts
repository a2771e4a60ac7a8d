/**
 * The daemon's program as a guest gets it: the bundle that a package has. A guest opens a file in
 * the time in which its host opens fifty, and the sources with their packages are some two thousand: it
 * needs 8 s to load those, and 2 s for this.
 */
import { createHash, randomUUID } from 'node:crypto';
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildSync, type Plugin } from 'esbuild';
import { type Bundle, bundle, packageVersion } from '../../../config/package/bundle.ts';
import { layPrevious } from '../../e2e/support/releases.ts';
import { mutatedFiles } from '../mutants/catalogue.ts';
import { repositoryRoot } from './kernel/index.ts';
import type { Machine } from './lab.ts';

/** Named after their contents, so that a laboratory that runs keeps its own. */
const programs = join(repositoryRoot, 'node_modules/.cache/holdfast-lab-programs');
const KEPT_MS = 24 * 3_600_000;

const built = new Map<string | undefined, Promise<string>>();

/** The path of its `holdfast.js`, built on first use. A mutant goes into daemon and guardian alike. */
export function bundledProgram(mutant?: string): Promise<string> {
  const program =
    built.get(mutant) ?? build({ plugins: mutant === undefined ? [] : [mutantPlugin(mutant)] });
  built.set(mutant, program);
  return program;
}

/** The same for an earlier commit. */
export async function programOfCommit(commit: string): Promise<string> {
  using source = mkdtempDisposableSync(join(tmpdir(), 'holdfast-previous-'));
  layPrevious(source.path, commit);
  return await build({ source: source.path });
}

/** The shell command `holdfast ARGUMENTS` on a node. The caller may append arguments. */
export async function holdfastCommand(argv = ''): Promise<string> {
  return `node ${await bundledProgram()} ${argv}`.trimEnd();
}

/** Puts a file with these groups on a node, and returns the shell command that applies it there. */
export async function applyCommand(
  node: Machine,
  groups: readonly object[],
  flags: string,
): Promise<string> {
  const name = `groups-${randomUUID()}.json`;
  writeFileSync(join(node.share, name), JSON.stringify({ groups }));
  return await holdfastCommand(`apply ${flags} -f /lab/${name}`);
}

/**
 * The shell command that runs `test/tools/contract/NAME.ts` in a guest. It is one file too, and starts seconds earlier.
 * Such a runner cannot find files beside its sources.
 */
export function runnerCommand(name: string): string {
  const { outputFiles } = buildSync({
    entryPoints: [join(repositoryRoot, 'test/tools/contract', `${name}.ts`)],
    bundle: true,
    platform: 'node',
    format: 'esm',
    write: false,
    banner: {
      js: "const require = process.getBuiltinModule('module').createRequire(import.meta.url);",
    },
  });
  const text = outputFiles?.[0]?.text ?? '';
  const path = join(
    programs,
    `${createHash('sha256').update(text).digest('hex').slice(0, 16)}.mjs`,
  );
  mkdirSync(programs, { recursive: true });
  writeFileSync(`${path}.${process.pid}`, text);
  renameSync(`${path}.${process.pid}`, path);
  return `node ${path}`;
}

function mutantPlugin(name: string): Plugin {
  const files = mutatedFiles(name);
  return {
    name: 'mutant',
    setup({ onLoad }) {
      onLoad({ filter: /[.]ts$/ }, ({ path }) => {
        const contents = files.get(path);
        return contents === undefined ? undefined : { contents, loader: 'ts' };
      });
    },
  };
}

async function build(options: Pick<Bundle, 'plugins' | 'source'>): Promise<string> {
  const building = join(programs, `building-${process.pid}`);
  mkdirSync(programs, { recursive: true });
  await bundle({ version: packageVersion(), outDirectory: building, ...options });
  const hash = createHash('sha256');
  // `holdfast.js` names its parts by their hashes, but not the files of the dashboard's page.
  const page = globSync('web/**/*.{ts,css,html}', { cwd: building }).sort();
  for (const file of ['holdfast.js', 'guardian.js', 'unmounter.js', ...page])
    hash.update(readFileSync(join(building, file)));
  const directory = join(programs, hash.digest('hex').slice(0, 16));
  if (existsSync(directory)) rmSync(building, { recursive: true });
  else renameSync(building, directory);
  forgetOld(directory);
  return join(directory, 'holdfast.js');
}

function forgetOld(except: string): void {
  for (const name of readdirSync(programs)) {
    const path = join(programs, name);
    if (path === except || Date.now() - statSync(path).mtimeMs < KEPT_MS) continue;
    rmSync(path, { recursive: true, force: true });
  }
}
