/**
 * Cgroups (version 2). They can freeze and kill all processes of an application, also those that left its
 * session. `task-limits.ts` enables the only controller. Without cgroups, callers use the process group.
 *
 * Reference: Linux Documentation/admin-guide/cgroup-v2.rst, cgroup.freeze, cgroup.kill (Linux 5.14).
 */
import { globSync, mkdirSync, readFileSync, rmdirSync, watch, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { type Bound, pollUntil } from '../deadline.ts';
import { writeFile } from '../files.ts';
import { textOf } from '../kernel-files.ts';
import { mounts } from '../mounts.ts';
import { isRunning, isShortage, type ProcessMark, sendSignal } from './process.ts';
import { run } from './run.ts';

/** Where a hierarchy is mounted when the machine has none. */
const OWN_MOUNT = '/run/holdfast/cgroup';
const MOUNT_TIMEOUT_MS: Millis = 5_000;

/**
 * The directory below which this process may make groups, or null. Its own group is used, so that a
 * service manager that delegated it still finds everything below it.
 */
export async function cgroupBase(): Promise<string | null> {
  const mountPoint = mountedHierarchy() ?? (await mountHierarchy());
  if (mountPoint === null) return null;
  const base = join(mountPoint, ownCgroup());
  return isWritableCgroup(base) ? base : null;
}

/** The group of this process, as an absolute path within the hierarchy. */
export function ownCgroup(): string {
  return /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '/';
}

/**
 * Makes the group; one that is there stays.
 *
 * @throws HoldfastError CGROUP_FAILED
 */
export function createCgroup(path: string): void {
  attempt(path, 'create', () => mkdirSync(path, { recursive: true }));
}

/** The command line of a shell that enters the group, and then becomes the program. */
export function inCgroup(path: string, argv: readonly string[]): readonly string[] {
  return ['/bin/sh', '-c', 'echo $$ > "$0" && exec "$@"', join(path, 'cgroup.procs'), ...argv];
}

/**
 * No process of the group runs its own code after this call. It does not wait for the kernel's confirmation, which is
 * withheld while a process waits for its disk (src/lease/README.md, "A requested freeze is enough"). A group that is
 * gone is a success.
 *
 * @throws HoldfastError CGROUP_FAILED
 */
export function askToFreeze(path: string): void {
  writeUnlessGone(path, 'freeze', '1');
}

/** Whether a freeze is requested, by whatever process. A group that is gone is not frozen. */
export function isAskedToFreeze(path: string): boolean {
  return textOf(join(path, 'cgroup.freeze')).trim() === '1';
}

/** @throws HoldfastError CGROUP_FAILED, also if the group is still frozen at the deadline. */
export async function thawCgroup(path: string, bound: Bound): Promise<void> {
  askFreezer(path, false);
  const isThawed = await pollUntil(bound, () => eventOf(path, 'frozen') === 0);
  if (!isThawed) throw new HoldfastError('CGROUP_FAILED', { path, what: 'freeze', frozen: false });
}

function askFreezer(path: string, frozen: boolean): void {
  attempt(path, 'freeze', () => writeFileSync(join(path, 'cgroup.freeze'), frozen ? '1' : '0'));
}

/**
 * Kills every process of the group, frozen or not, waits for the end of the last one and removes the
 * group. A group that is gone is a success.
 *
 * @throws HoldfastError PROCESS_NOT_KILLED, CGROUP_FAILED
 */
export async function killCgroup(path: string, bound: Bound): Promise<void> {
  if (eventOf(path, 'populated') === null) return;
  await killMembers(path, bound);
  // The group may outlive this call. A stop command of systemd, or the next start, must be able to run in it.
  writeUnlessGone(path, 'freeze', '0');
  // systemd removes the group of a unit. It may miss that a group has emptied if the group is gone already.
  if (path.endsWith('.service')) return;
  // The next start needs a new group. Linux kills a child that clone3(2) puts into a group if `cgroup.kill` has hit
  // that group and the parent's own one a different number of times (`kill_seq` in kernel/cgroup/cgroup.c).
  try {
    for (const group of groupsBelow(path).toSorted().toReversed()) rmdirSync(group);
  } catch {
    // An empty group costs nothing, and the next start uses it again.
  }
}

/** Like `killCgroup`, but the group stays, frozen. A process that enters it later cannot run. */
export async function sealCgroup(path: string, bound: Bound): Promise<void> {
  if (eventOf(path, 'populated') === null) return;
  askFreezer(path, true);
  await killMembers(path, bound);
}

/**
 * A kill hits only the members of that moment. systemd may at once remove the emptied group of a unit that restarts,
 * and make a new one at the same path. So each look that finds a process kills again.
 *
 * `cgroup.kill` signals only the main thread of each process, which does nothing if that thread has ended before the
 * others. kill(2) reaches such a process.
 */
async function killMembers(path: string, bound: Bound): Promise<void> {
  const killAndLook = () => {
    writeUnlessGone(path, 'kill', '1');
    if (isPopulated(path) !== true) return true;
    for (const pid of processesBelow(path)) sendSignal(pid, 'SIGKILL');
    return false;
  };
  if (await pollUntil(bound, killAndLook)) return;
  const left = textOf(join(path, 'cgroup.procs')).trim().split('\n');
  throw new HoldfastError('PROCESS_NOT_KILLED', { path, left });
}

/** ENODEV: the group was removed after the file had been opened. A kernel may also lack the file. */
function writeUnlessGone(path: string, what: 'kill' | 'freeze', text: string): void {
  const write = () => writeFileSync(join(path, `cgroup.${what}`), text, { flag: 'r+' });
  attempt(path, what, () => {
    try {
      write();
    } catch (error) {
      if (!['ENOENT', 'ENODEV'].includes(Object(error).code)) throw error;
      if (isPopulated(path) === true) write();
    }
  });
}

/** Signals the current members of the group, and returns their pids. */
export function signalCgroup(path: string, signal: NodeJS.Signals): readonly number[] {
  const pids = members(path);
  for (const pid of pids) sendSignal(pid, signal);
  return pids;
}

/** Moves a process into the group. One that has ended is a success. @throws HoldfastError CGROUP_FAILED */
export async function moveToCgroup(path: string, mark: ProcessMark): Promise<void> {
  if (!isRunning(mark)) return;
  await writeFile(join(path, 'cgroup.procs'), `${mark.pid}`, { flag: 'r+' }).catch((cause) => {
    if (isRunning(mark))
      throw new HoldfastError('CGROUP_FAILED', { path, what: 'move' }, { cause });
  });
}

/** Whether the process has entered the group: it does so by itself, a moment after it was started. */
export function isMember(path: string, pid: number): boolean {
  return members(path).includes(pid);
}

/** The processes of the group, and of the groups inside it. */
export function processesBelow(path: string): readonly number[] {
  return groupsBelow(path).flatMap(members);
}

/** The group itself, and the groups inside it. */
function groupsBelow(path: string): readonly string[] {
  return globSync('**/cgroup.procs', { cwd: path }).map((file) => join(path, file, '..'));
}

/** Pids 0 are processes of another pid namespace: they cannot be named from here. */
function members(path: string): readonly number[] {
  const lines = textOf(join(path, 'cgroup.procs')).split('\n');
  return lines.map(Number).filter((pid) => pid > 1);
}

/** Whether any process lives in the group; null when there is no such group. */
export function isPopulated(path: string): boolean | null {
  const populated = eventOf(path, 'populated');
  return populated === null ? null : populated === 1;
}

/** Calls `emptied` once when the last process exits. False for a group that is already empty or gone. */
export function watchUntilEmpty(path: string, signal: AbortSignal, emptied: () => void): boolean {
  if (signal.aborted || isPopulated(path) !== true) return false;
  const look = () => {
    if (isPopulated(path) === true) return;
    watcher.close();
    if (!signal.aborted) emptied();
  };
  const watcher = watch(join(path, 'cgroup.events'), { signal, persistent: false }, look);
  // It may have emptied between the look above and the watch; what fails is left to the monitor.
  watcher.on('error', () => watcher.close());
  look();
  return true;
}

function eventOf(path: string, event: 'populated' | 'frozen'): number | null {
  try {
    return Number(readFileSync(join(path, 'cgroup.events'), 'utf8').includes(`${event} 1`));
  } catch (error) {
    // Such an error proves neither that the processes have ended, nor that they are frozen or thawed.
    return event === 'populated' && isShortage(error) ? 1 : null;
  }
}

/** The root of the hierarchy, or null if none is mounted. */
export function mountedHierarchy(): string | null {
  return mounts().find((mount) => mount.type === 'cgroup2')?.directory ?? null;
}

async function mountHierarchy(): Promise<string | null> {
  try {
    mkdirSync(OWN_MOUNT, { recursive: true });
    const argv = ['mount', '-t', 'cgroup2', 'none', OWN_MOUNT];
    const { status } = await run(argv, { timeoutMs: MOUNT_TIMEOUT_MS });
    return status === 0 ? OWN_MOUNT : null;
  } catch {
    // A daemon without the rights to mount lives with process groups.
    return null;
  }
}

/** Whether this process may make groups in it. */
export function isWritableCgroup(base: string): boolean {
  const probe = join(base, `holdfast-probe-${process.pid}`);
  try {
    mkdirSync(probe);
    rmdirSync(probe);
    return true;
  } catch {
    // Read-only or not ours: the answer is no.
    return false;
  }
}

function attempt(path: string, what: string, act: () => void): void {
  try {
    act();
  } catch (cause) {
    throw new HoldfastError('CGROUP_FAILED', { path, what }, { cause });
  }
}
