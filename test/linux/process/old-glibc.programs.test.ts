/** The packages accept glibc 2.28, whose posix_spawn can neither change the directory nor close all descriptors. */
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { Level } from 'level';
import { expect, onTestFinished, test, vi } from 'vitest';
import { launch } from '../../../src/linux/process/launch.ts';
import { suiteScratch } from '../../tools/scratch.ts';

vi.mock(import('../../../src/linux/native.ts'), async (original) => {
  const real = await original();
  const binder: typeof real.binder = (library) => (prototype) => {
    if (/addchdir_np|addclosefrom_np/.test(prototype)) throw new Error('no such function');
    return real.binder(library)(prototype);
  };
  return { ...real, binder };
});

const scratch = suiteScratch('holdfast-old-glibc-');

async function outputOf(script: string, directory: string | null): Promise<string> {
  const { output, ended } = await launch({
    argv: ['sh', '-c', script, 'sh', 'two words'],
    environment: { PATH: process.env['PATH'] },
    directory,
    input: 'nothing',
    output: 'pipes',
  });
  const printed = output === null ? '' : await text(output);
  expect(await ended).toEqual({ status: 0, signal: null });
  return printed.trim();
}

test.each([null, '/'])(
  'a process in the directory %s gets no file of the Raft log',
  async (directory) => {
    const location = join(scratch, 'log');
    const log = new Level(location);
    await log.open();
    onTestFinished(() => log.close());
    expect(await outputOf('ls -l /proc/$PPID/fd || true', directory)).toContain(location);
    expect(await outputOf('ls -l /proc/$$/fd || true', directory)).not.toContain(location);
  },
);

test('a process runs in the given directory, with its arguments', async () => {
  expect(await outputOf('echo "$(pwd -P) $1"', scratch)).toBe(`${scratch} two words`);
});
