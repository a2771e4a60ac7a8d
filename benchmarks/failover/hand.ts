/**
 * `node hand.ts JSON`, in a node: a takeover by hand, with the bare calls and nothing else. No
 * cluster, no lease, no proof, no verification. It gets ready, says so with the file `/lab/ready`,
 * waits for `/lab/go`, takes over as fast as this machine can, and writes down how long each step took. One
 * that stays waits for `/lab/leave` then, stops all of it in order, and says so with `/lab/left`.
 */
import { existsSync, mkdirSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { createConnection } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { monotonicClock } from '../../src/linux/clock.ts';
import { findBlockDevice } from '../../src/linux/disk/block-device.ts';
import { mountDirectly, unmountDirectly } from '../../src/linux/disk/mount-call.ts';
import { withJournalInMemory } from '../../src/linux/disk/read-ahead.ts';
import { ioctl, type ScsiResult, SgDevice } from '../../src/linux/disk/sg-io.ts';
import { readSuperblock } from '../../src/linux/disk/superblock.ts';
import { enterRealTime } from '../../src/linux/host/scheduling.ts';
import { announce } from '../../src/linux/network/announce.ts';
import { addAddress, addMacvlan, link, setLinkUp } from '../../src/linux/network/network.ts';
import { type LongLived, startLongLived } from '../../src/linux/process/long-lived.ts';

export type HandWork = {
  readonly key: number;
  readonly device: string;
  readonly directory: string;
  readonly address: string;
  readonly port: number;
  readonly mac: string;
  readonly argv: readonly string[];
  /** It is started while this gets ready, and told on its standard input when its turn has come. */
  readonly prestart: boolean;
  /** Until it is told to leave. */
  readonly stays: boolean;
  readonly environment: Readonly<Record<string, string>>;
};

const BLKFLSBUF = 0x1261;
const LINK = 'hand0';
const never = new AbortController().signal;
const work = JSON.parse(process.argv[2] ?? '') as HandWork;
const stepsMs: Record<string, number> = {};

async function timed<T>(name: string, step: () => Promise<T>): Promise<T> {
  const began = performance.now();
  const value = await step();
  stepsMs[name] = performance.now() - began;
  return value;
}

/** A unit attention says "not executed". */
async function command(
  disk: SgDevice,
  cdb: readonly number[],
  out: Uint8Array | null = null,
  inLength = 0,
): Promise<ScsiResult> {
  for (;;) {
    const result = await disk.execute({ cdb, out, inLength, timeoutMs: 2_000 }, never);
    if (result.kind !== 'completed' || result.sense?.key !== 6) return result;
  }
}

function reserveOut(
  disk: SgDevice,
  action: number,
  type: number,
  key: bigint,
  other: bigint,
): Promise<ScsiResult> {
  const parameters = Buffer.alloc(24);
  parameters.writeBigUInt64BE(key, 0);
  parameters.writeBigUInt64BE(other, 8);
  return command(disk, [0x5f, action, type, 0, 0, 0, 0, 0, 24, 0], parameters);
}

/** REGISTER AND IGNORE EXISTING KEY, PREEMPT of whoever holds, reset, SYNCHRONIZE CACHE. */
async function fence(disk: SgDevice): Promise<void> {
  const key = BigInt(work.key);
  await reserveOut(disk, 6, 0, 0n, key);
  const held = await command(disk, [0x5e, 1, 0, 0, 0, 0, 0, 0, 24, 0], null, 24);
  const holder = held.kind === 'completed' && held.data.length >= 16 ? held.data : null;
  const taken = holder === null || holder.readUInt32BE(4) === 0;
  if (taken) await reserveOut(disk, 1, 5, key, 0n);
  else await reserveOut(disk, 4, 5, key, holder.readBigUInt64BE(8));
  await disk.resetLogicalUnit(never);
  await command(disk, [0x35, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
}

async function mount(): Promise<void> {
  const { device, directory } = work;
  await ioctl(openSync(device, 'r'), BLKFLSBUF, null);
  const { replay } = await readSuperblock(device);
  const mounted = await withJournalInMemory(device, replay, monotonicClock, () =>
    mountDirectly({ device, directory, type: 'ext4', options: [] }, never),
  );
  if (!mounted) throw new Error('the mount failed');
}

async function address(): Promise<void> {
  await addMacvlan({ name: LINK, parent: 'eth3', mac: work.mac });
  await setLinkUp(await link(LINK), true);
  announce(await addAddress(LINK, `${work.address}/24`), work.address);
}

async function launchApplication(): Promise<LongLived> {
  const { argv, environment } = work;
  const output = { kind: 'file', path: '/lab/hand-application.log', input: 'pipe' } as const;
  const process = await startLongLived({ argv, environment, output });
  if (!work.stays) process.unref();
  return process;
}

async function application(running: LongLived): Promise<void> {
  running.input?.end('start\n');
  while (!(await connects())) await pause(1);
}

async function leave({ mark, ended }: LongLived): Promise<void> {
  process.kill(mark.pid, 'SIGTERM');
  await timed('stop', () => ended);
  const unmounted = timed('unmount', () => unmountDirectly(work.directory));
  await setLinkUp(await link(LINK), false);
  if (!(await unmounted)) throw new Error('the mount stays');
}

function connects(): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection({ host: work.address, port: work.port });
    socket.once('connect', () => resolve(true)).once('error', () => resolve(false));
    socket.once('close', () => socket.destroy());
    socket.once('connect', () => socket.destroy());
  });
}

const { path } = await findBlockDevice(work.device);
const disk = new SgDevice(path);
mkdirSync(work.directory, { recursive: true });
await command(disk, [0, 0, 0, 0, 0, 0]);
const early = work.prestart ? await launchApplication() : null;
enterRealTime();
writeFileSync('/lab/ready', '');
while (!existsSync('/lab/go')) await pause(1);
const began = performance.now();
await Promise.all([
  timed('fence', () => fence(disk)).then(() => timed('mount', mount)),
  timed('address', address),
]);
let running = early;
await timed('application', async () => {
  running ??= await launchApplication();
  await application(running);
});
stepsMs['all'] = performance.now() - began;
writeFileSync('/lab/steps.json', JSON.stringify(stepsMs));
if (work.stays && running !== null) {
  while (!existsSync('/lab/leave')) await pause(1);
  await leave(running);
  const { stop, unmount } = stepsMs;
  writeFileSync('/lab/leaving', JSON.stringify({ stop, unmount }));
  renameSync('/lab/leaving', '/lab/left');
}
process.exit(0);
