/**
 * Tells how a thread holds a file system, for one scan of `filesystem-holders.ts`.
 *
 * An open file names its mount ID, and a mount table names the device of that ID. No table lists a detached mount, so
 * that needs a statx(2), with a deadline.
 */
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../clock.ts';
import { withDeadline } from '../deadline.ts';
import { closeInThreadPool } from '../descriptors.ts';
import { linkOf, namesIn } from '../kernel-files.ts';
import { cLibrary } from '../native.ts';
import { statusOf } from '../process/process.ts';
import type { Slices } from '../process/slices.ts';
import {
  type CachedStat,
  cachedStat,
  descriptorInfo,
  holdLink,
  mountIdBehind,
  O_PATH,
} from './held-files.ts';
import {
  isNamespaceName,
  isOfUser,
  type MountNamespaces,
  type NamespaceView,
} from './mount-namespaces.ts';

/** The strongest comes first. `Holders` explains them. */
const HOLDS = ['user', 'resident', 'suspect', 'none'] as const;
export type Hold = (typeof HOLDS)[number];

export function stronger(a: Hold, b: Hold): Hold {
  return HOLDS.indexOf(a) <= HOLDS.indexOf(b) ? a : b;
}

type Question = {
  /** The device numbers of the file system, and of what stands on it. */
  readonly numbers: ReadonlySet<string>;
  readonly namespaces: MountNamespaces;
  /** What a namespace that a user has made means for the processes that keep it alive. */
  readonly judge: (view: NamespaceView) => Hold;
  readonly slices: Slices;
};

export class ProcessHolds {
  readonly #question: Question;
  /** The devices of the mounts, by mount ID. */
  readonly #listed: ReadonlyMap<number, string>;
  readonly #detached = new Map<number, CachedStat>();
  readonly #verdicts = new Map<NamespaceView, Hold>();

  constructor(question: Question) {
    this.#question = question;
    const mounts = question.namespaces.all.flatMap((view) => view.mounts);
    this.#listed = new Map(mounts.map(({ id, device }) => [id, device]));
  }

  /** For a thread that lives in this namespace, or has a descriptor of it. */
  byNamespace(view: NamespaceView | null): Hold {
    if (view === null || !isOfUser(view)) return 'none';
    const hold = this.#verdicts.get(view) ?? this.#question.judge(view);
    this.#verdicts.set(view, hold);
    return hold;
  }

  /** By working directory, root, program and descriptors. A database may have tens of thousands of those. */
  async byFiles(thread: number): Promise<Hold> {
    let hold: Hold = 'none';
    for (const link of ['cwd', 'root', 'exe'].map((name) => `/proc/${thread}/${name}`)) {
      hold = stronger(hold, await this.#byFile(link, mountIdBehind(link)));
      if (hold === 'user') return hold;
    }
    for (const fd of namesIn(`/proc/${thread}/fd`)) {
      await this.#question.slices.next();
      hold = stronger(hold, await this.#byDescriptor(thread, fd));
      if (hold === 'user') return hold;
    }
    return hold;
  }

  async #byDescriptor(thread: number, fd: string): Promise<Hold> {
    const link = `/proc/${thread}/fd/${fd}`;
    const name = linkOf(link);
    if (isNamespaceName(name)) {
      const view = this.#question.namespaces.keptBy(link, name);
      // The maker can send this descriptor to any server that has a Unix socket, in order to have it killed.
      return view?.namespace?.maker === statusOf(thread, 'Uid') ? this.byNamespace(view) : 'none';
    }
    if (/^(pipe|socket|anon_inode):/.test(name)) return 'none';
    const { mountId, flags } = descriptorInfo(thread, fd);
    // Another scan has pinned it.
    if (thread === process.pid && (flags & O_PATH) !== 0) return 'none';
    return await this.#byFile(link, mountId);
  }

  async #byFile(link: string, mountId: number): Promise<Hold> {
    if (Number.isNaN(mountId)) return 'none';
    const { numbers } = this.#question;
    const listed = this.#listed.get(mountId);
    if (listed !== undefined) return numbers.has(listed) ? 'user' : 'none';
    const facts = this.#detached.get(mountId) ?? (await statOfDetached(link, mountId));
    if (facts === null) return 'none';
    this.#detached.set(mountId, facts);
    // statfs(2) would tell the device of an XFS that has shut down, but a user's FUSE server can block it for ever.
    if (facts.device === null) return 'suspect';
    return numbers.has(facts.device) ? 'user' : 'none';
  }
}

const SYS_KCMP = process.arch === 'arm64' ? 272 : 312;
const KCMP_FILES = 2;
const KCMP_FS = 3;

/** Whether a thread has other descriptors or directories than `first`. False on a kernel without kcmp(2). */
export function hasOwnFiles(thread: number, first: number): boolean {
  return [KCMP_FILES, KCMP_FS].some(
    (type) => cLibrary().syscall(SYS_KCMP, thread, first, type) > 0,
  );
}

/** A suspended volume never answers. */
const STAT_LIMIT_MS: Millis = 1_000;
/** By mount ID, while its statx(2) runs. So a dead mount blocks one thread, and later scans do not wait for it. */
const answers = new Map<number, Promise<CachedStat | null>>();

/** Null if the file was closed meanwhile, or the answer is late. */
async function statOfDetached(link: string, mountId: number): Promise<CachedStat | null> {
  const running = answers.get(mountId);
  if (running !== undefined) return await running;
  const fd = holdLink(link)?.fd;
  if (fd === undefined) return null;
  const work = async () => {
    const isSame = descriptorInfo('self', fd).mountId === mountId;
    const facts = isSame ? await cachedStat(`/proc/self/fd/${fd}`) : null;
    // This may be the last hold by now, and then the kernel unmounts.
    await closeInThreadPool(fd);
    answers.delete(mountId);
    return facts;
  };
  const bound = { clock: monotonicClock, timeoutMs: STAT_LIMIT_MS, forgivesStall: true };
  const answer = withDeadline({ ...bound, work, late: () => null });
  answers.set(mountId, answer);
  return await answer;
}
