/** Runs the demo of an installed `holdfast` as a stranger would: without root, and far from a checkout. */
import { execFile } from 'node:child_process';
import { chownSync, readdirSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect } from 'vitest';
import { DEMO_LIMIT_MS, expectGoodReport } from '../../tools/demo/check-demo.ts';
import { scratch } from '../../tools/scratch.ts';

const NOBODY = 65_534;

/** The user `nobody` must be able to read `command`. `path` is all of its PATH. */
export async function expectDemoOf(command: string, path = '/usr/bin:/bin'): Promise<void> {
  const home = scratch('stranger-');
  chownSync(home, NOBODY, NOBODY);
  const { stdout } = await promisify(execFile)(command, ['demo', '--json', '--patient'], {
    cwd: home,
    env: { PATH: path, HOME: home, TMPDIR: home },
    uid: NOBODY,
    gid: NOBODY,
    timeout: DEMO_LIMIT_MS,
  });
  expectGoodReport(stdout);
  expect(readdirSync(home)).toEqual([]);
}
