/**
 * `npm run coverage [-- VITEST_OPTION…]`: runs the tiers `fast` and `wide` with vitest's coverage. It prints a line
 * for each folder of `src`, and the files with the most branches that no test took. `coverage/index.html` shows each
 * line.
 *
 * It counts only what runs in the tests' own process, so no daemon and no other tier. It sets no threshold: a branch
 * that ran may still be unchecked, which only a mutant shows.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { ROOT } from './tiers.ts';

const SUMMARY = join(ROOT, 'coverage/coverage-summary.json');
const WORST_FILES = 15;

type Count = { readonly total: number; readonly covered: number };
type Measure = { readonly lines: Count; readonly branches: Count };
type Row = Measure & { readonly name: string };

const missed = ({ branches }: Measure): number => branches.total - branches.covered;
const percent = ({ covered, total }: Count): string =>
  `${total === 0 ? 100 : Math.floor((100 * covered) / total)} %`;

function sum(name: string, rows: readonly Row[]): Row {
  const of = (kind: keyof Measure): Count => ({
    total: rows.reduce((all, row) => all + row[kind].total, 0),
    covered: rows.reduce((all, row) => all + row[kind].covered, 0),
  });
  return { name, lines: of('lines'), branches: of('branches') };
}

function print(title: string, rows: readonly Row[]): void {
  const line = (name: string, ...cells: readonly string[]): string =>
    name.padEnd(48) + cells.map((cell) => cell.padStart(10)).join('');
  console.log(`\n${line(title, 'lines', 'branches', 'missed')}`);
  for (const row of rows)
    console.log(line(row.name, percent(row.lines), percent(row.branches), `${missed(row)}`));
}

rmSync(SUMMARY, { force: true });
const { status } = spawnSync(
  join(ROOT, 'node_modules/.bin/vitest'),
  [
    'run',
    '--project=fast',
    '--project=wide',
    '--reporter=dot',
    '--coverage',
    '--coverage.reportOnFailure',
    '--coverage.include=src/**/*.ts',
    '--coverage.exclude=src/dashboard/page/**',
    '--coverage.reporter=json-summary',
    '--coverage.reporter=html',
    ...process.argv.slice(2),
  ],
  { cwd: ROOT, stdio: 'inherit' },
);
process.exitCode = status ?? 1;

if (existsSync(SUMMARY)) {
  const { total: _, ...measures }: Record<string, Measure> = JSON.parse(
    readFileSync(SUMMARY, 'utf8'),
  );
  const files = Object.entries(measures).map(([path, measure]) => ({
    name: relative(ROOT, path),
    ...measure,
  }));
  const folders = Map.groupBy(files, ({ name }) => name.split('/', 2).join('/'));
  print('folder', [...[...folders].map(([name, rows]) => sum(name, rows)), sum('src', files)]);
  print('file', files.toSorted((a, b) => missed(b) - missed(a)).slice(0, WORST_FILES));
}
