/** Turns Stryker's results into text: one line for each surviving mutant, and a score for the file. */
import type { GeneratedMutant } from './stryker.ts';

const EXCERPT_LENGTH = 70;

const hasSurvived = ({ status }: GeneratedMutant): boolean =>
  status === 'Survived' || status === 'NoCoverage';

/** `source` is the text of `file`. */
export function survivorLines(
  file: string,
  source: string,
  mutants: readonly GeneratedMutant[],
): readonly string[] {
  return mutants
    .filter(hasSurvived)
    .toSorted((a, b) => a.location.start.line - b.location.start.line)
    .map(({ location, replacement, status }) => {
      const change = `${excerpt(textAt(source, location))}  ->  ${excerpt(replacement)}`;
      const note = status === 'NoCoverage' ? '  (no test runs this)' : '';
      return `${file}:${location.start.line}  ${change}${note}`;
    });
}

/** As in Stryker's own score, a mutant counts as caught if it loops forever, and not at all if it cannot load. */
export function scoreLine(file: string, mutants: readonly GeneratedMutant[]): string {
  const caught = mutants.filter(({ status }) => status === 'Killed' || status === 'Timeout').length;
  const total = caught + mutants.filter(hasSurvived).length;
  const percent = total === 0 ? 100 : Math.floor((100 * caught) / total);
  return `${file}: ${caught} of ${total} mutants caught (${percent} %)`;
}

function textAt(source: string, { start, end }: GeneratedMutant['location']): string {
  const lines = source.split('\n').slice(start.line - 1, end.line);
  const lastLine = lines.pop()?.slice(0, end.column - 1);
  return [...lines, lastLine].join('\n').slice(start.column - 1);
}

function excerpt(code: string): string {
  const line = code.replace(/\s+/g, ' ');
  return line.length > EXCERPT_LENGTH ? `${line.slice(0, EXCERPT_LENGTH - 1)}…` : line;
}
