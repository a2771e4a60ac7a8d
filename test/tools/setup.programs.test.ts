/** `npm run setup` and `.ci/run`, with a script in place of npm. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { scratch } from './scratch.ts';
import { ROOT } from './tiers.ts';

/** It fails if its arguments match `FAILS`. */
const NPM = `#!/bin/sh
echo "called: npm $*" >&2
install -D /dev/null node_modules/.bin/node
case "$*" in $FAILS) exit 1 ;; esac`;

function aClone() {
  const cwd = join(scratch('holdfast-setup-'), 'clone');
  mkdirSync(join(cwd, 'bin'), { recursive: true });
  for (const path of ['package.json', '.ci/run', 'test/tools/setup.sh'])
    cpSync(join(ROOT, path), join(cwd, path));
  writeFileSync(join(cwd, 'bin/npm'), NPM, { mode: 0o755 });
  const run = (argv: readonly string[], FAILS: string) => {
    const env = { PATH: `${cwd}/bin:${process.env['PATH']}`, FAILS };
    return spawnSync('bash', argv, { cwd, env, encoding: 'utf8' });
  };
  const setUp = (lock: string, fails = 'nothing') => {
    writeFileSync(join(cwd, 'package-lock.json'), lock);
    const { status, stdout, stderr } = run(['test/tools/setup.sh'], fails);
    expect(stdout).toBe('');
    const installs = stderr.includes('called: npm install');
    // npm itself prints nothing for a minute.
    expect(stderr.startsWith('Installing the npm packages')).toBe(installs);
    return { status, installs };
  };
  return { run, setUp };
}

it('the set-up installs once for each lock file, and again after any installation that failed', () => {
  const { setUp } = aClone();
  expect(setUp('a')).toEqual({ status: 0, installs: true });
  expect(setUp('a')).toEqual({ status: 0, installs: false });
  expect(setUp('b', 'rebuild*')).toEqual({ status: 1, installs: true });
  expect(setUp('a')).toEqual({ status: 0, installs: true });
});

it('the gate goes on after a step has failed, and then fails', () => {
  const { run } = aClone();
  expect(run(['.ci/run'], 'nothing').status).toBe(0);
  const { status, stdout } = run(['.ci/run'], '*wide');
  expect(stdout).toMatch(/^ok .* npm test\nFAILED .* wide\n.*\nok .* core\nThe gate has FAILED/m);
  expect(status).toBe(1);
});
