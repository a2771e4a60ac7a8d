/**
 * `npm run mutate -- [FILE[:FIRST-LAST]]… [--since COMMIT] [--test FILE]… [--jobs N]`: lets StrykerJS make small
 * changes to source files, and prints each change that the unit tests do not notice.
 *
 * Without a file, it takes the pure files that differ from `--since` (default HEAD). Survivors do not fail the command,
 * because some of them behave like the original. The exit status is 1 if a file has no unit test, and 2 on misuse.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { isPure } from '../pure-files.ts';
import { ROOT } from '../tiers.ts';
import { scoreLine, survivorLines } from './report.ts';
import { installStryker, runStryker } from './stryker.ts';
import { unitTestsOf } from './unit-tests.ts';

function changedPureFiles(since: string): readonly string[] {
  const git = (...argv: readonly string[]) =>
    execFileSync('git', argv, { cwd: ROOT, encoding: 'utf8' }).split('\n');
  const changed = git('diff', '--name-only', '--diff-filter=d', since, '--', 'src');
  const untracked = git('ls-files', '--others', '--exclude-standard', 'src');
  return [...changed, ...untracked].filter((file) => file.endsWith('.ts') && isPure(file));
}

function targetOf(argument: string) {
  const [path = '', lines] = argument.split(':');
  return { file: relative(ROOT, resolve(ROOT, path)), lines };
}

function misuse(message: string): number {
  console.error(message);
  return 2;
}

function main(): number {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      jobs: { type: 'string', default: '1' },
      since: { type: 'string', default: 'HEAD' },
      test: { type: 'string', multiple: true },
    },
  });
  const jobs = Number(values.jobs);
  if (!Number.isInteger(jobs) || jobs < 1) return misuse('--jobs takes a positive integer');
  const files = positionals.length > 0 ? positionals : changedPureFiles(values.since);
  const targets = files.map(targetOf);
  const missing = targets.find(({ file }) => !existsSync(join(ROOT, file)));
  if (missing !== undefined) return misuse(`${missing.file} does not exist`);
  if (targets.length === 0) console.log(`no pure file differs from ${values.since}`);

  let status = 0;
  for (const { file, lines } of targets) {
    const tests = values.test ?? unitTestsOf(file);
    if (tests.length === 0) {
      console.log(`${file}: no unit test imports it. Write one, or name one with --test.`);
      status = 1;
      continue;
    }
    installStryker();
    console.error(`mutating ${file}, with ${tests.join(', ')}`);
    const source = readFileSync(join(ROOT, file), 'utf8');
    const mutants = runStryker({ file, lines, tests, jobs });
    console.log([...survivorLines(file, source, mutants), scoreLine(file, mutants)].join('\n'));
  }
  return status;
}

process.exitCode = main();
