/**
 * Gives a schema the reading of a value that it asks for. Only the schema knows whether `5432` is a number, as in
 * `port`, or a text, as in `command`. So a value that the schema refuses for its type gets its other reading, once.
 */
import type { z } from 'zod';
import type { Path } from './fault.ts';
import { meaningOf } from './scalars.ts';
import type { Source } from './source.ts';

type Issue = z.core.$ZodIssue;

/** A value, and its path inside the part. */
export type Reading = readonly [Path, unknown];

/** For the part at `path`, whose values `givenAt` gives. It reports a number that would be changed. */
export function otherReadings(
  source: Source,
  path: Path,
  issues: readonly Issue[],
  givenAt: (inner: Path) => unknown,
): readonly Reading[] {
  const readings = new Map<string, Reading>();
  for (const [inner, issue] of leavesOf(issues, [])) {
    const key = JSON.stringify(inner);
    if (readings.has(key)) continue;
    const other = otherReading(source, [...path, ...inner], givenAt(inner), issue);
    if (other !== undefined) readings.set(key, [inner, other]);
  }
  return [...readings.values()];
}

/** Each choice of a union has issues of its own. */
function* leavesOf(issues: readonly Issue[], above: Path): Generator<readonly [Path, Issue]> {
  for (const issue of issues) {
    const path = [...above, ...issue.path.filter((key) => typeof key !== 'symbol')];
    if (issue.code === 'invalid_union') yield* leavesOf(issue.errors.flat(), path);
    else yield [path, issue];
  }
}

function otherReading(source: Source, path: Path, value: unknown, issue: Issue): unknown {
  const expected = issue.code === 'invalid_type' ? issue.expected : issue.code;
  // A parser of our own does not say which type it wants.
  const isOwnParser = issue.code === 'custom' && issue.params?.['problem'] === undefined;
  // After a key, `~` and `null` mean "no value". In a list, such as a command, they can only be text.
  const isInList = typeof path.at(-1) === 'number';
  if (value === null)
    return (isInList && expected === 'string' && source.spellingAt(path)) || undefined;
  if (typeof value === 'number' || typeof value === 'boolean')
    return expected === 'string' || isOwnParser ? String(value) : undefined;
  const meaning = typeof value === 'string' ? meaningOf(value) : null;
  const wantsNumber = expected === 'number' || expected === 'int';
  if (meaning?.kind === 'doubtful' && wantsNumber) {
    source.breaksNewRule('CONFIG_INVALID', path, meaning.cause, meaning.remedy);
    return meaning.value;
  }
  const isWanted = wantsNumber || isOwnParser || ['boolean', 'invalid_value'].includes(expected);
  return meaning?.kind === 'exact' && isWanted ? meaning.value : undefined;
}
