/** Where OpenSMTPD delivers mail. Pure. Reference: smtpd.conf(5), "action". */
import type { Place } from '../../service/port.ts';

const MACRO = /^[ \t]*(\w+)[ \t]*=[ \t]*(["']?)(.*?)\2[ \t]*$/gm;
const ACTION = /^[ \t]*action\s+("[^"]*"|\S+)\s+(mbox|maildir)\b[ \t]*(?:["'](.*?)["']|(\/\S*))?/gm;

export function placesIn(rules: string): readonly Place[] {
  const joined = rules.replaceAll('\\\n', '');
  const macros = new Map(joined.matchAll(MACRO).map(([, name, , value]) => [name, value] as const));
  const expanded = joined.replace(/\$(\w+)/g, (use, name: string) => macros.get(name) ?? use);
  return [...expanded.matchAll(ACTION)].map(([, name, method, quoted, bare]) => {
    const template = method === 'mbox' ? '/var/mail' : (quoted ?? bare ?? '~');
    // Only the part before a variable is known.
    const path = template.startsWith('/') ? template.replace(/[^/]*%.*/, '') : '/home';
    return { path, origin: `the action ${name}`, use: 'written' };
  });
}
