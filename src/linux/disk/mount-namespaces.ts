/**
 * The mount namespaces of this machine as /proc shows them from outside: who has made each, and what it has mounted.
 *
 * A user can make thousands of namespaces, each with 100,000 mounts. So the tables of each user get a limited time in
 * a scan. The kernel reuses the names of namespaces at once, so each scan needs a new `MountNamespaces`.
 *
 * Reference: mount_namespaces(7), user_namespaces(7), ioctl_ns(2).
 */
import { readSync } from 'node:fs';
import type { Millis } from '../../lib/ids.ts';
import { linkOf, namesIn, quietly } from '../kernel-files.ts';
import { type Mount, mounts, parseMountInfo } from '../mounts.ts';
import { cLibrary } from '../native.ts';
import { isKernelThread } from '../process/process.ts';
import type { Slices } from '../process/slices.ts';
import { processes } from './block-device.ts';
import { holdLink, type OpenDescriptor, openKernelFile, owned } from './held-files.ts';

export type Namespace = {
  /** The kernel's name, such as `mnt:[4026531841]`. */
  readonly name: string;
  /** A file that stands for it: a link in /proc, or a mount point of this process's namespace. */
  readonly file: string;
  /** The uid of the user who has made it, and so controls its mounts. */
  readonly maker: number;
};

export type NamespaceView = {
  /** Null: the one of this process. */
  readonly namespace: Namespace | null;
  mounts: readonly Mount[];
  /** `part`: a chroot hides mounts, or the table is too long. `nothing`: no process was seen to live there. */
  shows: 'all' | 'part' | 'nothing';
};

const OWN = linkOf('/proc/self/ns/mnt');
const OWN_USERS = linkOf('/proc/self/ns/user');
/** Enough for some ten thousand mounts. */
const TIME_OF_A_USER_MS: Millis = 100;
const CHUNK_BYTES = 16_384;

export class MountNamespaces {
  /** It is read first. So if it lacks a mount, no other table has a copy that the unmount was about to take along. */
  readonly own: NamespaceView = { namespace: null, mounts: mounts(), shows: 'all' };
  readonly #views = new Map([[OWN, this.own]]);
  /** By maker. */
  readonly #spentMs = new Map<number, Millis>();

  /** Those that were asked for so far. */
  get all(): readonly NamespaceView[] {
    return [...this.#views.values()];
  }

  /** Asks for the namespace of each thread, because each may have its own. Returns them by the id of the thread. */
  async ofAllThreads(slices: Slices): Promise<ReadonlyMap<number, NamespaceView | null>> {
    const found = new Map<number, NamespaceView | null>();
    for (const pid of processes()) {
      await slices.next();
      if (isKernelThread(Number(pid))) continue;
      for (const thread of namesIn(`/proc/${pid}/task`).map(Number)) {
        await slices.next();
        found.set(thread, this.ofThread(thread));
      }
    }
    return found;
  }

  /** Null if the thread has ended. */
  ofThread(thread: number): NamespaceView | null {
    const file = `/proc/${thread}/ns/mnt`;
    const name = linkOf(file);
    const known = this.#views.get(name);
    if (known?.shows === 'all') return known;
    const isAtRoot = linkOf(`/proc/${thread}/root`) === '/';
    if (known?.shows === 'part' && !isAtRoot) return known;
    using handle = openNamespace(name, file);
    using table = openKernelFile(`/proc/${thread}/mountinfo`);
    // The thread must not pass the table of a new namespace off as that of its former one.
    if (handle === null || table === null || linkOf(file) !== name) return null;
    const view = known ?? this.#add(name, file, handle);
    const { mounts: listed, isComplete } = this.#read(table, view.namespace?.maker ?? 0);
    if (listed.length >= view.mounts.length) view.mounts = listed;
    // A user can also hide mounts by a chroot into a mount on `/`.
    const fewest = isOfUser(view) ? fewestMountsIn(handle) : 1;
    view.shows = isAtRoot && isComplete && listed.length >= fewest ? 'all' : 'part';
    return view;
  }

  /** The namespace that a descriptor or a bind mount keeps alive. Null if `name` names none, or if it is gone. */
  keptBy(file: string, name: string): NamespaceView | null {
    if (!isNamespaceName(name)) return null;
    const known = this.#views.get(name);
    if (known !== undefined) return known;
    using handle = openNamespace(name, file);
    return handle === null ? null : this.#add(name, file, handle);
  }

  #add(name: string, file: string, { fd }: OpenDescriptor): NamespaceView {
    const namespace = { name, file, maker: makerOf(fd) };
    const view: NamespaceView = { namespace, mounts: [], shows: 'nothing' };
    this.#views.set(name, view);
    return view;
  }

  #read({ fd }: OpenDescriptor, maker: number) {
    const sinceMs = performance.now() - (this.#spentMs.get(maker) ?? 0);
    const chunks: Buffer[] = [];
    let isComplete = false;
    while (!isComplete && (maker === 0 || performance.now() - sinceMs < TIME_OF_A_USER_MS)) {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      const length = quietly(() => readSync(fd, chunk), 0);
      chunks.push(chunk.subarray(0, length));
      isComplete = length === 0;
    }
    const listed = parseMountInfo(Buffer.concat(chunks).toString());
    this.#spentMs.set(maker, performance.now() - sinceMs);
    return { mounts: listed, isComplete };
  }
}

/** Whether a user other than root has made the namespace. */
export function isOfUser({ namespace }: Pick<NamespaceView, 'namespace'>): boolean {
  return namespace !== null && namespace.maker !== 0;
}

/** `Namespace.maker` for the namespace of a thread; null if the thread has ended. */
export function makerOfNamespace(thread: number): number | null {
  using handle = openKernelFile(`/proc/${thread}/ns/mnt`);
  return handle === null ? null : makerOf(handle.fd);
}

/** No user can forge this, because the path of a file begins with a slash. */
export function isNamespaceName(name: string): boolean {
  return name.startsWith('mnt:[');
}

/** Null if `file` stands for something else by now, such as a named pipe. */
function openNamespace(name: string, file: string): OpenDescriptor | null {
  using pinned = holdLink(file);
  if (pinned === null) return null;
  const expected = file.startsWith('/proc/') ? name : file;
  const link = `/proc/self/fd/${pinned.fd}`;
  return linkOf(link) === expected ? openKernelFile(link) : null;
}

const NS_GET_USERNS = 0xb701;
const NS_GET_OWNER_UID = 0xb704;
const NS_MNT_GET_INFO = 0x8010_b70a;
/** No table lists the mounts that the kernel has made below the root directory. */
const MOUNTS_BELOW_ROOT = 2;

/** User namespaces nest, and the outermost one that root has not made names the user. */
function makerOf(namespace: number): number {
  const { ioctl } = cLibrary();
  using owner = owned(ioctl(namespace, NS_GET_USERNS, null));
  if (owner === null || linkOf(`/proc/self/fd/${owner.fd}`) === OWN_USERS) return 0;
  const uid = Buffer.alloc(4, 0xff);
  ioctl(owner.fd, NS_GET_OWNER_UID, uid);
  return makerOf(owner.fd) || uid.readUInt32LE();
}

/** How many mounts a whole table lists at least. The kernel tells their number since Linux 6.12. */
function fewestMountsIn({ fd }: OpenDescriptor): number {
  const info = Buffer.alloc(16);
  cLibrary().ioctl(fd, NS_MNT_GET_INFO, info);
  return Math.max(1, info.readUInt32LE(4) - MOUNTS_BELOW_ROOT);
}
