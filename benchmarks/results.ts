/** The tables of `benchmarks/results`: a run for a part of a table leaves its other lines as they were. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Set by `main.ts` for `--save`. A variable, because each benchmark parses its own arguments. */
export const SAVE_VARIABLE = 'HOLDFAST_BENCH_SAVE';

/** The tracked `benchmarks/results` with `--save`, and otherwise a directory that git ignores. */
export function resultsDirectory(environment = process.env): string {
  const isSaving = environment[SAVE_VARIABLE] === '1';
  return join(import.meta.dirname, isSaving ? 'results' : '../node_modules/.cache/benchmarks');
}

type Line = Readonly<Record<string, unknown>>;

/**
 * Lines that have the same values under `keys` are the same thing, measured again. Each line says when it was
 * measured, since only those of one run can be compared.
 */
export function merged(
  old: readonly Line[],
  fresh: readonly Line[],
  keys: readonly string[],
): readonly Line[] {
  const name = (line: Line): string => JSON.stringify(keys.map((key) => line[key] ?? null));
  const left = new Map(fresh.map((line) => [name(line), line]));
  const table = old.map((line) => {
    const again = left.get(name(line));
    left.delete(name(line));
    return again ?? line;
  });
  return [...table, ...left.values()];
}

export function keepResults(
  table: string,
  fresh: readonly object[],
  keys: readonly string[],
): void {
  const path = join(resultsDirectory(), `${table}.json`);
  mkdirSync(dirname(path), { recursive: true });
  const old: readonly Line[] = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : [];
  const measured = new Date().toISOString().slice(0, 16);
  const lines = merged(
    old,
    fresh.map((line) => ({ ...line, measured })),
    keys,
  );
  writeFileSync(path, `${JSON.stringify(lines, null, 1)}\n`);
}
