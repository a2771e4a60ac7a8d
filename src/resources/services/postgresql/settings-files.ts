/**
 * Reads the lines of PostgreSQL's settings from all their files. It follows includes, but interprets no value: only the
 * server's own parser does that (`settings.ts`).
 *
 * Reference: the PostgreSQL manual, "Managing Configuration File Contents".
 */
import { dirname, isAbsolute } from 'node:path';
import { includedFrom } from '../includes.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';

/** Prints the name of the file, a zero byte and the line, for each line of these files or directories that counts. */
const PRINT_LINES = `for path; do
  shift; if [ -d "$path" ]; then set -- "$@" "$path"/*.conf; else set -- "$@" "$path"; fi
done; exec grep -HZavE '^\\s*(#|$)' -- "$@"`;
const INCLUDE = /^\s*include(_dir|_if_exists)?\b[\s=]*(?:'([^']+)'|([^\s#]+))/i;
/** No escape, and no `..`, which the server resolves without regard to links. */
const PLAIN_INCLUDE = /^\s*\w+[\s=]*('?)(?![^#]*\.\.)[\w/.@+-]+\1\s*(#|$)/;
/** PostgreSQL's own limit. */
const DEEPEST_INCLUDE = 10;

type Line = { readonly file: string; readonly text: string };

export type Include = {
  readonly path: string;
  /** The file that has the directive. */
  readonly file: string;
  /** The directive is `include_if_exists`. */
  readonly isOptional: boolean;
};

export type SettingsFiles = {
  /** Without comments and empty lines. */
  readonly lines: readonly Line[];
  /** Names each file that is missing or unreadable. */
  readonly errors: string;
};

export async function readSettingsFiles({ directory }: Site, setup: Setup): Promise<SettingsFiles> {
  const main = `${directory}/postgresql.conf`;
  const lines: Line[] = [];
  let errors = '';
  const readLevel = async (paths: readonly string[]) => {
    const all = paths.includes(main) ? [...paths, `${directory}/postgresql.auto.conf`] : paths;
    const { stdout, stderr } = await setup.ask('sh', '-c', PRINT_LINES, 'sh', ...all);
    const level = [...stdout.matchAll(/([^\0]+)\0([^\n]*)\n/g)].map(([, file = '', text = '']) => ({
      file,
      text,
    }));
    lines.push(...level);
    errors += stderr;
    return level.flatMap(includeIn);
  };
  await includedFrom(main, readLevel, DEEPEST_INCLUDE + 1);
  return { lines, errors };
}

function includeIn({ file, text }: Line): Include | readonly [] {
  const [, suffix = '', quoted, bare] = INCLUDE.exec(text) ?? [];
  const path = quoted ?? bare;
  if (path === undefined) return [];
  const isOptional = suffix.toLowerCase() === '_if_exists';
  return { path: isAbsolute(path) ? path : `${dirname(file)}/${path}`, file, isOptional };
}

export function allIncludes({ lines }: SettingsFiles): readonly Include[] {
  return lines.flatMap(includeIn);
}

/** The includes that `first` leads to. `include_if_exists` is for the settings of one node, so it is not followed. */
export function requiredIncludes(first: string, files: SettingsFiles): Promise<readonly Include[]> {
  const required = allIncludes(files).filter(({ isOptional }) => !isOptional);
  const isIn = (file: string, path: string) =>
    file === path || (file.startsWith(`${path}/`) && !file.includes('/', path.length + 1));
  return includedFrom(first, async (paths) =>
    required.filter(({ file }) => paths.some((path) => isIn(file, path))),
  );
}

/** False: the server may read a file that `lines` lacks, because an include is written in an unusual way. */
export function areComplete({ lines }: SettingsFiles): boolean {
  return lines.every(({ text }) => !/^\s*include/i.test(text) || PLAIN_INCLUDE.test(text));
}

/** Whether any file sets this parameter. */
export function isSet(name: string, { lines }: SettingsFiles): boolean {
  return lines.some(({ text }) => /^\s*([\w.]+)/.exec(text)?.[1]?.toLowerCase() === name);
}
