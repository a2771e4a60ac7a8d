/** Where nginx keeps its pages, uploads and other files, according to its configuration. Pure. */
import { dirname, isAbsolute, matchesGlob, resolve } from 'node:path';
import type { CreatedPath } from '../created-paths.ts';
import type { Place } from '../port.ts';
import { type NamedPath, pathsOfSettings, pathsToCreate, type Setting } from '../setting-paths.ts';

/** What a block sets, or inherits from the block around it. */
type Settings = { root?: string; takesUploads?: boolean; temporary?: string };
type Block = { readonly settings: Settings; readonly inner: Block[] };

/** A comment, a quoted word, punctuation, or a bare word. */
const TOKEN = /#.*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[{};]|(?:\$\{|\\.|[^\s{;])+/g;
/** A relative path begins here in the packages of Debian and Red Hat. */
const PREFIX = '/usr/share/nginx';

/** The harmless exceptions: the arguments of these directives are parts of a request, and no files. */
const URI_DIRECTIVE =
  /^(rewrite|return|try_files|error_page|index|set|auth_request|sub_filter)$|_(header|redirect|cookie_path|param)$|^\W/;

/** A directory that takes uploads, and the directory in which nginx receives them. */
export type Uploads = { readonly root: string; readonly temporary: string };

/** @param dump what `nginx -T` prints */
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
    name === 'include' && pattern !== undefined ? below(base, pattern) : [],
  );
}

/** The libraries that nginx loads as root because of this file. */
export function modulesIn(text: string, prefix: string): readonly string[] {
  return [...directivesIn(text)].flatMap(({ words: [name, path] }) =>
    name === 'load_module' && path !== undefined ? below(prefix, path) : [],
  );
}

/** The directives of a file that stand outside all blocks. */
export const namesAtTop = (text: string) => namesIn(text, []);

/** The directives of a file that stand directly in its block `http`. */
export const namesInHttpBlock = (text: string) => namesIn(text, ['http']);

function namesIn(text: string, blocks: readonly string[]): readonly string[] {
  const open: string[] = [];
  const names: string[] = [];
  for (const {
    words: [name = ''],
    end,
  } of directivesIn(text)) {
    if (end === '}') open.pop();
    else if (end === '{') open.push(name);
    else if (open.join() === blocks.join()) names.push(name);
  }
  return names;
}

/** All files of settings but the main one. @param dump what `nginx -T` prints */
export function includedFiles(dump: string): readonly string[] {
  return [...dump.matchAll(/^# configuration file (.+):$/gm)].slice(1).map(([, path = '']) => path);
}

/** The paths in all directives, and the included files. @param dump what `nginx -T` prints */
export function pathsIn(dump: string): readonly NamedPath[] {
  const created = createdIn(dump, PREFIX);
  const settings = [...directivesIn(dump)].flatMap(({ words: [name = '', ...values], end }) =>
    end === ';' && !URI_DIRECTIVE.test(name) && !namesCreatedPath(name, values[0] ?? '')
      ? values.map((value): Setting => [name, value])
      : [],
  );
  const files = [
    ...includedFiles(dump).map((path): Setting => ['include', path]),
    ...modulesIn(dump, PREFIX).map((path): Setting => ['load_module', path]),
  ];
  return [...pathsOfSettings([...files, ...settings], PREFIX), ...pathsToCreate(created)];
}

/** The paths that nginx creates as root because of this file. A relative one begins in `prefix`. */
export function createdIn(text: string, prefix: string): readonly CreatedPath[] {
  return [...directivesIn(text)].flatMap(({ words: [origin = '', value = ''] }) => {
    if (origin === 'listen')
      return /^unix:/i.test(value) ? { origin, path: below('', value.slice('unix:'.length)) } : [];
    return namesCreatedPath(origin, value) ? { origin, path: below(prefix, value) } : [];
  });
}

function namesCreatedPath(directive: string, value: string): boolean {
  // A worker opens a log whose name has a variable.
  if (directive === 'access_log') return !/^off$|^syslog:|\$/.test(value);
  if (directive === 'error_log') return !/^stderr$|^syslog:|^memory:/.test(value);
  return /^pid$|_(temp|cache)_path$/.test(directive);
}

/** The paths that are compiled into nginx. */
export type Build = {
  readonly prefix: string;
  /** The directory of the package's own configuration. */
  readonly settings: string;
  /** nginx opens this log before it reads its settings. Empty if it uses its standard error. */
  readonly errorLogs: readonly CreatedPath[];
  /** The default directories for temporary files. Each origin is the directive that replaces the default. */
  readonly temporary: readonly CreatedPath[];
};

/** @param version what `nginx -V` prints */
export function buildIn(version: string): Build {
  const option = (name: string) => new RegExp(` --${name}=(\\S+)`).exec(version)?.[1];
  const prefix = option('prefix') ?? '/usr/local/nginx';
  const modules = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].filter(
    (name) => !version.includes(`--without-http_${name}_module`),
  );
  const log = option('error-log-path') ?? 'logs/error.log';
  return {
    prefix,
    settings: dirname(below(prefix, option('conf-path') ?? 'conf/nginx.conf')),
    errorLogs: log === 'stderr' ? [] : [{ origin: 'the built-in log', path: below(prefix, log) }],
    temporary: modules.map((name) => ({
      origin: `${name}_temp_path`,
      path: below(prefix, option(`http-${name.replace('_', '-')}-temp-path`) ?? `${name}_temp`),
    })),
  };
}

/** Unlike `resolve`, it keeps each `..`, because the part before that may be a user's link. */
function below(base: string, path: string): string {
  return isAbsolute(path) ? path : `${base}/${path}`;
}

function addBlock(outer: Block): Block {
  const block = { settings: {}, inner: [] };
  outer.inner.push(block);
  return block;
}

export function* directivesIn(text: string) {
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
