/**
 * Reads one part of a file with one schema, and turns each issue into a fault with its position. The parts are read
 * separately, so that a mistake in one resource hides no mistake in another.
 */
import { z } from 'zod';
import { isProblemCode } from '../lib/error.ts';
import type { Path } from './fault.ts';
import type { Source } from './source.ts';

/** Returns the parsed value, or reports faults to `source` and returns null. */
export function readPart<S extends z.ZodType>(
  source: Source,
  path: Path,
  raw: unknown,
  schema: S,
): z.output<S> | null {
  const result = schema.safeParse(raw);
  if (result.success) return result.data;
  for (const issue of result.error.issues) reportIssue(source, path, raw, issue, knownKeys(schema));
  return null;
}

function knownKeys(schema: z.core.$ZodType): readonly string[] {
  if (schema instanceof z.ZodPipe) return knownKeys(schema.in);
  return schema instanceof z.ZodObject ? Object.keys(schema.shape) : [];
}

function reportIssue(
  source: Source,
  path: Path,
  raw: unknown,
  issue: z.core.$ZodIssue,
  known: readonly string[],
): void {
  const inner = issue.path.filter((part) => typeof part !== 'symbol');
  const at = [...path, ...inner];
  if (issue.code === 'unrecognized_keys') {
    for (const key of issue.keys) {
      const guess = inner.length === 0 ? nearest(key, known) : null;
      const hint = guess === null ? '' : `; did you mean ${JSON.stringify(guess)}?`;
      source.errorAtKey('CONFIG_UNKNOWN_KEY', [...at, key], `${JSON.stringify(key)}${hint}`);
    }
    return;
  }
  const missing = inner.reduce(valueAt, raw) === undefined && issue.code !== 'custom';
  const message = issue.message.replace(/^Invalid input: /, '');
  const named: unknown = issue.code === 'custom' ? issue.params?.['problem'] : undefined;
  const code = typeof named === 'string' && isProblemCode(named) ? named : 'CONFIG_INVALID';
  const detail = missing ? `missing: ${message.replace(/, received undefined$/, '')}` : message;
  source.error(code, at, detail);
}

/** This function and the next two look into a part that may have failed its schema. */
export function valueAt(raw: unknown, key: string | number): unknown {
  return typeof raw === 'object' && raw !== null ? Reflect.get(raw, key) : undefined;
}

export function listAt(raw: unknown, key: string): readonly unknown[] {
  const value = valueAt(raw, key);
  return Array.isArray(value) ? value : [];
}

export function textAt(raw: unknown, key: string): string | null {
  const value = valueAt(raw, key);
  return typeof value === 'string' ? value : null;
}

/** Finds a known key that differs only by a typo, or by case, dashes or underscores. */
export function nearest(key: string, known: readonly string[]): string | null {
  const plain = (text: string): string => text.toLowerCase().replace(/[-_]/g, '');
  const same = known.find((each) => plain(each) === plain(key));
  if (same !== undefined) return same;
  const ranked = known
    .map((each) => ({ each, distance: editDistance(plain(key), plain(each)) }))
    .toSorted((a, b) => a.distance - b.distance);
  const best = ranked[0];
  return best !== undefined && best.distance <= Math.max(1, key.length / 4) ? best.each : null;
}

/** Levenshtein's distance, one row at a time. */
function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let i = 1; i <= a.length; i += 1) {
    const next = [i];
    for (let j = 1; j <= b.length; j += 1) {
      const replaced = (row[j - 1] ?? 0) + (a[i - 1] === b[j - 1] ? 0 : 1);
      next.push(Math.min(replaced, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[b.length] ?? 0;
}
