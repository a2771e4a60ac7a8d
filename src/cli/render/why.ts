/** Lays out the output of `holdfast why`. The daemon makes the sentences, in `operator/explain/why.ts`. */
import type { Explanation, Sentence } from '../../operator/api/operator.ts';
import { placeInLog } from '../../operator/explain/entry.ts';
import { paint, type Terminal, wrapped } from './terminal.ts';

export function renderWhy(terminal: Terminal, explanation: Explanation): readonly string[] {
  const { answer, remedies, sentences } = explanation;
  const places = sentences.map(place);
  const margin = Math.max(...places.map((text) => text.length)) + 2;
  const evidence = sentences.flatMap(({ text }, at) =>
    wrapped(text, terminal.width - margin).map((line, row) => {
      const mark = row === 0 ? (places[at] ?? '') : '';
      return paint(terminal, 'dim', mark.padEnd(margin)) + line;
    }),
  );
  const advice = remedies.flatMap((text) =>
    wrapped(text, terminal.width - 2).map((line, row) => `${row === 0 ? '- ' : '  '}${line}`),
  );
  return [
    ...answer.flatMap((text) => wrapped(text, terminal.width)),
    ...section('What to do:', advice),
    ...section('Evidence:', evidence),
  ];
}

function section(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : ['', heading, ...lines];
}

function place({ index, atMs }: Sentence): string {
  return index === null ? 'now' : placeInLog(index, atMs);
}
