/** The adapter on a real descriptor and a real mapping. The other end of a socket pair plays the kernel. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdtempSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { afterEach, beforeEach, expect, it, onTestFinished } from 'vitest';
import { lockOf } from '../../../src/cluster/file-locks/ranges.ts';
import { binder, nativeModule } from '../../../src/linux/native.ts';
import { PlockDevice } from '../../../src/volume/gfs2/plock-device.ts';
import { aRequest } from '../lock-kernel.ts';

const [AF_UNIX, PACKETS_WITHOUT_BLOCKING] = [1, 0o4005];
const socketpair = binder(nativeModule().load('libc.so.6'))(
  'int socketpair(int domain, int type, int protocol, void *fds)',
);

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(`${tmpdir()}/holdfast-plock-`);
});
afterEach(() => rmSync(directory, { recursive: true }));

function aDaemon() {
  const fds = Buffer.alloc(8);
  socketpair(AF_UNIX, PACKETS_WITHOUT_BLOCKING, 0, fds);
  const kernel = fds.readInt32LE(4);
  const port = new PlockDevice(fds.readInt32LE(0), `${directory}/memory`);
  onTestFinished(() => {
    port.close();
    closeSync(kernel);
  });
  const answered = () => {
    const words = new Int32Array(16);
    readSync(kernel, words);
    return words;
  };
  return { port, kernel, answered, send: (kind: number) => writeSync(kernel, record(kind)) };
}

/** Owner 1 and all of file 1 in lockspace 7. The bytes of `kind`, highest first: flags, wait, exclusive, operation. */
function record(kind: number, result = 0): Int32Array {
  return Int32Array.of(1, 2, 0, kind, 1, 0, result, 7, 1, 0, 0, 0, -1, 0x7fffffff, 1, 0);
}

it.each([
  ['try', 0x101],
  ['wait', 0x10101],
  ['unlock', 0x102],
  ['test', 0x103],
  ['cancel', 0x104],
] as const)('the answer to %s repeats every field', async (verb, kind) => {
  const { port, send, answered } = aDaemon();
  const coming = port.next();
  send(kind);
  const asked = await coming;
  expect(asked).toEqual({ lockspaceId: 7, request: aRequest({ verb }, asked.request.sequence) });
  port.answer({ ...asked, result: 'EAGAIN' });
  expect(answered()).toEqual(record(kind, -11));
});

it('the kernel restarts a cancelled wait, so a suspension causes no EINTR', () => {
  const { port, answered } = aDaemon();
  port.answer({ lockspaceId: 7, request: aRequest({ verb: 'cancel' }, 1), result: 'ok' });
  expect([answered(), answered()]).toEqual([record(0x10101, -512), record(0x104, -4)]);
});

it('F_GETLK gets the process, node and range of the other lock, but keeps its own owner', () => {
  const { port, answered } = aDaemon();
  const request = aRequest({ verb: 'try', owner: 9, start: 4, end: 6, isExclusive: false }, 1);
  const conflict = lockOf({ epoch: 5, number: 3, request });
  port.answer({ lockspaceId: 7, request: aRequest({ verb: 'test' }, 2), result: 'ok', conflict });
  expect([...answered()]).toEqual([1, 2, 0, 3, 9, 3, 1, 7, 1, 0, 4, 0, 5, 0, 1, 0]);
});

it('a new daemon gets the request that the last one had not finished, and no finished one', async () => {
  const [first, second, third] = [aDaemon(), aDaemon(), aDaemon()];
  first.send(0x101);
  const asked = await first.port.next();
  expect(await second.port.next()).toEqual(asked);
  void second.port.next();
  third.send(0x1000002);
  const { request } = await third.port.next();
  expect(request.verb).toBe('close');
  expect(request.sequence).toBeGreaterThan(asked.request.sequence);
});

it('a request names the user of its process, or none if the process is gone', async () => {
  const { port, kernel } = aDaemon();
  // Root can start a process of another user.
  const uid = process.getuid?.() || 4_711;
  const child = spawn('cat', { uid, cwd: '/' });
  const userOfChild = async () => {
    writeSync(kernel, record(0x101).with(4, child.pid ?? 0));
    return (await port.next()).request.user;
  };
  await once(child, 'spawn');
  const alive = await userOfChild();
  child.stdin.end();
  await once(child, 'close');
  expect([alive, await userOfChild()]).toEqual([uid, 0xffff_ffff]);
});

it('an unknown operation gets ENOSYS', async () => {
  const { port, send, answered } = aDaemon();
  send(9);
  send(1);
  expect((await port.next()).request.verb).toBe('try');
  expect(answered()).toEqual(record(9, -38));
});
