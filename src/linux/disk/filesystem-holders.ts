/**
 * Finds what keeps an unmounted file system alive, in every mount namespace:
 * - bind mounts and copies, also in a namespace that only a file or a descriptor keeps;
 * - overlays with a layer on it, loop devices over its files, and their mounts;
 * - processes, by open files, mapped files, working directory and root;
 * - swap files, and foreign mounts below it.
 *
 * An open file names its mount ID, and a mount table names the device of that ID. So the scan does not touch the disk,
 * which may be dead. No table lists a detached mount, so that needs a stat(2), with a deadline.
 *
 * It misses a process whose working directory lies in a detached mount (see `detached-users.ts`). On Btrfs it also
 * misses loop devices and files of such a mount. So only `isFree` in `block-device.ts` proves that the device is free.
 *
 * Reference: proc(5) `mountinfo`, `fdinfo`, `maps`; mount_namespaces(7).
 */
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { readFile, stat } from '../files.ts';
import { isWithin, type Mount, mountOver, mounts, parseMountInfo } from '../mounts.ts';
import {
  isKernelThread,
  livingThreadOf,
  markOf,
  type ProcessMark,
  processStat,
} from '../process/process.ts';
import { Slices } from '../process/slices.ts';
import { loopDevices, numberBelowLoop, numberOf, partitions, processes } from './block-device.ts';
import { linkOf, namesIn, textOf } from './kernel-files.ts';
import { numberIn } from './superblock.ts';

export type FilesystemUser = ProcessMark & { readonly command: string };

/** Mounts in one namespace. */
export type MountCopies = {
  /** A file that stands for the namespace, for `umount --namespace`; null: the one of this process. */
  readonly namespace: string | null;
  /** Newest first; null: no process lives in the namespace, and its mount table cannot be read. */
  readonly directories: readonly string[] | null;
  /** The directories of the foreign mounts that stand on them. */
  readonly foreign: readonly string[];
};

export type Holders = {
  readonly copies: readonly MountCopies[];
  /** Loop devices over its files, such as `/dev/loop3`. */
  readonly loops: readonly string[];
  /** Never this process itself. */
  readonly users: readonly FilesystemUser[];
  /** Descriptions of the holders that no signal or unmount can end. */
  readonly others: readonly string[];
};

