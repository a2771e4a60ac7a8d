/** Where a real program's progress comes from. `test/daemon/slow-application.test.ts` tests the times. */
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ownMessage } from '../../../src/resources/programs/own-messages.ts';
import { until } from '../../tools/until.ts';
import { slowProgram } from '../support/slow-program.ts';

const READY = ['command', 'test', '-e', 'ready'];
const sh = (script: string) => ['sh', '-c', script];

it.each([
  [
    'a probe with status 75',
    { readiness: ['command', ...sh('echo 62 %; test -e ready || exit 75')] },
  ],
  [
    'the program',
    { progress: 'output', readiness: READY, command: sh('echo 62 %; exec sleep 600') },
  ],
  [
    '`recover`',
    { progress: 'output', recover: sh('echo 62 %; until test -e ready; do sleep .1; done') },
  ],
])('the words of %s are progress once', async (_name, parameters) => {
  const { directory, heard, act } = slowProgram({ command: ['sleep', '600'], ...parameters });
  const starting = act('start');
  await until(() => heard.length > 0, { what: 'it has spoken' });
  writeFileSync(`${directory}/ready`, '');
  expect(await starting).toMatchObject({ status: 0 });
  expect(heard).toEqual(['62 %']);
});

it('a value of the environment is hidden in the progress, and does not hide the progress', async () => {
  const { directory, heard, act } = slowProgram({
    progress: 'mariadb',
    environment: ['ENGINE=InnoDB'],
    readiness: READY,
    command: sh('echo "[Note] InnoDB: 62 %"; exec sleep 600'),
  });
  const starting = act('start');
  await until(() => heard.length > 0, { what: 'it has spoken' });
  writeFileSync(`${directory}/ready`, '');
  expect(await starting).toMatchObject({ status: 0 });
  expect(heard).toEqual(['(hidden): 62 %']);
});

it.each([
  [
    'postgresql',
    'LOG:  ',
    'redo in progress, current LSN: 0/5',
    'FATAL:  the database system is starting up',
  ],
  ['mariadb', '0 [Note] ', 'InnoDB: To recover: 812 pages', '[Warning] Aborted connection 3'],
] as const)('a refused login is no progress of %s', async (source, level, parts, refusal) => {
  const output = `12:00:00 ${level}${parts}\n12:00:01 ${refusal}\n`;
  expect(await ownMessage(source, { cgroup: null, output })).toBe(parts);
});

it('a program is not killed before its whole stop timeout is over', async () => {
  const command = sh('trap "" TERM; : > ready; exec sleep 600');
  const { act } = slowProgram({ command, readiness: READY }, { stopTimeoutMs: 500 });
  await act('start');
  const sinceMs = performance.now();
  expect(await act('stop')).toMatchObject({ status: 0, byForce: true });
  expect(performance.now() - sinceMs).toBeGreaterThan(490);
});
