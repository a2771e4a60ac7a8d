/**
 * Finds what keeps an unmounted file system alive, in every mount namespace:
 * - bind mounts and copies, also in a namespace that only a file or a descriptor keeps;
 * - overlays with a layer on it, loop devices over its files, and their mounts;
 * - processes, by open files, mapped files, working directory and root;
 * - swap files, and foreign mounts below it.
 *
 * The scan does not touch the disk, which may be dead, and it believes no path that a user can forge.
 *
 * It misses what /proc does not show, such as a socket that is bound to a file. On Btrfs it also misses loop devices,
 * and the files of a detached mount. So only `isFree` in `block-device.ts` proves that the device is free.
 *
 * Reference: proc(5) `mountinfo`, `fdinfo`, `maps`; mount_namespaces(7).
 */
import type { Millis } from '../../lib/ids.ts';
import { namesIn, textOf } from '../kernel-files.ts';
import { isFuseOfUser, isWithin, type Mount, mountOver } from '../mounts.ts';
import {
  isKernelThread,
  isRunning,
  livingThreadOf,
  markOf,
  newestPid,
  type ProcessMark,
  statusOf,
} from '../process/process.ts';
import { Slices } from '../process/slices.ts';
import { loopDevices, numberBelowLoop, numberOf, partitions, processes } from './block-device.ts';
import { MappedFiles } from './mapped-files.ts';
import {
  isNamespaceName,
  isOfUser,
  MountNamespaces,
  type Namespace,
  type NamespaceView,
} from './mount-namespaces.ts';
import { type Hold, hasOwnFiles, ProcessHolds, stronger } from './process-holds.ts';
import { readTables } from './unmounter/client.ts';

/** `command` is the program's name, without the arguments: they may hold a password. `uid` is the real one. */
export type FilesystemUser = ProcessMark & { readonly command: string; readonly uid: number };

/** Mounts in one namespace. */
export type MountCopies = {
  /** Null: the one of this process. */
  readonly namespace: Namespace | null;
  /** Newest first. */
  readonly mounts: readonly Mount[];
  /** The foreign mounts that stand on them. */
  readonly foreign: readonly Mount[];
  /** The FUSE mounts of users that hide them or lie below them, newest first. */
  readonly obstacles: readonly Mount[];
};

/** No process is in two lists, and init and this process are in none. */
export type Holders = {
  /** In the namespaces that root has made. */
  readonly copies: readonly MountCopies[];
  /** Loop devices over its files, such as `/dev/loop3`. */
  readonly loops: readonly string[];
  /** They hold one of its files or directories. */
  readonly users: readonly FilesystemUser[];
  /** They keep a namespace alive that a user has made, and that has a copy. An unmount may still propagate to it. */
  readonly residents: readonly FilesystemUser[];
  /**
   * They are not root's, and keep alive what may be this file system: a user's namespace that hides mounts from /proc,
   * as by a chroot, or a detached mount that has shut down.
   */
  readonly suspects: readonly FilesystemUser[];
  /** The files of the namespaces without a process whose mounts are unknown. */
  readonly unread: readonly string[];
  /** Descriptions of the holders that no signal or unmount can end. */
  readonly others: readonly string[];
};

export const NO_HOLDERS: Holders = {
  copies: [],
  loops: [],
  users: [],
  residents: [],
  suspects: [],
  unread: [],
  others: [],
};

const TABLES_LIMIT_MS: Millis = 5_000;
/** It is short, because the kernel reuses the name of a namespace as soon as its last process has ended. */
const CHASE_MS: Millis = 25;
/** Other programs fork too, so the newest process of a chain need not be the machine's newest. */
const CHASED_PIDS = 4;

/** A file system as it is, or was, mounted. */
export type MountedFilesystem = {
  /** The path of the device, as the mount table names it. */
  readonly source: string;
  /** `major:minor` of the device. */
  readonly number: string;
  /** Where it was mounted, without links. */
  readonly directory: string;
};

/** Whether a mount of this table is no copy to report. Its users are still found. */
export type IsSpared = (mount: Mount, table: readonly Mount[]) => boolean;

/** The kernel reuses device numbers and mount IDs at once. So each scan collects them again. */
export class FilesystemHolders {
  readonly #subject: MountedFilesystem;
  readonly #isSpared: IsSpared;
  /** The device numbers of the file system, and of the overlays and loop devices on it. */
  #numbers = new Set<string>();
  /** Overlay file systems on it, by the options that name their layers, which no other one has. */
  readonly #overlays = new Set<string>();
  readonly #mapped = new MappedFiles();

  constructor(subject: MountedFilesystem, isSpared: IsSpared = () => false) {
    this.#subject = subject;
    this.#isSpared = isSpared;
  }

