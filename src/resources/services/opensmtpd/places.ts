/** Where OpenSMTPD delivers mail, and which files it includes. Pure. Reference: smtpd.conf(5), "action". */
import type { Place } from '../port.ts';
import { type NamedPath, pathsOfSettings } from '../setting-paths.ts';

const MACRO = /^[ \t]*(\w+)[ \t]*=[ \t]*(["']?)(.*?)\2[ \t]*$/gm;
const ACTION = /^[ \t]*action\s+("[^"]*"|\S+)\s+(mbox|maildir)\b[ \t]*(?:["'](.*?)["']|(\/\S*))?/gm;
const INCLUDE = /^[ \t]*include[ \t]*(["'])(.+?)\1/gm;

/** The files that a text includes. `earlier` has the rules that were read before it, which may define macros. */
export function includesIn(text: string, earlier: string): readonly string[] {
  const includes = expandMacros(text, `${earlier}\n${text}`).matchAll(INCLUDE);
  // The server starts in the root directory.
  return [...includes].map(([, , path = '']) => path.replace(/^\/?/, '/'));
}

export function placesIn(rules: string): readonly Place[] {
  return [...expandMacros(rules, rules).matchAll(ACTION)].map(([, name, method, quoted, bare]) => {
    const template = method === 'mbox' ? '/var/mail' : (quoted ?? bare ?? '~');
    // Only the part before a variable is known.
    const path = template.startsWith('/') ? template.replace(/[^/]*%.*/, '') : '/home';
    return { path, origin: `the action ${name}`, use: 'written' };
  });
}

/** The paths in all rules. A rule is named after its first word. */
export function pathsIn(rules: string): readonly NamedPath[] {
  const text = expandMacros(rules, rules).replace(MACRO, '');
  const lines = text.matchAll(/^[ \t]*([\w-]+)((?:"[^"\n]*"|[^#\n])*)/gm);
  return pathsOfSettings(
    // The quotes may hold a whole command.
    lines.flatMap(([, name = '', rest = '']) =>
      rest.split('"').map((value) => [name, value] as const),
    ),
    '/',
  );
}

export function expandMacros(text: string, definitions: string): string {
  const found = joinLines(definitions).matchAll(MACRO);
  const macros = new Map(found.map(([, name, , value]) => [name, value] as const));
  return joinLines(text).replace(/\$(\w+)/g, (use, name: string) => macros.get(name) ?? use);
}

const joinLines = (text: string) => text.replaceAll('\\\n', '');
