/** Renders a table. If it is too wide for the terminal, the widest columns shrink and their cells wrap. */
import { paint, type Style, type Terminal, wrapped } from './terminal.ts';

export type Cell = string | { readonly text: string; readonly style: Style | null };

const GAP = '  ';
/** No column shrinks below this, even if the table then stays too wide. */
const LEAST_WIDTH = 12;

export function renderTable(
  terminal: Terminal,
  head: readonly string[],
  rows: readonly (readonly Cell[])[],
): readonly string[] {
  const natural = head.map((title, column) =>
    Math.max(title.length, ...rows.map((row) => textOf(row[column]).length)),
  );
  const widths = terminal.wraps ? fitted(natural, terminal.width) : natural;
  const heads = head.map((text): Cell => ({ text, style: 'dim' }));
  return [heads, ...rows].flatMap((row) => drawRow(terminal, row, widths));
}

/** Takes from the widest column until all fit, or none may become narrower. */
function fitted(natural: readonly number[], width: number): readonly number[] {
  const widths = [...natural];
  const over = (): number => sum(widths) + GAP.length * (widths.length - 1) - width;
  while (over() > 0) {
    const widest = Math.max(...widths);
    if (widest <= LEAST_WIDTH) break;
    widths[widths.indexOf(widest)] = widest - 1;
  }
  return widths;
}

function drawRow(
  terminal: Terminal,
  row: readonly Cell[],
  widths: readonly number[],
): readonly string[] {
  const columns = widths.map((width, at) => {
    const text = textOf(row[at]);
    return text.length <= width ? [text] : wrapped(text, width);
  });
  const height = Math.max(1, ...columns.map((lines) => lines.length));
  return Array.from({ length: height }, (_, line) =>
    widths
      .map((width, at) => {
        const cell = row[at];
        const padded = (columns[at]?.[line] ?? '').padEnd(width);
        return typeof cell === 'object' ? paint(terminal, cell.style, padded) : padded;
      })
      .join(GAP)
      .trimEnd(),
  );
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}

function textOf(cell: Cell | undefined): string {
  if (cell === undefined) return '';
  return typeof cell === 'string' ? cell : cell.text;
}
