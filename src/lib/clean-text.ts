/**
 * Cleans what a program has printed, because it may print anything that its clients send. A zero byte ends a message
 * to syslog, an escape sequence steers a terminal, and a bidirectional override reverses the text that follows it.
 *
 * Only escape sequences are removed. Any other such character becomes `?`, so the reader sees that something was
 * there, and no two halves of a secret are joined after it was searched for. Bytes that are not UTF-8 have already
 * become U+FFFD.
 *
 * Reference: ECMA-48, 5.4 to 5.6.
 */
import { shortened } from './shortened.ts';

/** A control sequence such as a colour, a control string such as a window's title, or a choice of character set. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these characters are what it looks for
const ESCAPE = /\x1b(?:\[[0-?]*[ -/]*[@-~]|[\]PX^_][^\x07\x1b\n]*(?:\x07|\x1b\\)|[(-+][0-~])?/g;
const CONTROL = /(?![\n\t])[\p{Cc}\p{Bidi_C}]/gu;
/** Longer than any message that Holdfast words itself. */
const LONGEST_LINE = 4_000;

/** A colour may split a secret, so search for secrets afterwards. */
export function withoutEscapes(output: string): string {
  return output.replace(ESCAPE, '');
}

/** For a reader of the output itself. It keeps lines and tabs. */
export function cleanText(output: string): string {
  return withoutEscapes(output).replaceAll('\r\n', '\n').replace(CONTROL, '?');
}

/** For a quotation in the log, the history or an alert: one line of at most `limit` visible characters. */
export function cleanLine(output: string, limit = LONGEST_LINE): string {
  const line = withoutEscapes(output)
    .replace(/\s+/g, (blanks) => (/[^ ]/.test(blanks) ? ' ' : blanks))
    .replace(/\p{C}/gu, '?');
  return shortened(line.trim(), limit);
}
