/** Translates the complaints of the YAML parser and of zod into the words of the person who wrote the file. */
import { type Document, isMap, isSeq, parseDocument, type YAMLError } from 'yaml';
import type { z } from 'zod';
import type { Path } from './fault.ts';

/** Names the member, or the group and resource, that `path` leads into. */
export function subjectAt(document: Document, path: Path): string {
  const names = path.slice(0, 4).flatMap((part, at) => {
    const kind = /^(member|group|volume|resource)s$/.exec(String(path[at - 1]))?.[1];
    if (kind === undefined || typeof part !== 'number') return [];
    const value = (key: string) => document.getIn([...path.slice(0, at + 1), key]);
    const name = value('name') ?? (kind === 'resource' ? value('type') : undefined);
    return `${kind} ${typeof name === 'string' ? name : `number ${part + 1}`}`;
  });
  return names.join(', ');
}

/** Pattern for the parser's message, cause, remedy. The first match counts. */
const SYNTAX = [
  [/^Tabs/, 'this line is indented with a tab', 'replace each tab with spaces'],
  [/be unique/, 'this key occurs twice', 'remove one, or begin a new list item with "- "'],
  [/closing .*quote/, 'a quote is not closed', 'add the closing quote'],
  [/end with a [\]}]/, 'a bracket before this place is not closed', 'add the ] or }'],
  [/multiple documents/, 'a second YAML document begins here', 'remove the line `---`'],
  [/^Plain value|tag/, 'this value begins with a special character', 'put it in quotes'],
  [/^Nested/, 'the next line is indented wrongly, or this value has ": "', 'align or quote it'],
  [/^Implicit/, 'this line is not of the form `key: value`', 'check its indentation and its ": "'],
  [/indicator|column|indent|sequence/, 'this line is indented wrongly', 'align it with its block'],
] as const;

export function syntaxFault(text: string, { message, pos: [offset] }: YAMLError) {
  const [, detail = message, remedy] = SYNTAX.find(([pattern]) => pattern.test(message)) ?? [];
  // Only the text before the error can be trusted. Its last item is the one that the error lies in.
  const end = message.startsWith('Nested') ? `${text}\n`.indexOf('\n', offset) : offset;
  const before = parseDocument(text.slice(0, end));
  const lastIn = (...path: Path): Path => {
    const list = before.getIn(path);
    return isSeq(list) && list.items.length > 0 ? [...path, list.items.length - 1] : path;
  };
  const section = isMap(before.contents) ? String(before.contents.items.at(-1)?.key) : '';
  const subject = subjectAt(before, lastIn(...lastIn(section), 'resources'));
  const beginsItem = subject !== '' && /^[ \t]*- /.test(text.slice(offset));
  return { detail, remedy, subject: beginsItem ? `after ${subject}` : subject };
}

const KINDS: Readonly<Record<string, string>> = {
  array: 'a list, such as [a, b]',
  boolean: 'true or false',
  int: 'a whole number',
  number: 'a number',
  string: 'a text, in quotes if it looks like a number',
};

/** The message for an issue whose schema has none. */
export function expectation(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'invalid_key') return issue.issues[0]?.message;
  if (issue.code === 'invalid_value') return `expected ${issue.values.join(' or ')}`;
  if (issue.code === 'too_small') return `expected at least ${issue.minimum}`;
  if (issue.code === 'too_big') return `expected at most ${issue.maximum}`;
  if (issue.code !== 'invalid_type') return 'expected one text or number';
  return `expected ${KINDS[issue.expected] ?? 'indented lines of the form `key: value`'}`;
}

/** A schema's message has one of three forms: `expected WHAT`, `missing: WHAT`, or `CAUSE; REMEDY`. */
export function causeAndRemedy(message: string, path: Path, isMissing: boolean) {
  const [, wanted] = /^(?:expected|missing:) (.*)$/s.exec(message) ?? [];
  if (wanted === undefined) return message.split(/; (?!.*; )/);
  const last = path.at(-1);
  const key = `\`${path.findLast((part) => typeof part === 'string')}\``;
  const what = typeof last === 'number' ? `item ${last + 1} of ${key}` : key;
  const cause = `${last === undefined ? 'the file' : what} is ${isMissing ? 'missing' : 'not valid'}`;
  return [cause, `${isMissing ? 'add it, with' : 'write'} ${wanted}`];
}
