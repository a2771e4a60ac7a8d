/** The commands with the real programs of GNU and of uutils. strace shows their system calls, and makes them fail. */
import { spawnSync } from 'node:child_process';
import { readFileSync, realpathSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { gnuProgram, syncArgv } from '../../../src/linux/process/portable-commands.ts';
import type { Site } from '../../../src/resources/services/port.ts';
import { sortRulesHere } from '../../../src/resources/services/postgresql/sort-rules.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { STRACE, UUTILS, UUTILS_DIRECTORY } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch, suiteScratch } from '../../tools/scratch.ts';

provide({ ...STRACE, ...UUTILS });

const GNU_DIRECTORY = '/usr/bin';
const CALLS = 'fsync,fdatasync,syncfs';

const place = realpathSync(suiteScratch('holdfast-sync-'));
const [first, second] = [join(place, 'first'), join(place, 'a second')];
for (const file of [first, second]) writeFileSync(file, 'text');

/** The exit status, and each sync as `CALL PATH`. sync(2) itself is left out, because it would wait for other tests. */
function trace(directory: string, argv: readonly string[], ...options: readonly string[]) {
  const filter = ['-e', `trace=sync,${CALLS}`, '-e', 'inject=sync:retval=0', ...options];
  const { status, stderr } = spawnSync('strace', ['-fqqy', ...filter, ...argv], {
    encoding: 'utf8',
    env: { PATH: `${directory}:${process.env['PATH']}` },
  });
  const calls = [...stderr.matchAll(/(\w*sync\w*)\((?:\d+<(.*)>)?\)/g)];
  return { status, calls: calls.map(([, call, path = 'all']) => `${call} ${path}`) };
}

const SCOPES = [
  { scope: 'contents', call: 'fdatasync', paths: [first, second, place] },
  { scope: 'contents-and-times', call: 'fsync', paths: [first, second] },
  { scope: 'file-system', call: 'syncfs', paths: [first, place] },
] as const;

describe.each([
  ['GNU', GNU_DIRECTORY],
  ['uutils', UUTILS_DIRECTORY],
])('with the programs of %s', (_name, directory) => {
  it.each(SCOPES)('a sync of $scope calls $call for each path', ({ scope, call, paths }) => {
    const { mtimeMs } = statSync(first);
    const calls = paths.map((path) => `${call} ${path}`);
    expect(trace(directory, syncArgv(scope, ...paths))).toEqual({ status: 0, calls });
    expect([statSync(first).mtimeMs, readFileSync(first, 'utf8')]).toEqual([mtimeMs, 'text']);
  });
});

it('control: without an option, the sync of uutils does not sync its file', () => {
  expect(trace(UUTILS_DIRECTORY, ['sync', first])).toEqual({ status: 0, calls: ['sync all'] });
});

// Debian 12 has uutils 0.0.17, which ignores these errors. Ubuntu's 0.8 does not.
it.each(SCOPES)('a sync of $scope fails if its first $call does', ({ scope }) => {
  const failing = ['-P', first, '-e', `inject=${CALLS}:error=EIO`];
  expect(trace(GNU_DIRECTORY, syncArgv(scope, first, second), ...failing).status).toBe(1);
});

describe("where GNU's programs have a prefix", () => {
  /** The name without the prefix fails, so a call of it cannot go unnoticed. */
  function installWithPrefix(name: string): void {
    const directory = scratch('holdfast-prefix-');
    symlinkSync(join(GNU_DIRECTORY, name), join(directory, `gnu${name}`));
    symlinkSync(join(GNU_DIRECTORY, 'false'), join(directory, name));
    vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
    onTestFinished(() => void vi.unstubAllEnvs());
  }

  it('gnuchown gives the data to their user', async () => {
    installWithPrefix('chown');
    const file = join(scratch('holdfast-data-'), 'file');
    writeFileSync(file, '');
    await new Setup(null, new AbortController().signal).giveTo('nobody:nogroup', file);
    expect(statSync(file).uid).toBe(65_534);
  });

  it('gnusort shows the sort order of the C library', async () => {
    installWithPrefix('sort');
    const site = { account: { name: 'root', group: 'root' }, server: { path: '/bin/true' } };
    expect((await sortRulesHere(site as Site, [])).orders).toHaveProperty(['C.utf8']);
  });

  it('a machine without them uses the plain names', async () => {
    expect([await gnuProgram('chown'), await gnuProgram('sort')]).toEqual(['chown', 'sort']);
  });
});
