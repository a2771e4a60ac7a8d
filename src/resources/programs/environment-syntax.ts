/**
 * The syntax of systemd's `EnvironmentFile=`. Pure. A value is a row of quoted parts, and then the rest of its line.
 *
 * Like systemd, it splits the bytes and decodes only the assignments, so a comment may have any encoding. Where systemd
 * would drop an assignment or cut it short, it reports a fault. A fault has the number of its line, never its text.
 *
 * Reference: systemd.exec(5), "EnvironmentFile="; systemd's src/basic/env-file.c, since release 254.
 */
import { decodeText } from '../../lib/text.ts';
import type { Variables } from '../../linux/process/variables.ts';

export type EnvironmentSyntax = {
  /** Those of the good lines. */
  readonly variables: Variables;
  /** The first one. `cause` completes "line 7 of FILE …". */
  readonly fault: { readonly line: number; readonly cause: string } | null;
};

const BYTE_ORDER_MARK = /^\xef\xbb\xbf/;
const QUOTED = /[ \t]*(?:'([^']*)'|"((?:[^"\\]|\\.)*)")/gs;
const VALUE = `(?<quoted>(?:${QUOTED.source})*)[ \\t]*(?<rest>(?:[^\\\\\\r\\n]|\\\\.?)*)`;
/** A comment, a line without `=`, or an assignment. Both CR and LF end a line. */
const ENTRY = new RegExp(`[#;][^\\r\\n]*|(?<name>[^ \\t\\r\\n][^=\\r\\n]*)(?:=${VALUE})?`, 'gs');
const NAME = /^([A-Za-z_]\w*)[ \t]*$/;

export function parseEnvironment(bytes: Buffer): EnvironmentSyntax {
  // In Latin-1, each character stands for one byte.
  const raw = bytes.toString('latin1').replace(BYTE_ORDER_MARK, '');
  const variables = new Map<string, string>();
  let fault: EnvironmentSyntax['fault'] = null;
  for (const entry of raw.matchAll(ENTRY)) {
    const read = readEntry(entry);
    if (read.kind === 'variable') variables.set(read.name, read.value);
    if (read.kind === 'fault')
      fault ??= { line: raw.slice(0, entry.index).split(/\r\n?|\n/).length, cause: read.cause };
  }
  return { variables: Object.fromEntries(variables), fault };
}

type Entry =
  | { readonly kind: 'comment' }
  | { readonly kind: 'variable'; readonly name: string; readonly value: string }
  | { readonly kind: 'fault'; readonly cause: string };

const faulty = (cause: string): Entry => ({ kind: 'fault', cause });

function readEntry({ 0: whole, groups, index, input }: RegExpExecArray): Entry {
  const { name = '', quoted, rest = '' } = groups ?? {};
  if (whole.includes('\0')) return faulty('has a zero byte; the file must be UTF-8, not UTF-16');
  if (quoted === undefined) return { kind: 'comment' };
  // The blank keeps a byte order mark in the middle of the file, which is part of the name.
  const text = decodeText(Buffer.from(` ${name}=${unquoted(quoted)}${unescaped(rest)}`, 'latin1'));
  if (!text.ok) return faulty('is not encoded in UTF-8');
  const equals = text.value.indexOf('=', 2);
  const written = text.value.slice(1, equals);
  const [, valid] = NAME.exec(written) ?? [];
  if (valid === undefined) return faulty(faultOfName(written));
  if (/^['"]/.test(rest)) return faulty('has a quote that is never closed');
  const endsInEscapedCr = rest.endsWith('\r') && input[index + whole.length] === '\n';
  if (endsInEscapedCr || continuesWithCrLf(quoted))
    return faulty('has a backslash before CR LF, but only LF continues a line');
  return { kind: 'variable', name: valid, value: text.value.slice(equals + 1) };
}

function unquoted(parts: string): string {
  return parts.replace(
    QUOTED,
    (_, single: string | undefined, double: string) =>
      single ?? double.replace(/\\(?:\n|(["\\`$]))/g, '$1'),
  );
}

/** Also drops the blanks at the end, unless they are escaped. */
function unescaped(rest: string): string {
  return rest.replace(/\\[\r\n]|\\(.?)|([ \t]+)/gs, (_, escaped = '', blanks = '', at: number) =>
    at + blanks.length === rest.length ? escaped : escaped + blanks,
  );
}

function continuesWithCrLf(parts: string): boolean {
  const escapes = [...parts.matchAll(QUOTED)].flatMap(
    ([, , double]) => double?.match(/\\(?:\r\n|.)/gs) ?? [],
  );
  return escapes.includes('\\\r\n');
}

function faultOfName(name: string): string {
  if (/^export\s/.test(name)) return 'begins with `export`, which only a shell knows';
  const odd = /[^\t -~]/u.exec(name)?.[0].codePointAt(0);
  if (odd === undefined)
    return 'has an invalid name; a name has letters, digits and _, and no digit first';
  return `has the character U+${odd.toString(16).toUpperCase().padStart(4, '0')} in its name`;
}
