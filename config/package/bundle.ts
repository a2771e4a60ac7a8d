/**
 * The program as it is installed: `holdfast.js` with its parts (`parts.ts`), `guardian.js` (small, so that
 * it starts at once and outlives the daemon in little memory), `unmounter.js`, the programs of the demo,
 * and beside them the two native modules, which no bundler can take in.
 */
import { chmodSync, cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildOptions, build, type Plugin } from 'esbuild';
import { DEMO_PROGRAMS } from '../../src/demo/programs.ts';
import { PROBLEMS } from '../../src/lib/problems.ts';
import { type Addons, INSTALLED } from './native.ts';
import { type Parts, partsOf } from './parts.ts';

export const root = fileURLToPath(new URL('../..', import.meta.url));
const require = createRequire(join(root, 'package.json'));

const PROGRAM = 'src/holdfast.js';

/** Each is one file, and shares nothing with the others. */
const SMALL_PROGRAMS = {
  guardian: 'src/lease/guardian/main.ts',
  unmounter: join(root, 'src/linux/disk/unmounter/main.js'),
  witness: join(root, 'src/daemon/witness/io/network/main.ts'),
  // For `docker/compose.yaml`. The daemon does not contain it.
  'emulated-storage': join(root, 'src/demo/disk/main.ts'),
} as const;

const DEMO = Object.fromEntries(
  Object.entries(DEMO_PROGRAMS).map(([name, file]) => [name, `src/demo/${file}`]),
);

/**
 * Packages written before there were ES modules ask for `require`, also when they are bundled. Most commands need it
 * only for Node's own modules, and are spared the start of the CommonJS loader.
 */
const BANNER = [
  "import { createRequire as holdfastRequire } from 'node:module';",
  'const require = (id) => process.getBuiltinModule?.(id) ?? holdfastRequire(import.meta.url)(id);',
  'const __filename = import.meta.filename, __dirname = import.meta.dirname;',
].join('\n');

/** Of koffi, what runs: not its C++ sources, documentation and other C libraries. */
const RUN = /\.(c?js|json|node)$|LICENSE/;
const NOT_RUN = /\/(vendor|doc|lib|musl_[^/]+)$/;

/** The database looks for its native half beside its own sources, which are gone. */
const databaseBinding: Plugin = {
  name: 'database-binding',
  setup({ onLoad }) {
    onLoad({ filter: /classic-level[\\/]binding\.js$/ }, () => ({
      // Through a variable, because the bundler would take a visible path for a file to bundle.
      contents: `const load = require; module.exports = load('./native/classic-level-' + process.arch + '.node')`,
    }));
  },
};

/**
 * Loads each of Node's own modules together with the code that uses it. As imports at the top of the bundle, all of
 * them would be loaded even for `holdfast --version`. The stand-in is an ES module: for CommonJS, the bundler would
 * create a getter for each export in each importing file, 2 MB in all.
 */
const lazyBuiltins: Plugin = {
  name: 'lazy-builtins',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(node:)?[a-z_]+(\/[a-z]+)?$/ }, ({ path, kind }) =>
      kind === 'import-statement' && isBuiltin(path) ? { path, namespace: 'builtin' } : undefined,
    );
    onLoad({ filter: /.*/, namespace: 'builtin' }, ({ path }) => ({
      contents: [
        `const builtin = require('${path}'), pick = (name) => builtin[name];`,
        'export default builtin;',
        ...Object.keys(require(path)).map(
          (name) =>
            `const $${name} = /* @__PURE__ */ pick('${name}'); export { $${name} as ${name} };`,
        ),
      ].join('\n'),
    }));
  },
};

/** With `import { z }` the bundler keeps all of zod, with its messages in fifty languages. */
function withSmallZod(text: string): string {
  return text.replace('import { z } from', 'import * as z from');
}

function rewriting(rewrite: Parts['redirect']): Plugin {
  return {
    name: 'rewriting',
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$|src.holdfast\.js$/ }, ({ path }) => ({
        contents: rewrite(withSmallZod(readFileSync(path, 'utf8')), path),
        loader: 'ts',
      }));
    },
  };
}

/** Holdfast uses neither prom-client's push gateway nor its aggregation. They would load TLS and `node:cluster`. */
const smallPromClient: Plugin = {
  name: 'small-prom-client',
  setup({ onLoad }) {
    onLoad({ filter: /prom-client.lib.(pushgateway|cluster)\.js$/ }, () => ({ contents: '' }));
  },
};

/** Commander can start a subcommand as a program of its own. Holdfast has none, and each command would pay for it. */
const smallCommander: Plugin = {
  name: 'small-commander',
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:child_process$/ }, ({ path, importer }) =>
      importer.includes('/node_modules/commander/') ? { path, namespace: 'unused' } : undefined,
    );
    onLoad({ filter: /.*/, namespace: 'unused' }, () => ({ contents: 'export default {};' }));
  },
};

