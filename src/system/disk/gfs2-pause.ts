/**
 * Pauses all reading and writing on a GFS2 mount, so that its caches mislead no program after the end of a lease.
 * Programs get no error. They wait, and go on after the resume.
 *
 * 1. GFS2 holds newly granted locks back.
 * 2. It gives up the lock of each cached inode, as if a peer had asked for it. That drops the cached and mapped pages.
 *    So each later access needs a new lock, and waits.
 * 3. Processes with an open file get SIGSTOP. Step 2 cannot drop the pages of a changed file if the disk is gone or
 *    refuses this node, and a read of a cached page takes no lock.
 *
 * Daemon and guardian may both pause. A file in /run lists the stopped processes, so any daemon can continue them.
 *
 * Reference: Linux Documentation/filesystems/gfs2-glocks.rst; `cluster-filesystem/README.md`, "The pause".
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  readSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { isRunning, processStat, sendSignal } from '../process/process.ts';
import { Slices } from '../process/slices.ts';
import { GFS2_DEBUG, type Gfs2 } from './gfs2.ts';
import { namesIn, textOf } from './kernel-files.ts';

const COMPLETE = 'complete';
/** Type 2 is an inode. The kernel keeps a lock with a holder of flag `e` until the unmount: its journal, for example. */
const INODE_LOCK = /^G: +s:\w+ n:2\/(\w+) .*\n(?! H: s:\w+ f:\w*e)/gm;
const CHUNK_BYTES = 16_384;
const PASSES = 3;

const listOf = ({ table }: Gfs2) => `/run/holdfast-paused-${table}`;

/** Idempotent, and cheap if the pause still stands. The end of a recovery or of a mount needs another call. */
export async function pauseMount(gfs2: Gfs2): Promise<void> {
  if ((gfs2.isBlocked && textOf(listOf(gfs2)).endsWith(COMPLETE)) || !gfs2.isInService) return;
  gfs2.setBlocked(true);
  using list = opened(listOf(gfs2), 'a');
  const steps = await Promise.allSettled([giveUpLocks(gfs2), stopUsers(gfs2, list.fd)]);
  for (const step of steps) if (step.status === 'rejected') throw step.reason;
  writeSync(list.fd, `${COMPLETE}\n`);
}

export function isPaused(gfs2: Gfs2): boolean {
  return existsSync(listOf(gfs2));
}

/** Undoes step 3. Only the daemon knows whether a recovery still needs step 1. */
export function continueUsers(gfs2: Gfs2): void {
  if (!isPaused(gfs2)) return;
  using list = opened(listOf(gfs2), 'r');
  // First, so that a pause that is still under way stops no further process.
  rmSync(listOf(gfs2));
  for (const [, pid, startTicks] of readFileSync(list.fd, 'utf8').matchAll(/^(\d+) (\d+)$/gm)) {
    const mark = { pid: Number(pid), startTicks: Number(startTicks) };
    if (isRunning(mark)) sendSignal(mark.pid, 'SIGCONT');
  }
}

async function giveUpLocks(gfs2: Gfs2): Promise<void> {
  using locks = opened(`${GFS2_DEBUG}/${gfs2.table}/glocks`, 'r');
  using requests = opened(gfs2.pathOf('demote_rq'), 'w');
  const slices = new Slices();
  const chunk = Buffer.alloc(CHUNK_BYTES);
  let text = '';
  for (let length = -1; length !== 0; ) {
    length = readSync(locks.fd, chunk);
    text += chunk.toString('latin1', 0, length);
    const whole = length === 0 ? text.length : text.lastIndexOf('\nG:') + 1;
    for (const [, number] of text.slice(0, whole).matchAll(INODE_LOCK))
      writeSync(requests.fd, `2:${BigInt(`0x${number}`)} EX`);
    text = text.slice(whole);
    await slices.next();
  }
}

async function stopUsers({ device }: Gfs2, list: number): Promise<void> {
  const slices = new Slices();
  const isResumed = () => fstatSync(list).nlink === 0;
  // In the guardian, the parent is the daemon.
  const seen = new Set([1, process.pid, process.ppid]);
  // A process may fork before it is stopped. The newest come first, and the kernel's threads last.
  for (let pass = 0; pass < PASSES; pass += 1) {
    for (const pid of namesIn('/proc').map(Number).reverse()) {
      if (Number.isNaN(pid) || seen.has(pid)) continue;
      seen.add(pid);
      const stat = (await hasOpenFile(pid, device, slices)) ? processStat(pid) : null;
      if (stat === null || stat.state === 'T') continue;
      writeSync(list, `${pid} ${stat.startTicks}\n`);
      sendSignal(pid, 'SIGSTOP');
      if (isResumed()) return sendSignal(pid, 'SIGCONT');
    }
  }
}

/** Asks only /proc, because stat(2) would wait for a lock. */
async function hasOpenFile(pid: number, device: string, slices: Slices): Promise<boolean> {
  await slices.next();
  const files = namesIn(`/proc/${pid}/fdinfo`);
  if (files.length === 0) return false;
  // A process with a root of its own sees only a part of the table.
  const tables = [pid, 'self'].map((one) => textOf(`/proc/${one}/mountinfo`)).join('\n');
  const ids = Array.from(
    tables.matchAll(new RegExp(`^(\\d+) \\d+ ${device} `, 'gm')),
    ([, id]) => id,
  );
  for (const fd of files.toReversed()) {
    if (ids.includes(/^mnt_id:\s*(\d+)/m.exec(textOf(`/proc/${pid}/fdinfo/${fd}`))?.[1]))
      return true;
    await slices.next();
  }
  return false;
}

function opened(path: string, flags: 'r' | 'w' | 'a') {
  const fd = openSync(path, flags, 0o600);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
