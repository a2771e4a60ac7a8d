/**
 * Reads one part of a file with one schema, and turns each issue into a fault with its position. The parts are read
 * separately, so that a mistake in one resource hides no mistake in another.
 */

import { z } from 'zod';
import { writtenDuration } from '../lib/duration.ts';
import { isProblemCode } from '../lib/error.ts';
import { onceForEach } from '../lib/map.ts';
import { nearest } from '../lib/nearest.ts';
import type { ProblemCode } from '../lib/problems.ts';
import type { Path } from './fault.ts';
import { otherReadings, type Reading } from './readings.ts';
import { meaningOf } from './scalars.ts';
import type { Source } from './source.ts';
import { causeAndRemedy, expectation } from './wording.ts';

/** Such a key only holds anchors or notes, as in a Compose file. */
export const EXTENSION = /^x-/;
const isExtension = (key: string): boolean => EXTENSION.test(key);

/** A compiled schema passes over the many keys that a part leaves out at no cost. */
const compiled = onceForEach((schema: z.ZodType) => z.compile(schema));

/** Returns the parsed value, or reports faults to `source` and returns null. */
export function readPart<S extends z.ZodType>(
  source: Source,
  path: Path,
  raw: unknown,
  schema: S,
): z.output<S> | null {
  const mark = source.faults.length;
  let given =
    isMap(raw) && Object.keys(raw).some(isExtension) ? pick(raw, (key) => !isExtension(key)) : raw;
  let result = (compiled(schema) as S).safeParse(given);
  for (const reread of [otherReadings, oldUnits]) {
    if (result.success) break;
    const readings = reread(source, path, result.error.issues, (inner) =>
      inner.reduce(valueAt, given),
    );
    if (readings.length === 0) continue;
    given = withReadings(given, readings);
    result = schema.safeParse(given);
  }
  if (result.success) return source.faults.length === mark ? result.data : null;
  // Our own wording makes each parse slower, so only a part with a mistake gets it.
  reportIssues(
    source,
    path,
    raw,
    schema,
    schema.safeParse(given, { error: expectation }).error?.issues ?? [],
  );
  return null;
}

function reportIssues(
  source: Source,
  path: Path,
  raw: unknown,
  schema: z.ZodType,
  issues: readonly z.core.$ZodIssue[],
): void {
  const hasUnknownKey = issues.some(({ code }) => code === 'unrecognized_keys');
  for (const issue of issues) {
    const inner = issue.path.filter((part) => typeof part !== 'symbol');
    const at = [...path, ...inner];
    if (issue.code === 'unrecognized_keys') {
      for (const key of issue.keys) {
        const remedy = choice(key, knownKeys(schema, inner), 'remove it');
        source.errorAtKey('CONFIG_UNKNOWN_KEY', [...at, key], `unknown key \`${key}\``, remedy);
      }
      continue;
    }
    const isMissing = inner.reduce(valueAt, raw) === undefined;
    // The unknown key is probably the missing one, misspelt.
    if (hasUnknownKey && (isMissing || inner.length === 0)) continue;
    const [detail = '', remedy] = causeAndRemedy(issue.message, at, isMissing);
    source.error(problemOf(issue), at, detail, remedy);
  }
}

/** In a file that a daemon has run with, a duration without a unit keeps its meaning: milliseconds. */
function oldUnits(
  source: Source,
  path: Path,
  issues: readonly z.core.$ZodIssue[],
  givenAt: (inner: Path) => unknown,
): readonly Reading[] {
  if (source.newRules === 'error') return [];
  return issues.flatMap((issue): readonly Reading[] => {
    if (problemOf(issue) !== 'DURATION_WITHOUT_UNIT') return [];
    const inner = issue.path.filter((key) => typeof key !== 'symbol');
    const given = givenAt(inner);
    const ms = typeof given === 'string' ? meaningOf(given)?.value : given;
    if (typeof ms !== 'number') return [];
    const detail = `the duration ${ms} has no unit, and counts as ${ms} ms`;
    const remedy = `write ${writtenDuration(ms)} to keep that value, or ${ms}s if you meant seconds`;
    source.tolerate('DURATION_WITHOUT_UNIT', [...path, ...inner], detail, remedy);
    return [[inner, `${ms}ms`]];
  });
}

function problemOf(issue: z.core.$ZodIssue): ProblemCode {
  const named: unknown = issue.code === 'custom' ? issue.params?.['problem'] : undefined;
  return typeof named === 'string' && isProblemCode(named) ? named : 'CONFIG_INVALID';
}

/** Makes a copy, because an alias may share `raw` with other parts of the file. */
function withReadings(raw: unknown, readings: readonly Reading[], depth = 0): unknown {
  const whole = readings.find(([inner]) => inner.length === depth);
  if (whole !== undefined) return whole[1];
  const copy = Array.isArray(raw) ? [...raw] : { ...(raw as Raw) };
  for (const [key = '', below] of Map.groupBy(readings, ([inner]) => inner[depth]))
    Reflect.set(copy, key, withReadings(valueAt(raw, key), below, depth + 1));
  return copy;
}

/** The keys that `schema` allows at `path`. */
export function knownKeys(schema: unknown, path: Path = []): readonly string[] {
  const [next, ...rest] = path;
  if (schema instanceof z.ZodPipe) return knownKeys(schema.in, path);
  if (schema instanceof z.ZodOptional) return knownKeys(schema.unwrap(), path);
  if (schema instanceof z.ZodArray) return knownKeys(schema.element, rest);
  if (schema instanceof z.ZodRecord && schema.keyType instanceof z.ZodEnum)
    return schema.keyType.options.map(String);
  if (!(schema instanceof z.ZodObject)) return [];
  return next === undefined ? Object.keys(schema.shape) : knownKeys(schema.shape[next], rest);
}

/** The remedy for an unknown word: the nearest known word, or else all of them. */
export function choice(word: string, known: readonly string[], otherwise: string): string {
  const guess = nearest(word, known);
  if (guess !== null) return `write \`${guess}\` if you meant that, or ${otherwise}`;
  return known.length === 0 ? otherwise : `${otherwise}, or use one of: ${known.join(', ')}`;
}

export type Raw = Readonly<Record<string, unknown>>;

export function isMap(value: unknown): value is Raw {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function pick(raw: Raw, isWanted: (key: string) => boolean): Raw {
  return Object.fromEntries(Object.entries(raw).filter((entry) => isWanted(entry[0])));
}

/** This function and the next two look into a part that may have failed its schema. */
export function valueAt(raw: unknown, key: string | number): unknown {
  return typeof raw === 'object' && raw !== null ? Reflect.get(raw, key) : undefined;
}

export function listAt(raw: unknown, key: string): readonly unknown[] {
  const value = valueAt(raw, key);
  return Array.isArray(value) ? value : [];
}

/** A name may look like a number. */
export function textAt(raw: unknown, key: string | number): string | null {
  const value = valueAt(raw, key);
  return typeof value === 'object' || value === undefined ? null : String(value);
}