/** A mount namespace that a process lives in. */
type Namespace = { readonly file: string | null; readonly mounts: readonly Mount[] };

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

  constructor(subject: MountedFilesystem, isSpared: IsSpared = () => false) {
    this.#subject = subject;
    this.#isSpared = isSpared;
  }

  async look(): Promise<Holders> {
    const slices = new Slices();
    const namespaces = await livingNamespaces(slices);
    const here = namespaces.get(OWN)?.mounts ?? [];
    const all = [...namespaces.values()].flatMap((namespace) => namespace.mounts);
    const loops = await this.#addWhatStandsOnIt(here, all);
    const listed = new Map(all.map((mount) => [mount.id, this.#isOurs(mount)]));
    const marks: Promise<ProcessMark | null>[] = [];
    const others = [...this.#foreignMountsBelow(here), ...this.#swapFiles(here)];
    const kept = new Map(here.flatMap((mount) => keptNamespace(mount.root, mount.directory)));
    for (const name of processes()) {
      await slices.next();
      const pid = livingThreadOf(Number(name));
      const files = await openFiles(pid, slices);
      for (const { link, fd } of files) {
        for (const [namespace, file] of keptNamespace(link, pathOf(fd))) kept.set(namespace, file);
      }
      const table = namespaces.get(linkOf(`/proc/${pid}/ns/mnt`))?.mounts ?? [];
      const holdsIt =
        files.some((file) => listed.get(file.mountId ?? -1)) || this.#standsOnIt(pid, table);
      const detached = files.filter(({ mountId }) => mountId !== null && !listed.has(mountId));
      // Reading the mappings takes several turns of the event loop, which are long under load. So the scan goes on.
      const mark = this.#markIfUser(pid, holdsIt, detached);
      mark.catch(() => {}); // Awaited below.
      marks.push(mark);
    }
    const users: FilesystemUser[] = [];
    for (const mark of await Promise.all(marks)) {
      if (mark === null) continue;
      const command = await commandOf(mark.pid);
      if (mark.pid === process.pid || mark.pid === 1) others.push(`${mark.pid} (${command})`);
      else users.push({ ...mark, command });
    }
    return { copies: this.#copies(namespaces, kept), loops, users, others };
  }

  /** Null if the process is gone, or neither holds nor maps the file system. */
  async #markIfUser(
    pid: number,
    holdsIt: boolean,
    detached: readonly OpenFile[],
  ): Promise<ProcessMark | null> {
    const isUser = holdsIt || (await this.#mapsIt(pid)) || (await this.#isAnyOurs(detached));
    return isUser ? markOf(pid) : null;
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
    for (let known = 0; known !== this.#numbers.size; ) {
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

  async #isAnyOurs(detached: readonly OpenFile[]): Promise<boolean> {
    const numbers = await Promise.all(detached.map(deviceOfDetached));
    return numbers.some((number) => number !== null && this.#numbers.has(number));
  }

  #standsOnIt(pid: number, table: readonly Mount[]): boolean {
    return ['cwd', 'root'].some((name) => {
      const mount = mountOver(linkOf(`/proc/${pid}/${name}`), table);
      return mount !== null && this.#isOurs(mount);
    });
  }

  async #mapsIt(pid: number): Promise<boolean> {
    const text = await memoryText(pid, 'maps');
    const wanted = [...this.#numbers].map((number) => ` ${inHexadecimal(number)} `);
    return wanted.some((number) => text.includes(number));
  }

  /** Foreign mounts below its directory. They block the unmount. */
  #foreignMountsBelow(here: readonly Mount[]): readonly string[] {
    const below = `${this.#subject.directory}/`;
    return here
      .filter((mount) => mount.directory.startsWith(below) && !this.#isOurs(mount))
      .map(({ type, directory }) => `${type} on ${directory}`);
  }

  #swapFiles(here: readonly Mount[]): readonly string[] {
    const paths = textOf('/proc/swaps')
      .split('\n')
      .map((line) => line.split(/\s/)[0] ?? '');
    return paths.filter((path) => this.#isInside(path, here)).map((path) => `swap file ${path}`);
  }

  #copies(
    namespaces: ReadonlyMap<string, Namespace>,
    kept: ReadonlyMap<string, string>,
  ): readonly MountCopies[] {
    const living = [...namespaces.values()].flatMap(({ file, mounts: table }) => {
      const ours = table.filter((mount) => this.#isOurs(mount) && !this.#isSpared(mount, table));
      const directories = ours.map(({ directory }) => directory).reverse();
      if (directories.length === 0) return [];
      const foreign = table
        .filter((mount) => !this.#isOurs(mount) && ours.some(({ id }) => id === mount.parentId))
        .map(({ directory }) => directory);
      return [{ namespace: file, directories, foreign }];
    });
    const lifeless = [...kept].filter(([name]) => !namespaces.has(name));
    const unknown = { directories: null, foreign: [] };
    return [...living, ...lifeless.map(([, namespace]) => ({ namespace, ...unknown }))];
  }
}

const OWN = linkOf('/proc/self/ns/mnt');

/** By the kernel's name. Threads count, too: each may have a namespace of its own. */
export async function livingNamespaces(slices: Slices): Promise<ReadonlyMap<string, Namespace>> {
  const found = new Map<string, Namespace>([[OWN, { file: null, mounts: mounts() }]]);
  const partly = new Set<string>();
  for (const pid of processes()) {
    for (const thread of namesIn(`/proc/${pid}/task`)) {
      await slices.next();
      const at = `/proc/${pid}/task/${thread}`;
      const name = linkOf(`${at}/ns/mnt`);
      if (name === '' || (found.has(name) && !partly.has(name))) continue;
      // A process with a root of its own sees a part of the table only.
      const isWhole = linkOf(`${at}/root`) === '/';
      if (found.has(name) && !isWhole) continue;
      if (isWhole) partly.delete(name);
      else partly.add(name);
      found.set(name, { file: `${at}/ns/mnt`, mounts: parseMountInfo(textOf(`${at}/mountinfo`)) });
    }
  }
  return found;
}

type Descriptor = { readonly pid: number; readonly fd: string };
type OpenFile = {
  readonly fd: Descriptor;
  readonly link: string;
  /** Null: it lies on no disk, or was closed meanwhile. */
  readonly mountId: number | null;
};

/** A database may have tens of thousands. */
async function openFiles(pid: number, slices: Slices): Promise<readonly OpenFile[]> {
  const files: OpenFile[] = [];
  for (const name of namesIn(`/proc/${pid}/fd`)) {
    await slices.next();
    const fd = { pid, fd: name };
    const link = linkOf(pathOf(fd));
    // Sockets and pipes lie on no disk.
    files.push({ fd, link, mountId: link.startsWith('/') ? mountIdOf(fd) : null });
  }
  return files;
}

/** A detached mount whose server is gone never answers. */
const STAT_LIMIT_MS: Millis = 1_000;
/** By mount ID, while its stat(2) runs. So a dead mount blocks one thread, and later scans do not wait for it. */
const answers = new Map<number | null, Promise<string | null>>();

/** `major:minor`; null if the file was closed meanwhile, or the answer is late. */
function deviceOfDetached({ fd, mountId }: OpenFile): Promise<string | null> {
  const work = () =>
    stat(pathOf(fd))
      // The process may have opened another file under this number meanwhile.
      .then(({ dev }) => (mountIdOf(fd) === mountId ? numberIn(dev) : null))
      .catch(() => null)
      .finally(() => answers.delete(mountId));
  const bound = { clock: monotonicClock, timeoutMs: STAT_LIMIT_MS, forgivesStall: true };
  const answer = answers.get(mountId) ?? withDeadline({ ...bound, work, late: () => null });
  answers.set(mountId, answer);
  return answer;
}

function pathOf({ pid, fd }: Descriptor): string {
  return `/proc/${pid}/fd/${fd}`;
}

function mountIdOf({ pid, fd }: Descriptor): number | null {
  const id = /^mnt_id:\s*(\d+)/m.exec(textOf(`/proc/${pid}/fdinfo/${fd}`))?.[1];
  return id === undefined ? null : Number(id);
}

/** `name` is the kernel's name of something that `file` keeps alive: a mount namespace, or nothing of interest. */
function keptNamespace(name: string, file: string): readonly (readonly [string, string])[] {
  return name.startsWith('mnt:[') ? [[name, file]] : [];
}

/** The directories of which an overlay file system is made. */
function layersOf({ type, superOptions }: Mount): readonly string[] {
  if (type !== 'overlay') return [];
  return superOptions.flatMap((option) => {
    const layers = /^(?:lower|upper|work)dir\+?=(.*)$/.exec(option)?.[1];
    return layers?.split(':') ?? [];
  });
}

export async function commandOf(pid: number): Promise<string> {
  const text = (await memoryText(pid, 'cmdline')).split('\0').join(' ').trim();
  return text.slice(0, 200) || textOf(`/proc/${pid}/comm`);
}

/**
 * Reading these files locks the memory of the process. A process that waits for a disk may hold that lock forever, so
 * this scan skips it. It skips the kernel's threads too: they are many, and their files are empty.
 */
export async function memoryText(pid: number, name: 'maps' | 'cmdline'): Promise<string> {
  if (isKernelThread(pid)) return '';
  const threads = namesIn(`/proc/${pid}/task`);
  if (threads.some((thread) => processStat(Number(thread))?.state === 'D')) return '';
  return await readFile(`/proc/${pid}/${name}`, 'utf8').catch(() => '');
}

/** As `maps` writes a device number: `7:0` is `07:00` there. */
export function inHexadecimal(number: string): string {
  return number
    .split(':')
    .map((part) => Number(part).toString(16).padStart(2, '0'))
    .join(':');
}
