/**
 * Finds the processes of a program. It never asks a file system that they use, because that may hang.
 *
 * What /proc shows is partly a claim. A process chooses its own name. The links `exe` and `cwd` show a path also for a
 * file in a user's own mount namespace, where that user can create any path. So a path counts only together with the id
 * of its mount. Unlike an inode, that pair still identifies a program whose file an upgrade has replaced.
 *
 * Reference: proc(5) `comm`, `cwd`, `exe`, `fdinfo`, `ns`; prctl(2) PR_SET_MM_MAP.
 */
import { basename, join } from 'node:path';
import { descriptorInfo, O_PATH } from '../disk/held-files.ts';
import { open, realpath } from '../files.ts';
import { localUsers } from '../host/accounts.ts';
import { linkOf, namesIn, textOf } from '../kernel-files.ts';
import { mounts, visibleMount } from '../mounts.ts';
import { isRunning, markOf, type ProcessMark, runsSetUidProgram, statusOf } from './process.ts';
import { searchPath } from './run.ts';
import { Slices } from './slices.ts';
import { uidOf } from './user.ts';

/** Where a file of a process lies. */
export type Location = {
  /** Without links. */
  readonly path: string;
  /**
   * - `visible`: for this process too, the path leads to that file system.
   * - `hidden`: a later mount covers the file.
   * - `elsewhere`: its mount is detached, or belongs to another namespace.
   */
  readonly mount: 'visible' | 'hidden' | 'elsewhere';
};

export type FoundProcess = ProcessMark & {
  /** The name that it claims. */
  readonly program: string;
  /** It runs the installed program of that name. Otherwise it is another build, or a forgery. */
  readonly isInstalled: boolean;
  /** Its working directory. */
  readonly directory: Location;
};

export type Wanted = {
  /** The names of the programs. */
  readonly programs: readonly string[];
  /** Where they are installed. It is asked only if a process has such a name. Default: PATH. */
  readonly directories?: (() => Promise<readonly string[]>) | undefined;
  /** Who may run them, besides root. */
  readonly user: string | null;
};

/**
 * The living processes with these names, oldest first. It leaves out the children of this process. It also leaves out
 * those in another mount namespace, where a path means something else, and those in another user namespace, which can
 * change their link `exe`. Another set-uid program does not count either, because any user can give it such a name.
 */
export async function findProcesses(wanted: Wanted): Promise<readonly FoundProcess[]> {
  const named = await processesNamed(wanted.programs);
  if (named.length === 0) return [];
  const uids = [0, wanted.user === null ? 0 : await uidOf(wanted.user)];
  const installed = await installedFiles(wanted);
  const slices = new Slices();
  const found: FoundProcess[] = [];
  for (const { pid, program } of named) {
    await slices.next();
    const isCandidate = () =>
      uids.includes(statusOf(pid, 'Uid')) &&
      sharesNamespace(pid, 'mnt') &&
      sharesNamespace(pid, 'user');
    const mark = isCandidate() && statusOf(pid, 'PPid') !== process.pid ? markOf(pid) : null;
    if (mark === null) continue;
    const [file, directory] = await Promise.all([locate(pid, 'exe'), locate(pid, 'cwd')]);
    if (file === null || directory === null) continue;
    const paths = installed.get(program) ?? [];
    const isInstalled = file.mount === 'visible' && paths.includes(withoutDeleted(file.path));
    if (!isInstalled && (await runsSetUidProgram(pid))) continue;
    // The pid may have passed to another process meanwhile.
    if (isCandidate() && isRunning(mark)) found.push({ ...mark, program, isInstalled, directory });
  }
  return found.sort((a, b) => a.startTicks - b.startTicks || a.pid - b.pid);
}

/**
 * A living process of one of these daemons in this network namespace, or null. It may run in a sandbox or a container,
 * so the place of its program says nothing. But root or one of `accounts` must run it. A set-uid program gives any
 * user a process of root under any name, so the program's file must have that name too.
 */
export async function findDaemon(programs: readonly string[], accounts: readonly string[] = []) {
  const users = (await localUsers()).filter(({ name }) => accounts.includes(name));
  const uids = [0, ...users.map(({ uid }) => Number(uid))];
  const daemon = (await processesNamed(programs)).find(
    ({ pid, program }) =>
      uids.includes(statusOf(pid, 'Uid')) &&
      basename(withoutDeleted(linkOf(`/proc/${pid}/exe`))) === program &&
      sharesNamespace(pid, 'net'),
  );
  return daemon ?? null;
}

/** The processes that claim one of these names. Any user can be among them. */
async function processesNamed(programs: readonly string[]) {
  const slices = new Slices();
  const named: { readonly pid: number; readonly program: string }[] = [];
  for (const pid of namesIn('/proc').map(Number).filter(Number.isInteger)) {
    await slices.next();
    const program = textOf(`/proc/${pid}/comm`);
    if (programs.includes(program)) named.push({ pid, program });
  }
  return named;
}

/** Whether the process is in the same namespace as this one. */
function sharesNamespace(pid: number, kind: 'mnt' | 'user' | 'net'): boolean {
  return linkOf(`/proc/${pid}/ns/${kind}`) === linkOf(`/proc/self/ns/${kind}`);
}

/** The kernel adds this word to the path of a file that was removed or replaced. */
const withoutDeleted = (path: string) => path.replace(/ \(deleted\)$/, '');

/** For each program, its paths without links. */
async function installedFiles({ programs, directories }: Wanted) {
  const places = (await directories?.()) ?? searchPath();
  const files = new Map<string, readonly string[]>();
  for (const program of programs) {
    const paths = places.map((place) => join(place, program));
    files.set(program, await Promise.all(paths.map((path) => realpath(path).catch(() => path))));
  }
  return files;
}

/** Path and mount come from one descriptor, so the process cannot swap the file in between. Null: it has ended. */
async function locate(pid: number, link: 'cwd' | 'exe'): Promise<Location | null> {
  await using pinned = await open(`/proc/${pid}/${link}`, O_PATH).catch(() => null);
  if (pinned === null) return null;
  const path = linkOf(`/proc/self/fd/${pinned.fd}`);
  const { mountId } = descriptorInfo('self', pinned.fd);
  const table = mounts();
  const own = table.find(({ id }) => id === mountId);
  if (own === undefined) return { path, mount: 'elsewhere' };
  return { path, mount: own.device === visibleMount(path, table)?.device ? 'visible' : 'hidden' };
}
