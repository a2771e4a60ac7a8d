/**
 * Our reservation commands on QEMU's real helper, which hangs up on a command that exceeds its limits.
 * The disk behind it is /dev/null, so each answer is an error of the disk.
 * Reference: QEMU, docs/interop/pr-helper.rst.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { isRefusedOnTheWay } from '../../../src/demo/disk/strictest-path.ts';
import {
  persistentReserveIn,
  REPORT_CAPABILITIES,
  toBytes,
} from '../../../src/fencing/devices/scsi/commands.ts';
import {
  READ_FULL_STATUS,
  registerOthers,
} from '../../../src/fencing/devices/scsi/initiator-ports.ts';
import type { PrVerb } from '../../../src/fencing/fence-device.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { ScsiRequest } from '../../../src/linux/disk/sg-io.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { suiteScratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';

provide({ 'qemu-pr-helper': 'qemu-system-common', '/usr/bin/python3': 'python3' });

/** Node cannot send a file descriptor to a program that it has not started as a Node process. */
const CLIENT = `import os, socket, sys
helper = socket.socket(socket.AF_UNIX)
helper.connect(sys.argv[1])
helper.recv(4, socket.MSG_WAITALL)
helper.sendall(bytes(4))
socket.send_fds(helper, [bytes.fromhex(sys.argv[2]).ljust(16, bytes(1))], [os.open('/dev/null', os.O_RDWR)])
try:
    helper.sendall(sys.stdin.buffer.read())
    reply = helper.recv(104, socket.MSG_WAITALL)
except ConnectionError:
    reply = b''
print('answers' if len(reply) == 104 else 'hangs up')`;

const root = suiteScratch('holdfast-pr-');
const socket = join(root, 'socket');
let helper: ChildProcess;

beforeAll(async () => {
  helper = spawn('qemu-pr-helper', ['-k', socket, '-f', join(root, 'pid')], { stdio: 'inherit' });
  await until(() => existsSync(socket), { what: 'the helper listens' });
});
afterAll(async () => {
  if (helper.kill()) await once(helper, 'exit');
});

function send({ cdb, out }: ScsiRequest): string {
  const argv = ['-c', CLIENT, socket, Buffer.from(cdb).toString('hex')];
  const options = { input: out ?? '', encoding: 'utf8', timeout: 30_000 } as const;
  return execFileSync('/usr/bin/python3', argv, options).trim();
}

const bytesOf = (verb: PrVerb) => assertDefined(toBytes(verb), 'a command');
/** RFC 7143 allows 223 bytes. */
const LONGEST_NAME = 'iqn.'.padEnd(223, 'x');
const others = (count: number) => registerOthers(LONGEST_NAME, 1n, { count, aptpl: true });

it.each<[string, ScsiRequest]>([
  ['READ KEYS', bytesOf({ kind: 'read-keys' })],
  ['READ RESERVATION', bytesOf({ kind: 'read-reservation' })],
  ['REPORT CAPABILITIES', REPORT_CAPABILITIES],
  ['READ FULL STATUS', READ_FULL_STATUS],
  ['REGISTER', bytesOf({ kind: 'register', current: 0n, key: 1n, aptpl: true })],
  ['the largest REGISTER of `disk verify`', others(31)],
  ['RESERVE', bytesOf({ kind: 'reserve', key: 1n, type: 5 })],
  ['PREEMPT', bytesOf({ kind: 'preempt', key: 2n, victim: 1n, type: 5 })],
  ['PREEMPT AND ABORT', bytesOf({ kind: 'preempt-and-abort', key: 2n, victim: 1n, type: 5 })],
])('the helper answers %s, and the emulated disk accepts it', (_, request) => {
  expect([send(request), isRefusedOnTheWay(request)]).toEqual(['answers', false]);
});

it.each<[string, ScsiRequest]>([
  ['a read of 8,193 bytes', persistentReserveIn(0, 8_193)],
  ['a longer list of parameters', others(33)],
])('the helper hangs up on %s, and the emulated disk refuses it', (_, request) => {
  expect([send(request), isRefusedOnTheWay(request)]).toEqual(['hangs up', true]);
});
