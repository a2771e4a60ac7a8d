/** The terminal's width, colours and character set. Output into a pipe has no colours (https://no-color.org). */
import { inspect, styleText } from 'node:util';

export type Lines = readonly string[];
export type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow' | 'alarm';

export type Terminal = {
  readonly width: number;
  readonly colour: boolean;
  readonly unicode: boolean;
  /** Whether tables are wrapped to fit the width. In a pipe, each row stays on one line. */
  readonly wraps: boolean;
};

const FORMATS = {
  bold: 'bold',
  dim: 'dim',
  red: 'red',
  green: 'green',
  yellow: 'yellow',
  alarm: ['bold', 'whiteBright', 'bgRed'],
} as const satisfies Record<Style, unknown>;

const DEFAULT_WIDTH = 100;
const MAX_WIDTH = 160;
const MIN_WIDTH = 40;

export function terminalOf(
  stream: { readonly isTTY?: boolean; readonly columns?: number },
  env: Readonly<Record<string, string | undefined>>,
): Terminal {
  const tty = stream.isTTY === true;
  const locale = env['LC_ALL'] || env['LC_CTYPE'] || env['LANG'] || '';
  const columns = stream.columns ?? Number(env['COLUMNS'] ?? DEFAULT_WIDTH);
  return {
    width: Math.min(MAX_WIDTH, Math.max(MIN_WIDTH, columns || DEFAULT_WIDTH)),
    colour: tty && !env['NO_COLOR'] && env['TERM'] !== 'dumb',
    // A pipe usually ends in something that reads UTF-8; a console of a rescue system may not.
    unicode: tty ? /utf-?8/i.test(locale) : !/^(C|POSIX)$/.test(locale),
    wraps: tty,
  };
}

export function paint(terminal: Terminal, style: Style | null, text: string): string {
  if (style === null || !terminal.colour || text === '') return text;
  // `terminalOf` has already decided for the stream that gets this text.
  return styleText(FORMATS[style], text, { validateStream: false });
}

const RESET = 0;
/** The numbers of the sequences that begin or end a style of `paint`. */
const OWN_CODES = Object.values(FORMATS)
  .flat()
  .flatMap((format) => inspect.colors[format] ?? []);

const CONTROLS = new RegExp(
  `(\\x1b\\[(?:${[RESET, ...OWN_CODES].join('|')})m|[\\n\\t])|[\\p{Cc}\\p{Bidi_C}]`,
  'gu',
);

/** Text may quote a program, which must not steer the terminal. Only the styles of `paint` pass. */
export function harmless(text: string): string {
  return text.replace(CONTROLS, (_control, own?: string) => own ?? '?');
}

/** Breaks text at blanks. A word that is wider than a line is cut. */
export function wrapped(text: string, width: number): readonly string[] {
  const most = Math.max(1, width);
  const lines: string[] = [];
  let line = '';
  for (const word of text.split(' ').flatMap((each) => pieces(each, most))) {
    const joined = line === '' ? word : `${line} ${word}`;
    if (joined.length <= most) {
      line = joined;
    } else {
      lines.push(line);
      line = word;
    }
  }
  return [...lines, line];
}

function pieces(word: string, most: number): readonly string[] {
  if (word.length <= most) return [word];
  return word.match(new RegExp(`.{1,${most}}`, 'gs')) ?? [word];
}
