/** Where Samba keeps its shares and accounts, according to the configuration that `testparm -s` prints. Pure. */
import type { CreatedPath } from '../created-paths.ts';
import type { Place } from '../port.ts';
import { type NamedPath, pathsOfSettings } from '../setting-paths.ts';

const OWN_DIRECTORY = /^((lock|state|cache|pid) directory|(private|ncalrpc) dir)$/;
const OWN_FILE = /^(log file|passdb backend|smb passwd file)$/;

export function placesIn(dump: string): readonly Place[] {
  const [global, ...shares] = dump.split(/^\[/m).slice(1).map(sectionOf);
  const defaults = global?.settings ?? new Map<string, string>();
  const state = ['private dir', 'state directory', 'passdb backend'].flatMap((name): Place[] => {
    const path = pathIn(defaults.get(name) ?? '');
    return path === undefined ? [] : [{ path, origin: `the setting "${name}"`, use: 'written' }];
  });
  const shared = shares.flatMap(({ name, settings: own }): Place[] => {
    const settings = new Map([...defaults, ...own]);
    if (settings.get('printable') === 'Yes' || settings.get('available') === 'No') return [];
    const template = settings.get('path') ?? (name.toLowerCase() === 'homes' ? '%H' : '');
    // Only the part before a variable is known.
    const path = template.replace(/^%H.*/, '/home').replace(/[^/]*%.*/, '');
    const isWritable = settings.get('read only') === 'No' || settings.has('write list');
    const use = isWritable ? 'written' : 'read';
    return path === '' ? [] : [{ path, origin: `the share [${name}]`, use }];
  });
  return [...state, ...shared];
}

/** The paths that Samba creates as root. `*` stands for the files in a directory. */
export function createdIn(dump: string): readonly CreatedPath[] {
  const { settings } = sectionOf(dump.split(/^\[/m)[1] ?? '');
  return [...settings].flatMap(([origin, value]) => {
    const path = pathIn(value);
    if (path === undefined) return [];
    if (OWN_DIRECTORY.test(origin)) return { origin, path: `${path}/*` };
    return OWN_FILE.test(origin) ? { origin, path } : [];
  });
}

/** The paths in all sections. */
export function pathsIn(dump: string): readonly NamedPath[] {
  const sections = dump.split(/^\[/m).slice(1).map(sectionOf);
  const inUse = sections.filter(({ settings }) => settings.get('available') !== 'No');
  const settings = inUse.flatMap((section) => [...section.settings]);
  // Samba creates its own directories, and skips an include that is missing.
  const others = settings.filter(([name]) => !OWN_DIRECTORY.test(name) && name !== 'include');
  return pathsOfSettings(others, '/');
}

const pathIn = (value: string) => /^(?:tdbsam:|smbpasswd:)?(\/.*)/.exec(value)?.[1];

/** The files that a text of settings includes. A variable such as %m may stand for any name. Samba starts in `/`. */
export function includesIn(text: string): readonly string[] {
  const lines = text
    .replaceAll('\\\n', '')
    .matchAll(/^\s*(?:include|config\s*file)\s*=[ \t]*\/?(.*\S)/gim);
  return [...lines].map(([, path = '']) => `/${path}`.replace(/%(\$\(.*?\)|.)/g, '*'));
}

function sectionOf(text: string) {
  const lines = text.matchAll(/^\t(.+?) = (.*)$/gm);
  const settings = new Map(lines.map(([, name = '', value = '']) => [name, value] as const));
  return { name: text.slice(0, text.indexOf(']')), settings };
}
