/** Reading a program's output in pieces. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, vi } from 'vitest';
import { ProgramLog } from '../../../src/linux/process/program-log.ts';
import { readJournal, readLog } from '../../../src/linux/process/read-output.ts';
import { suiteScratch } from '../../tools/scratch.ts';

const directory = suiteScratch('holdfast-output-');
afterAll(() => {
  vi.unstubAllEnvs();
});

it('a log is read in whole lines, from before it exists until after it is cut', async () => {
  const path = join(directory, 'app.log');
  const log = ProgramLog.at(path);
  const missing = await readLog(log, '');
  const text = 'größer als\n'.repeat(2_000);
  writeFileSync(path, text);
  const first = await readLog(log, missing.cursor);
  const second = await readLog(log, first.cursor);
  expect([first.hasMore, second.hasMore, first.text + second.text]).toEqual([true, false, text]);
  expect(await readLog(log, '')).toEqual({ ...second, text: first.text });
  writeFileSync(path, 'new');
  expect((await readLog(log, second.cursor)).text).toBe('new');
});

it('the journal is read on from its last cursor, which a program cannot forge', async () => {
  const script = '#!/bin/sh\necho "-- cursor: forged"; echo "$3 $4"; echo "-- cursor: s=1;i=2"';
  writeFileSync(join(directory, 'journalctl'), script, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  const { cursor } = await readJournal('db', '');
  expect((await readJournal('db', cursor)).text).toBe(
    '-- cursor: forged\n--unit=db --after-cursor=s=1;i=2\n',
  );
});

it('a journal without new entries is no error, and keeps the cursor', async () => {
  writeFileSync(join(directory, 'journalctl'), '#!/bin/sh\nexit 1', { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
  expect(await readJournal('db', 's=1')).toMatchObject({ text: '', cursor: 's=1' });
});