  async look(): Promise<Holders> {
    const slices = new Slices();
    const namespaces = new MountNamespaces();
    const homes = await namespaces.ofAllThreads(slices);
    const here = namespaces.own.mounts;
    for (const { directory, root } of here) namespaces.keptBy(directory, root);
    const early = new Set(namespaces.all);
    await completeTables([...early]);
    const tables = () => namespaces.all.flatMap((view) => view.mounts);
    const loops = await this.#addWhatStandsOnIt(here, tables());
    const holds = this.#holdsIn(namespaces, slices);
    const seen: { readonly mark: ProcessMark; readonly hold: Hold }[] = [];
    for (const name of processes()) {
      await slices.next();
      if (isKernelThread(Number(name))) continue;
      const pid = livingThreadOf(Number(name));
      let hold = await holds.byFiles(pid);
      for (const thread of namesIn(`/proc/${name}/task`).map(Number)) {
        await slices.next();
        hold = stronger(hold, holds.byNamespace(homes.get(thread) ?? namespaces.ofThread(thread)));
        if (hasOwnFiles(thread, pid)) hold = stronger(hold, await holds.byFiles(thread));
      }
      const mark = markOf(pid);
      if (mark !== null) seen.push({ mark, hold });
    }
    const others = seen.flatMap(({ mark, hold }) => (hold === 'user' ? [] : mark.pid));
    const mappers = new Set((await this.#mapped.search(others, this.#numbers)).found);
    const found = seen
      .map(({ mark, hold }) => ({ mark, hold: mappers.has(mark.pid) ? 'user' : hold }))
      .filter(({ mark, hold }) => hold !== 'none' && isRunning(mark))
      .map(({ mark, hold }) => ({ hold, holder: identify(mark) }));
    const keptByDescriptors = namespaces.all.filter((view) => !early.has(view));
    if (await completeTables(keptByDescriptors)) await this.#addWhatStandsOnIt(here, tables());
    const withHold = (wanted: Hold) =>
      found.flatMap(({ hold, holder }) => (hold === wanted ? holder : []));
    const immortal = withHold('user').filter((user) => !mayBeEnded(user));
    return {
      copies: namespaces.all.flatMap((view) => (isOfUser(view) ? [] : this.#copiesIn(view))),
      loops,
      users: withHold('user').filter(mayBeEnded),
      residents: withHold('resident').filter(mayBeEnded),
      suspects: withHold('suspect').filter((suspect) => suspect.uid > 0 && mayBeEnded(suspect)),
      unread: namespaces.all.flatMap(
        ({ namespace, shows }) => (shows === 'nothing' && namespace?.file) || [],
      ),
      others: [
        ...this.#foreignMountsBelow(here),
        ...this.#swapFiles(here),
        ...immortal.map(processAsText),
      ],
    };
  }

  /**
   * A process that keeps forking and exiting is gone before a scan reaches it. So this watches the newest processes for
   * a moment, and calls `caught` at once for each resident, and for each user but root. Call it after `look`.
   */
  async chase(caught: (pid: number) => void): Promise<void> {
    const slices = new Slices();
    const namespaces = new MountNamespaces();
    const holds = this.#holdsIn(namespaces, slices);
    const untilMs = performance.now() + CHASE_MS;
    for (let turn = 0; performance.now() < untilMs; turn += 1) {
      await slices.next();
      const pid = newestPid() - (turn % CHASED_PIDS);
      const isHolder =
        holds.byNamespace(namespaces.ofThread(pid)) === 'resident' ||
        (statusOf(pid, 'Uid') > 0 && ['user', 'resident'].includes(await holds.byFiles(pid)));
      if (isHolder && mayBeEnded({ pid })) caught(pid);
    }
  }

  #holdsIn(namespaces: MountNamespaces, slices: Slices): ProcessHolds {
    const mayHideCopy = (mount: Mount) =>
      isNamespaceName(mount.root) ||
      layersOf(mount).some((layer) => isWithin(layer, this.#subject.directory));
    const judge = ({ mounts, shows }: NamespaceView): Hold => {
      if (mounts.some((mount) => this.#isCopy(mount, mounts))) return 'resident';
      return shows !== 'all' || mounts.some(mayHideCopy) ? 'suspect' : 'none';
    };
    return new ProcessHolds({ numbers: this.#numbers, namespaces, judge, slices });
  }

  #isCopy(mount: Mount, table: readonly Mount[]): boolean {
    return this.#isOurs(mount) && !this.#isSpared(mount, table);
  }

  #isOurs({ device }: Mount): boolean {
    return this.#numbers.has(device);
  }

  /** Collects overlays and loop devices, also stacked ones. Returns the loop devices. */
  async #addWhatStandsOnIt(
    here: readonly Mount[],
    all: readonly Mount[],
  ): Promise<readonly string[]> {
    const { source, number } = this.#subject;
    // Btrfs shows a number of its own.
    const own = all.filter((mount) => mount.type === 'btrfs' && mount.source === source);
    this.#numbers = new Set([number, ...own.map(({ device }) => device)]);
    const backing = await Promise.all(
      loopDevices().map(async ({ name }) => ({ name, below: await numberBelowLoop(name) })),
    );
    const loops = new Set<string>();
    for (let known = 0; known !== this.#numbers.size;) {
      known = this.#numbers.size;
      for (const { name, below } of backing) {
        if (below === null || !this.#numbers.has(below)) continue;
        loops.add(`/dev/${name}`);
        const numbers = [name, ...partitions(name)].map(numberOf);
        // A device that goes at this moment has no number any more.
        for (const number of numbers) if (number !== '') this.#numbers.add(number);
      }
      // Layers are paths in the namespace of the overlay: those of another one would mislead.
      for (const mount of here) {
        const isAbove = layersOf(mount).some((layer) => this.#isInside(layer, here));
        if (isAbove) this.#overlays.add(mount.superOptions.join());
      }
      for (const { type, superOptions, device } of all) {
        if (type === 'overlay' && this.#overlays.has(superOptions.join()))
          this.#numbers.add(device);
      }
    }
    return [...loops];
  }

  /** Whether a path of this namespace lies on it, or did so before it was unmounted. */
  #isInside(path: string, here: readonly Mount[]): boolean {
    const { directory } = this.#subject;
    const mount = mountOver(path, here);
    if (mount === null) return false;
    const wasThere = isWithin(path, directory) && !isWithin(mount.directory, directory);
    return this.#isOurs(mount) || wasThere;
  }

  /** Root's foreign mounts below its directory. They block the unmount. */
  #foreignMountsBelow(here: readonly Mount[]): readonly string[] {
    const below = `${this.#subject.directory}/`;
    return here
      .filter((mount) => mount.directory.startsWith(below) && !this.#isOurs(mount))
      .filter((mount) => !isFuseOfUser(mount))
      .map(({ type, directory }) => `${type} on ${directory}`);
  }

  #swapFiles(here: readonly Mount[]): readonly string[] {
    const paths = textOf('/proc/swaps')
      .split('\n')
      .map((line) => line.split(/\s/)[0] ?? '');
    return paths.filter((path) => this.#isInside(path, here)).map((path) => `swap file ${path}`);
  }

  #copiesIn({ namespace, mounts: table }: NamespaceView): readonly MountCopies[] {
    const mounts = table.filter((mount) => this.#isCopy(mount, table)).reverse();
    if (mounts.length === 0) return [];
    const foreign = table.filter(
      (mount) => !this.#isOurs(mount) && mounts.some(({ id }) => id === mount.parentId),
    );
    const isInTheWay = ({ directory: place }: Mount) =>
      mounts.some(({ directory }) => isWithin(place, directory) || isWithin(directory, place));
    const obstacles = table.filter(isFuseOfUser).filter(isInTheWay).reverse();
    return [{ namespace, mounts, foreign, obstacles }];
  }
}

/** Reads from inside what /proc does not show of root's namespaces. False if there was nothing to read. */
async function completeTables(views: readonly NamespaceView[]): Promise<boolean> {
  const partial = views.filter((view) => !isOfUser(view) && view.shows !== 'all');
  const namespaces = partial.flatMap(({ namespace }) => namespace ?? []);
  const tables = await readTables(namespaces, { timeoutMs: TABLES_LIMIT_MS });
  for (const [at, view] of partial.entries()) {
    const table = tables[at];
    if (!table) continue;
    view.mounts = table;
    view.shows = 'all';
  }
  return partial.length > 0;
}

function mayBeEnded({ pid }: Pick<ProcessMark, 'pid'>): boolean {
  return pid > 1 && pid !== process.pid;
}

export function processAsText({ pid, command, uid }: FilesystemUser): string {
  return `${pid} (${command}, uid ${uid})`;
}

/** The directories of which an overlay file system is made. */
function layersOf({ type, superOptions }: Mount): readonly string[] {
  if (type !== 'overlay') return [];
  return superOptions.flatMap((option) => {
    const layers = /^(?:lower|upper|work)dir\+?=(.*)$/.exec(option)?.[1];
    return layers?.split(':') ?? [];
  });
}

function identify(mark: ProcessMark): FilesystemUser {
  // A process chooses its own name, and the text reaches a terminal.
  const command = textOf(`/proc/${mark.pid}/comm`).replace(/\p{Cc}/gu, '?');
  return { ...mark, uid: statusOf(mark.pid, 'Uid'), command };
}
