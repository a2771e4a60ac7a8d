/**
 * Suspends all reading and writing on a GFS2 mount, so that its caches mislead no program after the end of a lease.
 * Programs get no error. They wait, and go on after the resume.
 *
 * 1. GFS2 holds newly granted locks back.
 * 2. It gives up the lock of each directory at which a path can begin: mount points and working directories. So each
 *    access by name needs a new lock, and waits.
 * 3. Processes with an open or mapped file get SIGSTOP, because a read of a cached page takes no lock. So do those
 *    with a mount point that step 2 cannot reach, because a user controls the way to it.
 *
 * A scan of all processes takes long on a large machine. So the guardian notes the users of the mount in advance, and a
 * suspension visits them first. That note changes only the order: a suspension still visits each process.
 *
 * Daemon and guardian may both suspend. A file in /run lists the stopped processes, so any daemon can continue them.
 * The scan asks only /proc, because stat(2) would wait for a lock.
 *
 * Reference: Linux Documentation/filesystems/gfs2-glocks.rst; `volume/gfs2/README.md`, "The suspension".
 */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  openSync,
  readFileSync,
  rmSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { linkOf, namesIn, textOf } from '../kernel-files.ts';
import { isFuseOfUser, isWithin, type Mount, mountOver, parseMountInfo } from '../mounts.ts';
import {
  isKernelThread,
  isRunning,
  livingThreadOf,
  newestProcessesFirst,
  processStat,
  sendSignal,
} from '../process/process.ts';
import { Slices } from '../process/slices.ts';
import type { Gfs2 } from './gfs2.ts';
import { holdLink, O_PATH } from './held-files.ts';
import { MappedFiles } from './mapped-files.ts';
import { makerOfNamespace } from './mount-namespaces.ts';

const COMPLETE = 'complete';

const listOf = ({ table }: Gfs2) => `/run/holdfast-suspended-${table}`;
const noteOf = ({ table }: Gfs2) => `/run/holdfast-users-${table}`;

/** The suspensions that are under way in this process, by the inode of their list. Each resume ends a list. */
const underWay = new Map<number, Promise<void>>();

/**
 * Idempotent, and cheap if the suspension still stands or is under way. The end of a recovery or of a mount needs
 * another call.
 *
 * @throws HoldfastError VOLUME_PARTLY_SUSPENDED: all is done but the search for mappings. The next call tries again.
 */
export async function suspendMount(gfs2: Gfs2): Promise<void> {
  const holdsLocksBack = isSuspended(gfs2) && (gfs2.isBlocked || gfs2.isWithdrawn);
  const stands = holdsLocksBack && textOf(listOf(gfs2)).endsWith(COMPLETE);
  if (stands || !gfs2.isInService) return;
  using list = opened(listOf(gfs2), 'a');
  const { ino } = fstatSync(list.fd);
  if (holdsLocksBack && underWay.has(ino)) return await underWay.get(ino);
  const suspension = suspendAnew(gfs2, list.fd);
  underWay.set(ino, suspension);
  try {
    await suspension;
  } finally {
    if (underWay.get(ino) === suspension) underWay.delete(ino);
  }
}

async function suspendAnew(gfs2: Gfs2, list: number): Promise<void> {
  gfs2.setBlocked(true);
  const actions: Actions = {
    stop: (pid) => stop(pid, list),
    close: (_pid, inodeOf) => {
      const inode = inodeOf();
      if (inode !== null) gfs2.giveUpLock(inode);
    },
    isUrgent: true,
  };
  const noted = (textOf(noteOf(gfs2)).match(/\d+/g) ?? []).map(Number);
  const [first, second] = [new Scan(gfs2, actions), new Scan(gfs2, actions)];
  await first.run(noted);
  // A process may fork, or finish an open(2), during the first pass.
  await second.run();
  if (first.hasMissedMappings || second.hasMissedMappings)
    throw new HoldfastError('VOLUME_PARTLY_SUSPENDED', { table: gfs2.table });
  writeSync(list, `${COMPLETE}\n`);
}

