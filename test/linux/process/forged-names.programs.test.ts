/** Root plays the set-uid program here: a user chooses the name and the descriptors of such a process. */
import { spawn } from 'node:child_process';
import { chmodSync, closeSync, copyFileSync, openSync, symlinkSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { O_PATH } from '../../../src/linux/disk/held-files.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { findDaemon } from '../../../src/linux/process/find.ts';
import { findHolder } from '../../../src/linux/process/socket-holder.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';

const NOBODY = 65_534;

/** Runs until the test ends, with a socket as its descriptor 3, and the file as its descriptor 4. */
function start(
  [program = '', ...rest]: readonly string[],
  { uid = 0, file = '/dev/null', flags = 0 } = {},
) {
  const fd = openSync(file, flags);
  const child = spawn(program, rest, { uid, stdio: ['ignore', 'ignore', 'ignore', 'pipe', fd] });
  closeSync(fd);
  onTestFinished(() => void child.kill('SIGKILL'));
  return child.pid;
}

it('a daemon needs its account and its program, and not only its name', async () => {
  const [real, forged] = [scratch('holdfast-real-'), scratch('holdfast-forged-')];
  const name = `d${process.pid}`;
  chmodSync(real, 0o755);
  copyFileSync('/bin/sleep', `${real}/${name}`);
  symlinkSync('/bin/sleep', `${forged}/${name}`);
  start([`${forged}/${name}`, '60']);
  const pid = start([`${real}/${name}`, '60'], { uid: NOBODY });
  expect(await findDaemon([name])).toBeNull();
  expect(await findDaemon([name], ['nobody'])).toEqual({ pid, program: name });
});

it('a holder is root, and has opened the real device', async () => {
  const forge = 'mount -t tmpfs none /dev; touch /dev/full; exec sleep 60';
  const namespace = start(['unshare', '-m', 'sh', '-ec', forge]);
  await until(() => textOf(`/proc/${namespace}/comm`) === 'sleep', { what: 'the forged /dev' });
  start(['sleep', '60'], { file: `/proc/${namespace}/root/dev/full` });
  start(['sleep', '60'], { file: '/dev/full', flags: O_PATH });
  start(['sleep', '60'], { file: '/dev/full', uid: NOBODY });
  expect(findHolder('sleep', 'full')).toBeNull();
  const pid = start(['sleep', '60'], { file: '/dev/full' });
  expect(findHolder('sleep', 'full')).toMatchObject({ pid });
});
