/** Where nginx keeps its pages and uploads, according to the configuration that `nginx -T` prints. Pure. */
import { dirname, matchesGlob, resolve } from 'node:path';
import type { Place } from '../../service/port.ts';

/** What a block sets, or inherits from the block around it. */
type Settings = { root?: string; takesUploads?: boolean; temporary?: string };
type Block = { readonly settings: Settings; readonly inner: Block[] };

/** A comment, a quoted word, punctuation, or a bare word. */
const TOKEN = /#.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[{};]|(?:\$\{|\\.|[^\s{;])+/g;
/** A relative path begins here in the packages of Debian and Red Hat. */
const PREFIX = '/usr/share/nginx';

/** A directory that takes uploads, and the directory in which nginx receives them. */
export type Uploads = { readonly root: string; readonly temporary: string };

export function directoriesIn(dump: string): {
  readonly places: readonly Place[];
  readonly uploads: readonly Uploads[];
} {
  const roots = rootsOf(parse(dump), {});
  return {
    places: roots.map(({ root, takesUploads }) => ({
      path: root,
      origin: 'a `root` or `alias`',
      use: takesUploads ? 'written' : 'read',
    })),
    uploads: roots.flatMap(({ root, takesUploads, temporary = '' }) =>
      takesUploads ? { root, temporary: resolve(PREFIX, temporary) } : [],
    ),
  };
}

function parse(dump: string): Block {
  const sections = dump.split(/^# configuration file /m).slice(1);
  const files = sections.map((section) => {
    const end = section.indexOf(':\n');
    return { path: resolve(section.slice(0, end)), text: section.slice(end + 2) };
  });
  const [main] = files;
  const top: Block = { settings: {}, inner: [] };
  const read = (text: string, outermost: Block): void => {
    const open = [outermost];
    for (const { words, end } of directivesIn(text)) {
      const block = open.at(-1) ?? outermost;
      const [name, value = ''] = words;
      if (end === '}') open.pop();
      else if (end === '{') open.push(addBlock(block));
      else if (name === 'root' || name === 'alias') block.settings.root = value;
      else if (name === 'dav_methods') block.settings.takesUploads = value !== 'off';
      else if (name === 'client_body_temp_path') block.settings.temporary = value;
      else if (name === 'include') {
        const pattern = resolve(dirname(main?.path ?? '/'), value);
        for (const file of files) if (matchesGlob(file.path, pattern)) read(file.text, block);
      }
    }
  };
  read(main?.text ?? '', top);
  return top;
}

/** The patterns that a file includes. A relative one begins in `base`, the directory of the main file. */
export function includesIn(text: string, base: string): readonly string[] {
  return [...directivesIn(text)].flatMap(({ words: [name, pattern] }) =>
    name === 'include' && pattern !== undefined ? resolve(base, pattern) : [],
  );
}

function addBlock(outer: Block): Block {
  const block = { settings: {}, inner: [] };
  outer.inner.push(block);
  return block;
}

function* directivesIn(text: string) {
  let tokens: string[] = [];
  for (const [token] of text.matchAll(TOKEN)) {
    if (/^[{};]$/.test(token)) {
      yield { words: tokens, end: token };
      tokens = [];
    } else if (!token.startsWith('#')) tokens.push(token.replace(/^(["'])(.*)\1$/s, '$2'));
  }
}

/** The settings of each block that has a root and changes a setting. Each root is absolute. */
function rootsOf(block: Block, inherited: Settings): readonly (Settings & { root: string })[] {
  const settings = { ...inherited, ...block.settings };
  const inner = block.inner.flatMap((child) => rootsOf(child, settings));
  // Only the part before a variable is known.
  const known = settings.root?.replace(/[^/]*\$.*/, '');
  if (!known || Object.keys(block.settings).length === 0) return inner;
  return [{ ...settings, root: resolve(PREFIX, known) }, ...inner];
}
