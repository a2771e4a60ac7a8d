/**
 * Finds the characters that come with text from a web page or a word processor. Nobody sees them in an editor, but
 * `/srv/shop` with a no-break space after it is another directory, and YAML does not take “ for a quote.
 *
 * They are refused in keys, names, paths and indentation. Text that Holdfast only passes on, such as the value of a
 * variable, may have them. Only the characters of the file count, so an escape such as "\u00a0" is allowed everywhere.
 */
import type { Path } from './fault.ts';
import { lineStartAt } from './syntax.ts';
import { type ScalarNode, written, type YamlNode } from './yaml-tree.ts';

export type OddCharacter = {
  readonly offset: number;
  readonly path: Path;
  readonly severity: 'error' | 'warning';
  readonly detail: string;
  readonly remedy: string;
};

const ALPHABETS = String.raw`[\p{sc=Latin}\p{sc=Greek}\p{sc=Cyrillic}]`;
/** Emoji and scripts such as Arabic need joiners and variation selectors. Latin, Greek and Cyrillic do not. */
const JOINING = String.raw`[[\p{L}\p{M}\p{Extended_Pictographic}\p{Emoji_Modifier}]--${ALPHABETS}]`;
const PART_OF_WRITING = String.raw`(?<=${JOINING})[\p{Join_Control}\p{Variation_Selector}]`;
const UNSEEN = String.raw`\p{Cc}\p{Cf}\p{Default_Ignorable_Code_Point}\p{Noncharacter_Code_Point}`;
const BLANK_OR_UNSEEN = String.raw`[[\p{White_Space}${UNSEEN}]--[ \n\r]]`;

/** Made on demand: Unicode's tables cost milliseconds, and most files have only ASCII. */
export function invisibleCharacters(): RegExp {
  return new RegExp(`(?!${PART_OF_WRITING})${BLANK_OR_UNSEEN}`, 'gv');
}

export const isPlainAscii = (text: string): boolean => !/[^ -~\n\r]/.test(text);

/** These keys take a map of variables, or a program with its arguments. */
const VARIABLES = ['environment', 'parameters', 'options'];
const COMMANDS = ['command', 'start', 'stop', 'recover', 'before-copy'];

/** At most one for each key and value, however many aliases repeat it. */
export function oddCharactersIn(text: string, root: YamlNode): readonly OddCharacter[] {
  if (isPlainAscii(text)) return [];
  const invisible = invisibleCharacters();
  const found = new Map<number, OddCharacter>();
  const check = (node: ScalarNode, path: Path, role: Role): void => {
    if (isPlainAscii(node.text) || found.get(node.start)?.severity === 'error') return;
    const odd = oddCharacterOf(text, node, role, invisible);
    if (odd !== null) found.set(node.start, { ...odd, path });
  };
  const visit = (given: YamlNode, path: Path): void => {
    const node = written(given);
    if (node.kind === 'scalar') check(node, path, roleOf(node, path));
    else if (node.kind === 'list')
      node.items.forEach((item, at) => void visit(item, [...path, at]));
    else {
      for (const [name, entry] of node.entries) {
        check(entry.key, path, 'key');
        // A note or an anchor counts only where an alias uses it.
        if (!name.startsWith('x-')) visit(entry.node, [...path, name]);
      }
    }
  };
  visit(root, []);
  return [...found.values()];
}

type Role = 'key' | 'path' | 'name' | 'free text';

/** Also after an option's name, or after the very characters that this file looks for. */
const BEGINS_AS_PATH = /^[^!-~\p{L}\p{N}]*([\w-]+=)?!?\//u;

function roleOf({ text }: ScalarNode, path: Path): Role {
  const perNode = path.indexOf('per-node');
  const [owner = '', last] = (perNode < 0 ? path : path.toSpliced(perNode, 2)).slice(-2);
  const isPassedOn =
    typeof last === 'string'
      ? VARIABLES.includes(String(owner))
      : COMMANDS.includes(String(owner)) && last !== 0;
  // With several words, it is a script or a sentence.
  if (isPassedOn && /[ \n]/.test(text)) return 'free text';
  if (BEGINS_AS_PATH.test(text)) return 'path';
  return isPassedOn ? 'free text' : 'name';
}

