/**
 * Cuts the program into a few files, so that a command reads only the code that it can need. Node's start pays for
 * each byte, even with a compile cache, and also for each file. So one file for everything is too slow, and so are the
 * hundreds that the bundler would make by itself.
 *
 * The target of each `import()` belongs to the first part that admits it, and a part loads all earlier parts. A module
 * still runs only when it is imported. The daemon begins by loading the last part, so it reads no file later, when an
 * upgrade may have replaced it.
 */
import { dirname, join, relative } from 'node:path';
import { build, type Metafile, type Plugin } from 'esbuild';

type Part = {
  readonly name: string;
  /** `packages` are those that the module loads with its static imports, apart from Node's own. */
  readonly admits: (path: string, packages: readonly string[]) => boolean;
};

/** `holdfast.js` loads the first one at once. */
const PARTS: readonly Part[] = [
  {
    name: 'questions',
    admits: (path, packages) =>
      /^src\/cli\/(inspect\/|[^/]+$)/.test(path) && packages.every((name) => name === 'commander'),
  },
  {
    name: 'definitions',
    admits: (path) => /^src\/(config\/|cli\/(inspect|groups)\/)/.test(path),
  },
  { name: 'everything', admits: () => true },
];

const RELATIVE_IMPORT = /\bimport\(\s*'(\.[^']+)'\s*\)(?!\.[A-Z])/g;

export type Parts = {
  /** Makes each `import()` in the text of this file load the part of its target. */
  readonly redirect: (text: string, file: string) => string;
  readonly plugin: Plugin;
};

/** `entry` is relative to `source`, the root of a checkout. */
export async function partsOf(source: string, entry: string): Promise<Parts> {
  const { metafile } = await build({
    absWorkingDir: source,
    entryPoints: [entry],
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    metafile: true,
    write: false,
  });
  const indexes = new Map(
    lateImports(metafile).map((path) => {
      const packages = packagesOf(metafile, path);
      return [path, PARTS.findIndex(({ admits }) => admits(path, packages))];
    }),
  );
  // The bundler keeps a module that is required in the file that requires it, and runs it at the first call.
  const loader = (path: string): string => `() => require(${JSON.stringify(join(source, path))})`;

  const redirect = (text: string, file: string): string =>
    text.replace(RELATIVE_IMPORT, (unchanged, specifier: string) => {
      const path = relative(source, join(dirname(file), specifier));
      const index = indexes.get(path);
      if (index === undefined) return unchanged;
      if (index === 0) return `Promise.resolve().then(${loader(path)})`;
      return `import('part:${PARTS[index]?.name}').then(({ modules }) => modules['${path}']())`;
    });

  const plugin: Plugin = {
    name: 'parts',
    setup({ onResolve, onLoad }) {
      onResolve({ filter: /^part:/ }, ({ path }) => ({
        path: path.slice('part:'.length),
        namespace: 'part',
      }));
      onLoad({ filter: /.*/, namespace: 'part' }, ({ path: name }) => {
        const last = PARTS.findIndex((part) => part.name === name);
        // With the modules of the earlier parts, the bundler has no reason to cut those into smaller pieces.
        const rows = [...indexes]
          .filter(([, index]) => index <= last)
          .map(([path]) => `'${path}': ${loader(path)}`);
        return { contents: `export const modules = { ${rows.join(', ')} };`, resolveDir: source };
      });
    },
  };
  return { redirect, plugin };
}

function lateImports({ inputs }: Metafile): readonly string[] {
  return Object.values(inputs)
    .flatMap(({ imports }) => imports)
    .filter(({ kind, external }) => kind === 'dynamic-import' && !external)
    .map(({ path }) => path);
}

function packagesOf({ inputs }: Metafile, start: string): readonly string[] {
  const reached = new Set([start]);
  for (const file of reached) {
    for (const { path, kind } of inputs[file]?.imports ?? []) {
      if (kind !== 'dynamic-import') reached.add(path);
    }
  }
  return [...reached].filter((path) => !(path in inputs) && !path.startsWith('node:'));
}
