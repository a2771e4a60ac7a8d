/** `second-alarm.c`, preloaded into a program that loses an alarm as user-mode Linux does. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { COMPILER } from '../../sandbox/needs.ts';
import { provide } from '../../sandbox/packages.ts';
import { scratch } from '../../scratch.ts';
import { run } from './host.ts';
import { buildPreload } from './preload.ts';

it('repeats a lost alarm, which would otherwise never come', async () => {
  provide(COMPILER);
  const directory = scratch('holdfast-alarm-');
  const program = join(directory, 'lost-alarm');
  await run(['gcc', '-Wall', '-Werror', '-o', program, join(import.meta.dirname, 'lost-alarm.c')]);
  const statusWith = (library: string) =>
    spawnSync(program, { env: { LD_PRELOAD: library } }).status;
  expect(statusWith(await buildPreload('second-alarm', directory))).toBe(0);
  expect(statusWith('')).toBe(1);
});