/** Notes the processes that a suspension would act on now. It touches neither them nor the mount. */
export async function noteUsers(gfs2: Gfs2): Promise<void> {
  if (!gfs2.isInService) return;
  const users = new Set<number>();
  const note = (pid: number) => void users.add(pid);
  await new Scan(gfs2, { stop: note, close: note, isUrgent: false }).run();
  if (gfs2.isInService) writeFileSync(noteOf(gfs2), [...users].join('\n'), { mode: 0o600 });
}

export function forgetUsers(gfs2: Gfs2): void {
  rmSync(noteOf(gfs2), { force: true });
}

export function isSuspended(gfs2: Gfs2): boolean {
  return existsSync(listOf(gfs2));
}

/** Undoes step 3. Only the daemon knows whether a recovery still needs step 1. */
export function continueUsers(gfs2: Gfs2): void {
  if (!isSuspended(gfs2)) return;
  using list = opened(listOf(gfs2), 'r');
  // First, so that a suspension that is still under way stops no further process.
  rmSync(listOf(gfs2));
  for (const [, pid, startTicks] of readFileSync(list.fd, 'utf8').matchAll(/^(\d+) (\d+)$/gm)) {
    const mark = { pid: Number(pid), startTicks: Number(startTicks) };
    if (isRunning(mark)) sendSignal(mark.pid, 'SIGCONT');
  }
}

type Actions = {
  /** The process has an open or mapped file on the volume. */
  readonly stop: (pid: number) => void;
  /** A path of the process may begin at a directory. `inodeOf` gives null if that is not on the volume. */
  readonly close: (pid: number, inodeOf: () => string | null) => void;
  /** A process that the scan misses now would read stale data. */
  readonly isUrgent: boolean;
};

class Scan {
  /** `grep` has not begun in time, so some lists of mappings are unread. */
  hasMissedMappings = false;
  readonly #device: string;
  readonly #actions: Actions;
  readonly #slices = new Slices();
  /** By mount namespace and root directory. */
  readonly #tables = new Map<string, readonly Mount[]>();
  /** The tables with a mount point whose lock was not given up. */
  readonly #open = new Set<readonly Mount[]>();
  readonly #mountIds = new Set<string>();

  constructor(gfs2: Gfs2, actions: Actions) {
    this.#device = gfs2.device;
    this.#actions = actions;
  }

