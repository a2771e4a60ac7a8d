/** Runs the exploration in a process of its own, because it loads patched sources beside the real ones. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { RULES } from './rules.ts';

const timeout = 900_000;

it('no history of a volume does harm, and each rule that is left out is found', { timeout }, () => {
  const main = fileURLToPath(new URL('main.ts', import.meta.url));
  const flags = process.env['HOLDFAST_LONG'] === '1' ? ['--long'] : [];
  const { status, stdout, stderr } = spawnSync(process.execPath, [main, ...flags], {
    encoding: 'utf8',
    timeout,
  });
  expect(status, stdout + stderr).toBe(0);
  expect(stdout.match(/^ok +without/gm)).toHaveLength(RULES.length);
});