function oddCharacterOf(text: string, node: ScalarNode, role: Role, invisible: RegExp) {
  const spelling = text.slice(node.start, node.end);
  const at = spelling.search(invisible);
  const noun = role === 'name' || role === 'free text' ? 'value' : role;
  const unseen = at < 0 ? null : invisibleAt(text, node.start + at, `this ${noun}`);
  if (unseen !== null && role !== 'free text') return unseen;
  if (node.style === 'quoted') return null;
  const quote = typographicQuoteOf(text, node, role);
  if (quote !== null) return quote;
  // In a text that is otherwise ASCII, it is probably an accident.
  if (unseen === null || !isPlainAscii(spelling.replace(invisible, ''))) return null;
  const remedy = 'remove it; if the program needs it, put the value in quotes';
  return { ...unseen, severity: 'warning', remedy } as const;
}

/** A file may be one long line. */
const LONGEST_QUOTATION = 1_000;
/** One that follows a letter is an apostrophe, or closes a quotation. */
const OPENING_QUOTE = /(?<![\p{L}\p{N}])[\p{Quotation_Mark}--\p{ASCII}]/v;
export const TYPOGRAPHIC_QUOTE = /[\p{Quotation_Mark}--\p{ASCII}]/v;

function typographicQuoteOf(text: string, { start, end, style }: ScalarNode, role: Role) {
  const spelling = text.slice(start, end);
  const at = spelling.search(OPENING_QUOTE);
  if (at < 0) return null;
  const offset = start + at;
  const subject = `the typographic quote ${text[offset]} (${codePointAt(text, offset)}) is no quote for YAML`;
  const remedy = `use the straight quote "; to keep the character, put straight quotes around the value`;
  const isClosed = TYPOGRAPHIC_QUOTE.test(spelling.slice(at + 1));
  const restOfLine = /.*/.exec(text.slice(end, end + LONGEST_QUOTATION))?.[0] ?? '';
  if (!isClosed && style === 'plain-in-brackets' && TYPOGRAPHIC_QUOTE.test(restOfLine)) {
    const detail = `${subject}, so the next comma splits the value`;
    return { offset, severity: 'error', detail, remedy } as const;
  }
  if (at > 0 || !TYPOGRAPHIC_QUOTE.test(spelling.slice(-1))) return null;
  const severity = role === 'free text' ? 'warning' : 'error';
  return { offset, severity, detail: `${subject}, so it is a part of the value`, remedy } as const;
}

/**
 * The invisible character that has probably caused a syntax error at `offset`: the first one in an indentation up
 * to there, or else one in that line or the line before it. The parser itself reports a tab.
 */
export function invisibleCauseOf(text: string, offset: number): Omit<OddCharacter, 'path'> | null {
  if (isPlainAscii(text)) return null;
  const end = offset + text.slice(offset).search(/[\n\r]|$/);
  const near = lineStartAt(text, text.slice(0, lineStartAt(text, offset)).trimEnd().length);
  const invisible = invisibleCharacters();
  for (const { 0: line, index } of text.slice(0, end).matchAll(/[^\n\r]+/g)) {
    const content = line.replaceAll('\t', ' ').replace(/(^| )#.*/s, '');
    const at = content.search(invisible);
    if (at < 0) continue;
    const before = content.slice(0, at);
    if (/^[ -]*$/.test(before))
      return invisibleAt(text, index + at, 'the indentation of this line');
    const isInQuotes = /["']/.test(before) && index + at !== offset;
    if (index >= near && !isInQuotes) return invisibleAt(text, index + at, 'this line');
  }
  return null;
}

/** The first match names the kind of a character. */
const KINDS = [
  [/^\t/, 'a tab'],
  [/^[\u00a0\u2007\u202f]/, 'a no-break space'],
  [/^\p{Cc}/u, 'a control character'],
  [/^\p{White_Space}/u, 'a special space'],
  [/^\p{Bidi_Control}/u, 'a mark of the writing direction'],
] as const;

function invisibleAt(text: string, offset: number, place: string): Omit<OddCharacter, 'path'> {
  const character = String.fromCodePoint(text.codePointAt(offset) ?? 0);
  const kind = KINDS.find(([pattern]) => pattern.test(character))?.[1] ?? 'a zero-width character';
  const detail = `${place} has the invisible character ${codePointAt(text, offset)}, ${kind}`;
  const remedy = `remove it, or type a plain space; to keep it, write ${escapeOf(character)} in double quotes`;
  return { offset, severity: 'error', detail, remedy };
}

function codePointAt(text: string, offset: number): string {
  return `U+${hexOf(text.codePointAt(offset) ?? 0, 4)}`;
}

/** As YAML writes a character in double quotes. */
export function escapeOf(character: string): string {
  const codePoint = character.codePointAt(0) ?? 0;
  return codePoint > 0xffff ? `\\U${hexOf(codePoint, 8)}` : `\\u${hexOf(codePoint, 4)}`;
}

function hexOf(number: number, digits: number): string {
  return number.toString(16).toUpperCase().padStart(digits, '0');
}
