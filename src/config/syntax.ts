/** Explains why a text is not YAML, in the words of the person who wrote it. */
import { LIMITS, limitText } from '../lib/limits.ts';
import type { Path } from './fault.ts';
import { subjectAt } from './wording.ts';
import { eventsOf, type ParserError } from './yaml-events.ts';
import { childOf, type SyntaxMistake, treeOf, written } from './yaml-tree.ts';

/** The parser often notices a mistake only in the next line, and then speaks of indentation. */
export function explained(text: string, { code, offset, reason }: ParserError): SyntaxMistake {
  const at = (place: number, detail: string, remedy: string) => ({
    code,
    offset: place,
    detail,
    remedy,
  });
  const start = lineStartAt(text, offset);
  const before = text.slice(start, offset);
  const earlier = text.slice(0, start).trimEnd();
  if (reason.startsWith('nesting')) {
    const detail = `this value is nested too deeply: ${limitText(LIMITS.nesting)}`;
    return at(offset, detail, 'check that this is the right file');
  }
  const tab = /^ *\t/.exec(text.slice(start))?.[0];
  if (tab !== undefined && /^(tab|bad|deficient|end of)/.test(reason))
    return at(
      start + tab.length - 1,
      'this line is indented with a tab',
      'replace each tab with spaces',
    );
  const cut = eventsOf(earlier);
  const openBefore = cut.ok ? '' : cut.error.reason;
  // An open quote swallows the next lines, until one of them has a quote, an odd escape or too little indentation.
  const quote = openQuoteIn(earlier, openBefore) ?? openQuoteIn(text.slice(0, offset), reason);
  if (quote !== null) return at(quote, 'a quote is not closed', 'add the closing quote');
  const open = (reason.startsWith('deficient') && openBefore) || reason;
  if (/^deficient|a flow collection$/.test(open)) {
    const remedy = 'add the ] or }, or indent this line further';
    return at(offset, 'a bracket before this place is not closed', remedy);
  }
  if (reason.startsWith('missed comma')) {
    const detail = 'a comma or a closing bracket is missing before this place';
    return at(offset, detail, 'add it, or put the whole value in quotes');
  }
  if (/implicit key|^expected ':'|key-value separator/.test(reason)) {
    const line = reason.includes('multiline') ? lineStartAt(text, earlier.length) : start;
    const place = line + Math.max(0, text.slice(line).search(/[^ ]/));
    return at(
      place,
      'this line is not of the form `key: value`',
      'check its indentation and its ": "',
    );
  }
  if (/\btag\b(?! directive)|anchor|alias|chomping|line break/.test(reason))
    return at(offset, 'this value begins with a special character', 'put it in quotes');
  if (!/^(bad indentation|end of the stream)/.test(reason))
    return at(offset, reason, 'correct it; a value in single quotes may have any character');
  if (/[`@%]/.test(text.charAt(offset)))
    return at(
      offset,
      `YAML reserves the character ${text[offset]}`,
      'put the value in quotes, or remove the line',
    );
  if (before.trim() === '')
    return at(offset, 'this line is indented wrongly', 'align it with its block');
  if (text[offset] === ':')
    return at(offset, 'this line is indented too far, or its value has ": "', 'align or quote it');
  return /[:-]$/.test(before.trimEnd())
    ? at(offset, 'this value begins with a special character', 'put it in quotes')
    : at(offset, 'the value has ended before this place', 'put all of it in quotes');
}

/** The offset of the quote that is still open at the end of `text`, if the parser's `reason` speaks of one. */
function openQuoteIn(text: string, reason: string): number | null {
  if (!reason.endsWith('quoted scalar')) return null;
  // Each later quote of that kind is escaped: by a backslash, or as a pair.
  const [mark, tokens] = reason.includes('single') ? ["'", /''?/g] : ['"', /\\.|"/gs];
  return [...text.matchAll(tokens)].findLast(([token]) => token === mark)?.index ?? text.length;
}

export function lineStartAt(text: string, offset: number): number {
  const before = text.slice(0, offset);
  return Math.max(before.lastIndexOf('\n'), before.lastIndexOf('\r')) + 1;
}

/** The line of a mistake, and the one before it with its open bracket. Each attempt parses the text again. */
const MOST_DROPPED_LINES = 2;

/** Only the lines before a mistake can be trusted. Their last item is the one that the mistake lies in. */
export function subjectBefore(text: string, offset: number): string {
  let trusted = text.slice(0, offset);
  for (let dropped = 0; dropped < MOST_DROPPED_LINES; dropped += 1) {
    const end = lineStartAt(trusted, trusted.length);
    trusted = trusted.slice(0, end).trimEnd();
    const tree = treeOf(trusted);
    if (!tree.ok) continue;
    const root = tree.value;
    if (root?.kind !== 'map') return '';
    const path: Path[number][] = [];
    let node = written(root);
    for (const key of [[...root.entries.keys()].at(-1) ?? '', 'resources']) {
      const list = childOf(node, key);
      const last = list?.kind === 'list' ? list.items.at(-1) : undefined;
      if (list?.kind !== 'list' || last === undefined) break;
      path.push(key, list.items.length - 1);
      node = written(last);
    }
    const subject = subjectAt(root.value, path);
    return subject !== '' && /^[ \t]*- /.test(text.slice(end)) ? `after ${subject}` : subject;
  }
  return '';
}
