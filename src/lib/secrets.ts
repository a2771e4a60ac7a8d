/**
 * Hides known secrets in free text. A program may print its password before it fails, and its last messages reach the
 * history, the notifications and all readers.
 *
 * It finds only exact copies, and what a server quotes from settings that it cannot parse.
 * It does not find a secret that the program has encoded or shortened.
 */
import { withoutEscapes } from './clean-text.ts';

export const HIDDEN = '(hidden)';

/** A shorter word would match all over a log. */
const SHORTEST = 6;
/** Holdfast sets these variables itself. */
const OWN_VARIABLE = /^(HOLDFAST_|HA_|OCF_(?!RESKEY_)|OCF_RESKEY_(CRM_meta_|crm_feature_set))/;
/** A message would be useless without its paths. */
const PATH = /^\/(dev|etc|home|mnt|opt|run|srv|tmp|usr|var)\/[\w./-]*$/;

/** How Redis, MariaDB, MySQL and PostgreSQL introduce text that they cannot parse. */
const INTRODUCTIONS = [
  '>>>',
  'user declaration',
  'applying operation',
  'ACL rule',
  'unknown variable',
  'unknown option',
  'ambiguous option',
  'first extra is',
  'near token',
];
const UNPARSED = new RegExp(`(${INTRODUCTIONS.join('|')}) (['"])([^\\n]*)`, 'gi');
/** The name of a setting before its value, or an option by itself. Any other word may be a password. */
const NAME = /^(?:-{0,2}[a-z][a-z\d_.-]*(?=[ =:])|--[a-z][a-z_-]*$)/;

/** A mistyped line may hold a password anywhere. So of its quotation, only the name of the setting stays. */
export function hideUnparsed(output: string): string {
  return output.replace(UNPARSED, (_, introduction: string, quote: string, rest: string) => {
    const end = rest.includes(quote) ? rest.lastIndexOf(quote) : rest.length;
    const text = rest.slice(0, end);
    const [name = ''] = NAME.exec(text) ?? [];
    const shown = name === text ? name : `${name} ...`.trim();
    return `${introduction} ${quote}${shown}${quote}${rest.slice(end + 1)}`;
  });
}

/**
 * The forms in which a text may quote the value: whole, line by line, after `NAME=`, as the password of a URL, and
 * each in JSON.
 */
export function formsOf(value: string): readonly string[] {
  const password = /:\/\/[^:/]*:([^@]+)@/.exec(value)?.[1] ?? '';
  return [value, value.slice(value.indexOf('=') + 1), password, ...value.split(/[\r\n]+/)]
    .filter((part) => part.length >= SHORTEST)
    .flatMap((part) => [part, JSON.stringify(part).slice(1, -1)]);
}

/** Replaces each of the words, the longest first. */
export function hideWords(text: string, words: Iterable<string>): string {
  return [...words]
    .filter((word) => text.includes(word))
    .toSorted((a, b) => b.length - a.length)
    .reduce((rest, word) => rest.replaceAll(word, HIDDEN), text);
}

/** Hides the values that an operator gave to a program, except paths. Call it before you shorten the output. */
export function hideValues(output: string, given: Readonly<Record<string, string>>): string {
  const values = Object.entries(given).flatMap(([name, value]) =>
    OWN_VARIABLE.test(name) || PATH.test(value) ? [] : formsOf(value),
  );
  return hideUnparsed(hideWords(withoutEscapes(output), values));
}