/** Every command loads the problem codes. V8 reads them faster as JSON than as code. */
const problemsAsJson: Plugin = {
  name: 'problems-as-json',
  setup({ onLoad }) {
    onLoad({ filter: /src.lib.all-problems\.ts$/ }, () => ({
      contents: `export const PROBLEMS = JSON.parse(${JSON.stringify(JSON.stringify(PROBLEMS))});`,
    }));
  },
};

export type Bundle = {
  readonly version: string;
  readonly outDirectory: string;
  /** Whose sources: this checkout's, or another's that uses the same packages. */
  readonly source?: string;
  /** Leaves out everything that the network witness does not need. */
  readonly onlyWitness?: boolean;
  /** One for each architecture on which the bundle shall run. */
  readonly natives?: readonly Addons[];
  /** Further plugins for esbuild. */
  readonly plugins?: readonly Plugin[];
};

/** Builds into `outDirectory`, which is emptied first. `version` is what the program says of itself. */
export async function bundle({
  version,
  outDirectory,
  source = root,
  plugins = [],
  onlyWitness = false,
  natives = [INSTALLED],
}: Bundle): Promise<void> {
  rmSync(outDirectory, { recursive: true, force: true });
  const common: BuildOptions = {
    absWorkingDir: source,
    outdir: outDirectory,
    bundle: true,
    platform: 'node',
    format: 'esm',
    // Also an older Node must be able to read it, to say that it is too old.
    target: 'node20',
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    logLevel: 'warning',
    banner: { js: BANNER },
    define: { HOLDFAST_BUNDLED_VERSION: JSON.stringify(version) },
    external: ['koffi'],
  };
  const shared = [databaseBinding, lazyBuiltins, ...plugins, smallPromClient];
  const buildWhole = (entryPoints: Record<string, string>) =>
    build({ ...common, entryPoints, plugins: [...shared, rewriting((text) => text)] });
  const buildInParts = async () => {
    const { redirect, plugin } = await partsOf(source, PROGRAM);
    await build({
      ...common,
      entryPoints: { holdfast: PROGRAM },
      splitting: true,
      chunkNames: 'holdfast-[hash]',
      plugins: [smallCommander, problemsAsJson, ...shared, plugin, rewriting(redirect)],
    });
  };
  if (onlyWitness) await buildWhole({ witness: SMALL_PROGRAMS.witness });
  // An earlier release is one file, as it was in its packages. Benchmarks compare with that.
  else if (source !== root) await buildWhole({ holdfast: PROGRAM, ...SMALL_PROGRAMS });
  else await Promise.all([buildInParts(), buildWhole({ ...SMALL_PROGRAMS, ...DEMO })]);
  // Without it Node reads each file twice: first as what it is not.
  writeFileSync(join(outDirectory, 'package.json'), '{ "type": "module" }\n');
  for (const native of natives) copyKoffi(outDirectory, native);
  if (onlyWitness) return;
  chmodSync(join(outDirectory, 'holdfast.js'), 0o755);
  for (const native of natives) copyDatabase(outDirectory, native);
  copyPage(outDirectory);
}

/** What `src/dashboard/assets.ts` gives out to browsers; it takes the types out itself. */
const PAGE = ['dashboard/page', 'operator/explain', 'lib'] as const;

function copyPage(outDirectory: string): void {
  for (const folder of PAGE) {
    cpSync(join(root, 'src', folder), join(outDirectory, 'web', folder), {
      recursive: true,
      filter: (path) => statSync(path).isDirectory() || /\.(ts|css|html)$/.test(path),
    });
  }
}

export function packageVersion(): string {
  return JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version;
}

function copyDatabase(outDirectory: string, { architecture: arch }: Addons): void {
  const database = dirname(require.resolve('classic-level/package.json', { paths: levelPaths() }));
  const target = join(outDirectory, 'native', `classic-level-${arch}.node`);
  const file = arch === 'arm64' ? 'classic-level.armv8.node' : 'classic-level.node';
  cpSync(join(database, 'prebuilds', `linux-${arch}`, file), target);
}

function copyKoffi(outDirectory: string, { architecture, koffi }: Addons): void {
  const folders = {
    koffi: join(root, 'node_modules/koffi'),
    [`@koromix/koffi-linux-${architecture}`]: koffi,
  };
  for (const [name, folder] of Object.entries(folders)) {
    cpSync(folder, join(outDirectory, 'node_modules', name), {
      recursive: true,
      filter: (path) => (statSync(path).isDirectory() ? !NOT_RUN.test(path) : RUN.test(path)),
    });
  }
}

function levelPaths(): string[] {
  return [dirname(require.resolve('level/package.json'))];
}
