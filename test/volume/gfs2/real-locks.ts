/**
 * fcntl locks of real processes on a mounted GFS2, through the real device and the table. A new port takes over twice
 * for each request: before its answer, and after it. So every request is inherited, and every answer is repeated.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { NO_LOCKS } from '../../../src/cluster/file-locks/schema.ts';
import { sessionOf, withRequest } from '../../../src/cluster/file-locks/table.ts';
import { openPlockDevice } from '../../../src/volume/gfs2/plock-device.ts';

/** Each line of its input is a command of fcntl, a type, a start and a length. */
const LOCKER = `$| = 1; open(F, '+>>', $ARGV[0]) or die;
  while (<STDIN>) { ($command, @lock) = split; $flock = pack('s x6 q q x8', @lock);
    print fcntl(F, $command + 0, $flock) ? join(' ', unpack('s x6 q q l', $flock)) : 'errno ' . ($! + 0) }`;
const [GETLK, SETLK, SETLKW, WRITE, UNLOCK] = [5, 6, 7, 1, 2];

function aLocker(file: string) {
  const child = spawn('perl', ['-e', LOCKER, file], { stdio: ['pipe', 'pipe', 'inherit'] });
  const call = async (...words: readonly number[]) => {
    child.stdin.write(`${words.join(' ')}\n`);
    return String(await once(child.stdout, 'data'));
  };
  return { child, call };
}

export async function checkRealLocks(
  file: string,
  until: (holds: () => boolean) => Promise<unknown>,
): Promise<void> {
  let locks = NO_LOCKS;
  let port = await openPlockDevice();
  const serve = async () => {
    for (;;) {
      await port.next();
      for (let daemon = 0; daemon < 2; daemon += 1) {
        port.close();
        port = await openPlockDevice();
        const { lockspaceId, request } = await port.next();
        locks = withRequest(locks, { epoch: 1, number: 1, request });
        for (const answer of sessionOf(locks, 1).answers) port.answer({ ...answer, lockspaceId });
      }
    }
  };
  void serve();
  const taint = () => readFileSync('/proc/sys/kernel/tainted', 'utf8');
  const taintBefore = taint();
  const [holder, waiter, killed] = [aLocker(file), aLocker(file), aLocker(file)];
  assert.equal(await holder.call(SETLK, WRITE, 0, 0), '1 0 0 0');
  assert.equal(await holder.call(SETLK, UNLOCK, 10, 10), '2 10 10 0');
  assert.equal(await waiter.call(GETLK, WRITE, 15, 10), `1 20 0 ${holder.child.pid}`);
  assert.equal(await waiter.call(GETLK, WRITE, 10, 10), '2 10 10 0');
  assert.equal(await waiter.call(SETLK, WRITE, 9, 1), 'errno 11');
  void killed.call(SETLKW, WRITE, 0, 5);
  const granted = waiter.call(SETLKW, WRITE, 0, 5);
  await until(() => locks.files[0]?.waiting.length === 2);
  // A suspension must not end a wait.
  waiter.child.kill('SIGSTOP');
  waiter.child.kill('SIGCONT');
  killed.child.kill('SIGKILL');
  await until(() => locks.files[0]?.waiting.length === 1);
  holder.child.kill('SIGKILL');
  assert.equal(await granted, '1 0 5 0');
  waiter.child.stdin.end();
  await until(() => locks.files.length === 0);
  assert.equal(
    taint(),
    taintBefore,
    'the kernel warns of an answer that reaches the wrong request',
  );
  port.close();
}