  /** Visits these processes, and then all others. The newest come first, because no note knows them. */
  async run(first: readonly number[] = []): Promise<void> {
    this.#tableOf(process.pid);
    const visited = new Set(first);
    const visitRest = () =>
      this.#visitAll(newestProcessesFirst().filter((pid) => !visited.has(pid)));
    const withoutFiles = await this.#visitAll(first);
    // The search for mappings waits for a program, and the other processes must not wait with it.
    const parts = [
      this.#stopMappers(withoutFiles),
      visitRest().then((rest) => this.#stopMappers(rest)),
    ];
    // Also after an error, because the caller then closes the list to which each part writes.
    await Promise.allSettled(parts);
    await Promise.all(parts);
  }

  /** Returns the processes that it has not stopped. They may still map a file. */
  async #visitAll(listed: readonly number[]): Promise<readonly number[]> {
    const others: number[] = [];
    for (const each of listed) {
      await this.#slices.next();
      // In the guardian, the parent is the daemon.
      if ([1, process.pid, process.ppid].includes(each) || isKernelThread(each)) continue;
      const pid = livingThreadOf(each);
      const table = this.#tableOf(pid);
      if (this.#open.has(table) || (await this.#hasOpenFile(pid))) this.#actions.stop(pid);
      else {
        this.#closeWorkingDirectory(pid, table);
        others.push(pid);
      }
    }
    return others;
  }

  async #stopMappers(candidates: readonly number[]): Promise<void> {
    const mapped = new MappedFiles();
    const { isUrgent } = this.#actions;
    for (let unread = candidates; unread.length > 0;) {
      const turn = await mapped.search(unread, [this.#device], { isUrgent });
      for (const pid of turn.found) this.#actions.stop(pid);
      this.hasMissedMappings ||= turn.isMissed;
      unread = turn.isMissed ? [] : turn.unread;
    }
  }

  /** Closes the mount points of a table when it first meets that table. */
  #tableOf(pid: number): readonly Mount[] {
    const name = linkOf(`/proc/${pid}/ns/mnt`) + linkOf(`/proc/${pid}/root`);
    const known = this.#tables.get(name);
    if (known !== undefined) return known;
    // In this order, because a process can move into a namespace of its own, but never back.
    using top = holdLink(`/proc/${pid}/root`);
    const table = parseMountInfo(textOf(`/proc/${pid}/mountinfo`));
    const maker = makerOfNamespace(pid);
    // A process that has ended meanwhile must not speak for the others of its namespace.
    if (top === null || maker === null) return [];
    this.#tables.set(name, table);
    for (const { id, device, directory, root } of table) {
      if (device !== this.#device) continue;
      this.#mountIds.add(String(id));
      // The way through a suspended volume would block this process.
      const isBehindVolume = table.some(
        (mount) => mount.type === 'gfs2' && isWithin(dirname(directory), mount.directory),
      );
      const isRootOnVolume =
        mountOver(linkOf(`/proc/${pid}/root`), this.#tableOf(process.pid))?.type === 'gfs2';
      if (isBehindVolume || isRootOnVolume) continue;
      const isCovered = table.some(
        (mount) => isFuseOfUser(mount) && isWithin(directory, mount.directory),
      );
      if (maker === 0 && !isCovered)
        this.#close(pid, () =>
          factsOf(`/proc/self/fd/${top.fd}`, directory.split('/').filter(Boolean)),
        );
      else if (!this.#isMountedHere(root)) this.#open.add(table);
    }
    return table;
  }

  /** All mounts of one directory share its lock. */
  #isMountedHere(root: string): boolean {
    return this.#tableOf(process.pid).some(
      (mount) => mount.device === this.#device && mount.root === root,
    );
  }

  /** A process whose root lies on the volume runs a program from there, and is stopped. */
  #closeWorkingDirectory(pid: number, table: readonly Mount[]): void {
    const link = `/proc/${pid}/cwd`;
    if (mountOver(linkOf(link), table)?.device === this.#device)
      this.#close(pid, () => factsOf(link));
  }

  #close(pid: number, read: () => string): void {
    this.#actions.close(pid, () => {
      const facts = read();
      return this.#isOurs(facts) ? (/^ino:\s*(\d+)/m.exec(facts)?.[1] ?? '') : null;
    });
  }

  #isOurs(fdinfo: string): boolean {
    return this.#mountIds.has(/^mnt_id:\s*(\d+)/m.exec(fdinfo)?.[1] ?? '');
  }

  async #hasOpenFile(pid: number): Promise<boolean> {
    for (const fd of namesIn(`/proc/${pid}/fdinfo`).toReversed()) {
      const facts = textOf(`/proc/${pid}/fdinfo/${fd}`);
      // Such a descriptor cannot read. It may belong to the guardian's scan, which must never be stopped.
      const isOnlyPath = Number.parseInt(/^flags:\s*(\d+)/m.exec(facts)?.[1] ?? '', 8) & O_PATH;
      if (this.#isOurs(facts)) {
        if (!isOnlyPath) return true;
        this.#close(pid, () => facts);
      }
      await this.#slices.next();
    }
    return false;
  }
}

function stop(pid: number, list: number): void {
  const stat = processStat(pid);
  const isResumed = () => fstatSync(list).nlink === 0;
  if (stat === null || stat.state === 'T' || isResumed()) return;
  writeSync(list, `${pid} ${stat.startTicks}\n`);
  sendSignal(pid, 'SIGSTOP');
  if (isResumed()) sendSignal(pid, 'SIGCONT');
}

/**
 * Mount and inode of the directory that `names` lead to from a link in /proc, without a lock. It follows no further
 * link. Empty if the directory or its process is gone.
 */
function factsOf(link: string, names: readonly string[] = [], flags = 0): string {
  using handle = holdLink(link, flags);
  if (handle === null) return '';
  const [name, ...rest] = names;
  if (name === undefined) return textOf(`/proc/self/fdinfo/${handle.fd}`);
  return factsOf(`/proc/self/fd/${handle.fd}/${name}`, rest, constants.O_NOFOLLOW);
}

function opened(path: string, flags: string) {
  const fd = openSync(path, flags, 0o600);
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}
