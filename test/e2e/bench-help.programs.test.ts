/** Each benchmark explains itself, and starts nothing for that. */
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const bench = (...argv: readonly string[]) =>
  spawnSync(process.execPath, [`${import.meta.dirname}/../../benchmarks/main.ts`, ...argv], {
    encoding: 'utf8',
  });

const names = bench('--help').stdout.match(/(?<=^ {2})[a-z-]+/gm) ?? [];

it('the help lists the benchmarks', () => {
  expect(names).toContain('peers');
});

it.each(names)('`bench %s --help` prints its usage', (name) => {
  expect(bench(name, '--help')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining(`usage: npm run bench -- ${name} `),
    stderr: '',
  });
});
