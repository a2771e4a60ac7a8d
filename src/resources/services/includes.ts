/**
 * Follows the includes in a service's settings. Each type brings the syntax, and reads its files with the right user.
 *
 * There are two questions. `includedFrom` asks which files belong to the settings, so each file counts once and a cycle
 * is harmless. `expandIncludes` asks what the settings say, so order and repetition count, and a cycle is an error.
 */
import { dirname } from 'node:path';
import { readFile } from '../../linux/files.ts';
import { requireProtected } from '../../linux/host/trusted-path.ts';
import { type Setup, setupFailure } from './setup.ts';

const MOST_FILES = 10_000;
/** Ends the expansion of a file that includes itself. */
const DEEPEST_EXPANSION = 8;
/** Prints the paths that match the pattern $0. */
const MATCH = 'IFS=; for path in $0; do [ ! -e "$path" ] || printf "%s\\0" "$path"; done';

const endless = (path: string) => setupFailure(`the includes of ${path} do not end`);

/**
 * All includes that `first` leads to, the nearest ones first.
 *
 * @param includesIn gives the includes of all files of one level, so that one command can read them
 * @param deepest the level beyond which the server itself reads nothing
 * @throws HoldfastError SERVICE_SETUP_FAILED if there are too many
 */
export async function includedFrom<Include extends { readonly path: string }>(
  first: string,
  includesIn: (paths: readonly string[]) => Promise<readonly Include[]>,
  deepest = MOST_FILES,
): Promise<readonly Include[]> {
  const found = new Map<string, Include>();
  let level = [first];
  for (let depth = 0; depth < deepest && level.length > 0; depth++) {
    const includes = await includesIn(level);
    level = [];
    for (const include of includes) {
      if (include.path === first || found.has(include.path)) continue;
      found.set(include.path, include);
      level.push(include.path);
    }
    if (found.size >= MOST_FILES) throw endless(first);
  }
  return [...found.values()];
}

/** A part of a file of settings. */
export type Entry<Content> =
  | { readonly kind: 'content'; readonly content: Content }
  | { readonly kind: 'include'; readonly path: string };

/**
 * The content of a file, with that of each included file in the place of its include.
 *
 * @throws HoldfastError SERVICE_SETUP_FAILED if the includes nest too deeply
 */
export function expandIncludes<Content>(
  first: string,
  entriesOf: (path: string) => Promise<readonly Entry<Content>[]>,
): Promise<readonly Content[]> {
  const expand = async (path: string, depth: number): Promise<readonly Content[]> => {
    if (depth > DEEPEST_EXPANSION) throw endless(path);
    const parts: (readonly Content[])[] = [];
    for (const entry of await entriesOf(path)) {
      parts.push(entry.kind === 'content' ? [entry.content] : await expand(entry.path, depth + 1));
    }
    return parts.flat();
  };
  return expand(first, 0);
}

/**
 * For a file that a server obeys as root: no other user may change it, or what it includes. Returns the texts of all
 * these files, beginning with `first`. A missing file is empty.
 *
 * @param patternsIn gives the absolute paths that a text includes; they may have wildcards
 * @throws HoldfastError PATH_NOT_TRUSTED
 */
export async function readProtectedSettings(
  first: string,
  patternsIn: (text: string) => readonly string[],
  setup: Setup,
): Promise<readonly string[]> {
  await setup.wait(requireProtected(first));
  const texts: string[] = [];
  await includedFrom(first, async (files) => {
    const matches: (readonly string[])[] = [];
    for (const file of files) {
      const text = await textOf(file, setup);
      texts.push(text);
      for (const pattern of patternsIn(text)) {
        matches.push(await protectedMatches(pattern, setup));
      }
    }
    return matches.flat().map((path) => ({ path }));
  });
  return texts;
}

/** A user who may write to a directory of the pattern could add a match, so those directories count too. */
async function protectedMatches(pattern: string, setup: Setup): Promise<readonly string[]> {
  const hasWildcard = /[*?[]/.test(pattern);
  if (hasWildcard) await protectedMatches(dirname(pattern), setup);
  const matches = hasWildcard ? await setup.list('sh', '-c', MATCH, pattern) : [pattern];
  for (const match of matches) await setup.wait(requireProtected(match));
  return matches;
}

/** A server may include hundreds of files, and only root can change them, so the daemon reads them itself. */
function textOf(file: string, setup: Setup): Promise<string> {
  const text = readFile(file, 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'EISDIR') return '';
    throw error;
  });
  return setup.wait(text);
}
