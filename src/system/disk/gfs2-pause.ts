/**
 * Pauses all reading and writing on a GFS2 mount, so that its caches mislead no program after the end of a lease.
 * Programs get no error. They wait, and go on after the resume.
 *
 * 1. GFS2 holds newly granted locks back.
 * 2. It gives up the lock of each directory at which a path can begin: mount points and working directories. So each
 *    access by name needs a new lock, and waits.
 * 3. Processes with an open or mapped file get SIGSTOP, because a read of a cached page takes no lock.
 *
 * Daemon and guardian may both pause. A file in /run lists the stopped processes, so any daemon can continue them.
 * The scan asks only /proc, because stat(2) would wait for a lock.
 *
 * Reference: Linux Documentation/filesystems/gfs2-glocks.rst; `cluster-filesystem/README.md`, "The pause".
 */
import {
  closeSync,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  rmSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { isWithin, type Mount, mountOver, parseMountInfo } from '../mounts.ts';
import { isKernelThread, isRunning, processStat, sendSignal } from '../process/process.ts';
import { Slices } from '../process/slices.ts';
import { inHexadecimal, memoryText } from './filesystem-holders.ts';
import type { Gfs2 } from './gfs2.ts';
import { linkOf, namesIn, textOf } from './kernel-files.ts';

const COMPLETE = 'complete';
/** A process may fork, or finish an open(2), during the first pass. */
const PASSES = 2;
const O_PATH = 0o10_000_000;

const listOf = ({ table }: Gfs2) => `/run/holdfast-paused-${table}`;

/** Idempotent, and cheap if the pause still stands. The end of a recovery or of a mount needs another call. */
export async function pauseMount(gfs2: Gfs2): Promise<void> {
  const stands =
    isPaused(gfs2) &&
    (gfs2.isBlocked || gfs2.isWithdrawn) &&
    textOf(listOf(gfs2)).endsWith(COMPLETE);
  if (stands || !gfs2.isInService) return;
  using list = opened(listOf(gfs2), 'a');
  gfs2.setBlocked(true);
  for (let pass = 0; pass < PASSES; pass += 1) await new Scan(gfs2, list.fd).run();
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

class Scan {
  readonly #gfs2: Gfs2;
  readonly #device: string;
  readonly #list: number;
  readonly #slices = new Slices();
  /** By mount namespace and root directory. */
  readonly #tables = new Map<string, readonly Mount[]>();
  readonly #mountIds = new Set<string>();

  constructor(gfs2: Gfs2, list: number) {
    this.#gfs2 = gfs2;
    this.#device = gfs2.device;
    this.#list = list;
  }

  async run(): Promise<void> {
    this.#tableOf(process.pid);
    // In the guardian, the parent is the daemon. The newest processes come first.
    const spared = [Number.NaN, 1, process.pid, process.ppid];
    for (const pid of namesIn('/proc').map(Number).reverse()) {
      await this.#slices.next();
      if (spared.includes(pid) || isKernelThread(pid)) continue;
      const table = this.#tableOf(pid);
      if ((await this.#hasOpenFile(pid)) || (await this.#hasMappedFile(pid))) this.#stop(pid);
      else this.#closeWorkingDirectory(pid, table);
    }
  }

  /** Closes the mount points of a table when it first meets that table. */
  #tableOf(pid: number): readonly Mount[] {
    const name = linkOf(`/proc/${pid}/ns/mnt`) + linkOf(`/proc/${pid}/root`);
    const known = this.#tables.get(name);
    if (known !== undefined) return known;
    const table = parseMountInfo(textOf(`/proc/${pid}/mountinfo`));
    this.#tables.set(name, table);
    for (const { id, device, directory } of table) {
      if (device !== this.#device) continue;
      this.#mountIds.add(String(id));
      // The way through a paused volume would block this process.
      const isBehindVolume = table.some(
        (one) => one.type === 'gfs2' && isWithin(dirname(directory), one.directory),
      );
      const isRootOnVolume =
        mountOver(linkOf(`/proc/${pid}/root`), this.#tableOf(process.pid))?.type === 'gfs2';
      if (!isBehindVolume && !isRootOnVolume) this.#close(factsOf(`/proc/${pid}/root${directory}`));
    }
    return table;
  }

  /** A process whose root lies on the volume runs a program from there, and is stopped. */
  #closeWorkingDirectory(pid: number, table: readonly Mount[]): void {
    const link = `/proc/${pid}/cwd`;
    if (mountOver(linkOf(link), table)?.device === this.#device) this.#close(factsOf(link));
  }

  #close(facts: string): void {
    if (this.#isOurs(facts)) this.#gfs2.giveUpLock(/^ino:\s*(\d+)/m.exec(facts)?.[1] ?? '');
  }

  #isOurs(fdinfo: string): boolean {
    return this.#mountIds.has(/^mnt_id:\s*(\d+)/m.exec(fdinfo)?.[1] ?? '');
  }

  async #hasOpenFile(pid: number): Promise<boolean> {
    for (const fd of namesIn(`/proc/${pid}/fdinfo`).toReversed()) {
      const facts = textOf(`/proc/${pid}/fdinfo/${fd}`);
      // Such a descriptor cannot read. It may belong to the guardian's scan, which must never be stopped.
      const isOnlyPath = Number.parseInt(/^flags:\s*(\d+)/m.exec(facts)?.[1] ?? '', 8) & O_PATH;
      if (isOnlyPath) this.#close(facts);
      else if (this.#isOurs(facts)) return true;
      await this.#slices.next();
    }
    return false;
  }

  async #hasMappedFile(pid: number): Promise<boolean> {
    return (await memoryText(pid, 'maps')).includes(` ${inHexadecimal(this.#device)} `);
  }

  #stop(pid: number): void {
    const stat = processStat(pid);
    const isResumed = () => fstatSync(this.#list).nlink === 0;
    if (stat === null || stat.state === 'T' || isResumed()) return;
    writeSync(this.#list, `${pid} ${stat.startTicks}\n`);
    sendSignal(pid, 'SIGSTOP');
    if (isResumed()) sendSignal(pid, 'SIGCONT');
  }
}

/** Mount and inode, without a lock. Empty if the directory or its process is gone. */
function factsOf(directory: string): string {
  try {
    using handle = opened(directory, O_PATH);
    return textOf(`/proc/self/fdinfo/${handle.fd}`);
  } catch {
    return '';
  }
}

function opened(path: string, flags: string | number) {
  const fd = openSync(path, flags, 0o600);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
