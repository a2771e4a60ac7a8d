/**
 * Tells a script that tunes a server or its accounts at each start from one that changes its data. Pure.
 *
 * It knows only the harmless statements, so any other counts as a change.
 */

/** Strings, quoted names and comments. The server runs the text of a comment that begins with `!` or `M!`. */
const QUOTED =
  /'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[^`]*`|\/\*(?!M?!).*?\*\/|(?:--(?=\s)|#)[^\n]*/gs;
const EXECUTED_COMMENT = /\/\*M?!\d*|\*\//g;
const HARMLESS = [
  /^(set(?! statement)|use|select|show|grant|revoke|flush|install|analyze|cache index|load index)\b/,
  /^(create( or replace)?|alter|drop|rename) (user|role)\b/,
  /^create (?!or replace)/,
  /^insert (?!.*on duplicate key)/,
  /^(update|delete from|truncate( table)?|replace into) performance_schema\./,
  /^call sys\./,
  /^start (slave|replica)\b/,
];

export function keepsAllRows(script: string): boolean {
  return script
    .replace(QUOTED, (text) => (text.startsWith('`') ? text.replace(/\W/g, '') : ' '))
    .replace(EXECUTED_COMMENT, ' ')
    .split(';')
    .map((statement) => statement.trim().replace(/\s+/g, ' ').toLowerCase())
    .every((statement) => statement === '' || HARMLESS.some((kind) => kind.test(statement)));
}
