/** Translates the complaints of zod into the words of the person who wrote the file. */
import type { z } from 'zod';
import type { Path } from './fault.ts';

/** Names the member, or the group and resource, that `path` leads into. */
export function subjectAt(file: unknown, path: Path): string {
  const names: string[] = [];
  let part = file;
  for (const [at, key] of path.slice(0, 4).entries()) {
    part = Object(part)[key];
    const kind = /^(member|group|volume|resource)s$/.exec(String(path[at - 1]))?.[1];
    if (kind === undefined || typeof key !== 'number') continue;
    const name: unknown = Object(part).name ?? (kind === 'resource' ? Object(part).type : null);
    const isWritten = typeof name === 'string' || typeof name === 'number';
    names.push(`${kind} ${isWritten ? name : `number ${key + 1}`}`);
  }
  return names.join(', ');
}

const KINDS: Readonly<Record<string, string>> = {
  array: 'a list, such as [a, b]',
  boolean: 'true or false',
  int: 'a whole number',
  number: 'a number',
  string: 'one text',
};

/** The message for an issue whose schema has none. */
export function expectation(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'invalid_key') return issue.issues[0]?.message;
  if (issue.code === 'invalid_value') return `expected ${issue.values.join(' or ')}`;
  if (issue.code === 'too_small') return `expected at least ${issue.minimum}`;
  if (issue.code === 'too_big') return `expected at most ${issue.maximum}`;
  if (issue.code !== 'invalid_type') return 'expected one text or number, or "" for the empty text';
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

/** The cause of a warning that another file of the same command may settle. */
export function notInFile(kind: 'group' | 'volume', name: string): string {
  return `this file has no ${kind} ${name}`;
}
