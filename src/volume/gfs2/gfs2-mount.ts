/**
 * The mount of one membership, with its lockspace. `mount` and `umount` wait in the kernel for the daemon's answers. So
 * they run as child processes: a waiting thread would keep a killed daemon from ending.
 *
 * A suspension and a recovery both hold locks back with the same switch. The daemon must not open it while a journal
 * may be unreplayed. A file in /run marks that time, so that the next daemon knows it too.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import type { Clock } from '../../lib/clock.ts';
import { detailOf, HoldfastError, hasCode } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { pollUntil } from '../../linux/deadline.ts';
import { Gfs2, holdDlmMonitor } from '../../linux/disk/gfs2.ts';
import {
  continueUsers,
  forgetUsers,
  isSuspended,
  suspendMount,
} from '../../linux/disk/gfs2-suspend.ts';
import { deviceNumber } from '../../linux/disk/superblock.ts';
import { pinMountPoint, requireSamePlace, trustedPath } from '../../linux/host/trusted-path.ts';
import { KernelEvents } from '../../linux/kernel-events.ts';
import { mountAt } from '../../linux/mounts.ts';
import { syncArgv } from '../../linux/process/portable-commands.ts';
import { isRunning } from '../../linux/process/process.ts';
import { run } from '../../linux/process/run.ts';
import type { Generation, Mount, Notice, Peer, Warning } from '../port.ts';
import { attempt, detach, killUsers, leaveByForce } from './abandon.ts';
import type { Dlm } from './dlm.ts';
import { hostOn } from './lock-network.ts';
import { lockCluster, lockTable } from './preflight.ts';
import { type Busy, unmountVolume } from './unmount.ts';

export type Gfs2MountOptions = {
  readonly mount: Mount;
  readonly locks: Dlm;
  readonly clock: Clock;
  readonly notify: (notice: Notice) => void;
};

/** The cluster ends a mount or a recovery long before. */
const KERNEL_LIMIT_MS: Millis = 900_000;
const WITHDRAWAL_LOOK_MS: Millis = 250;
/** The pause after an unmount that no single process has held up, as with a service that restarts at once. */
const UNMOUNT_AGAIN_MS: Millis = 30_000;
/**
 * A recovery has four barriers. At each, the lowest member and the others poll each other, with sleeps of 20 ms and
 * more. If they wake together, they often miss each other and sleep longer. So the lowest member starts a little later.
 */
const STAGGER_MS: Millis = 20;
/**
 * GFS2's own thread takes a lock every 30 s to update what `df` shows. If that thread waits for the lock, a withdrawal
 * never ends on Linux 6.1. So the thread does it every 23 days, and a child of the daemon every 30 s.
 */
const RARE_STATISTICS = 'statfs_quantum=2000000';
const STATISTICS_EVERY_MS: Millis = 30_000;
/**
 * Another thread of GFS2 commits the journal every 30 s. If it waits for a commit that the disk then refuses, the
 * withdrawal never ends either. So a child of the daemon does that work too.
 */
const RARE_COMMITS = 'commit=2000000';
const COMMIT_EVERY_MS: Millis = 30_000;
const PROGRAMS_FIRST_MS: Millis = 100;
const FAREWELL_LIMIT_MS: Millis = 3_000;
const DETACH_AGAIN_MS: Millis = 100;
const VANISH_LOOK_MS: Millis = 5_000;

export class Gfs2Mount {
  readonly mount: Mount;
  readonly gfs2: Gfs2;
  readonly #options: Gfs2MountOptions;
  readonly #name: string;
  readonly #recoveryMark: string;
  #state: 'idle' | 'waiting' | 'mounting' | 'mounted' | 'leaving' | 'left' | 'ended' = 'idle';
  /** The started generation whose recovery has not ended. */
  #recovery: { readonly generation: number; isReplayed: boolean } | null = null;
  #mounting: Promise<void> | null = null;
  /** When the next update of the statistics is due. */
  #statisticsMs: Millis = 0;
  #commitMs: Millis = 0;
  /** The kernel keeps the withdrawn mount until a reset. */
  #isKept = false;
  /** Why the last unmount has left the mount in service. */
  #busy: { readonly warning: Warning; readonly lasts: () => boolean } | null = null;
  readonly #mountAbort = new AbortController();

  constructor(options: Gfs2MountOptions) {
    this.#options = options;
    this.mount = options.mount;
    this.#name = this.mount.definition.volume;
    this.gfs2 = new Gfs2(lockTable(this.mount.clusterId, this.#name));
    this.#recoveryMark = `/run/holdfast-recovering-${this.gfs2.table}`;
  }

  /** Whether the kernel holds anything of the volume. */
  get isThere(): boolean {
    return this.gfs2.device !== '' || this.#hasLockspace;
  }

  get #hasLockspace(): boolean {
    return this.#options.locks.lockspaces.includes(this.#name);
  }

  /** idle -> waiting */
  async begin(device: string, { members }: Generation, signal: AbortSignal): Promise<void> {
    const { locks, clock } = this.#options;
    const { clusterId, definition, lockspaceId, node } = this.mount;
    const directory = await trustedPath(definition.filesystem.directory);
    if (mountAt(directory) !== null) throw broken(`${directory} has another mount`);
    for (const self of members.filter((member) => member.node === node))
      await locks.configure(lockCluster(clusterId), this.#addressOf(self));
    await locks.forget(this.#name);
    this.#state = 'waiting';
    this.#commitMs = clock.now() + COMMIT_EVERY_MS;
    let failure: unknown = null;
    this.#mounting = this.#runMount(device, directory).catch((error: unknown) => {
      failure = error;
      this.fail(error);
    });
    const bound = { clock, signal, timeoutMs: KERNEL_LIMIT_MS };
    await pollUntil(bound, () => failure !== null || locks.takesOrders(this.#name));
    if (failure !== null) throw failure;
    await locks.setId(this.#name, lockspaceId);
  }

  /** idle -> mounted */
  adopt(device: string): { readonly isStopped: boolean } {
    const { gfs2 } = this;
    if (!gfs2.isMounted || gfs2.isWithdrawn || gfs2.device !== deviceNumber(device))
      throw broken('the earlier daemon has left no working mount');
    holdDlmMonitor();
    this.#state = 'mounted';
    return { isStopped: !this.#isRecovered };
  }

  async stop({ members, dead }: Generation): Promise<void> {
    if (this.#state === 'left') return;
    const { locks } = this.#options;
    const isPeer = ({ node }: Peer) => node !== this.mount.node;
    this.#recovery = null;
    writeFileSync(this.#recoveryMark, '');
    const peers = members.filter(isPeer).map((peer) => this.#addressOf(peer));
    const gone = dead.filter(isPeer).map(({ number }) => number);
    await locks.prepare(this.#name, peers, gone);
    // The kernel does not block again if `unblock` came in the last moment of an interrupted recovery.
    if (this.#state === 'mounted' || this.#state === 'leaving') this.gfs2.setBlocked(true);
  }

  /** waiting -> mounting, at the first start */
  async start({ number, members }: Generation): Promise<void> {
    if (this.#state === 'left') return;
    const { locks, clock } = this.#options;
    const isLowest = members.every((member) => member.number >= this.mount.nodeNumber);
    await locks.start(
      this.#name,
      members.map((member) => member.number),
      isLowest && members.length > 1 ? clock.after(STAGGER_MS) : undefined,
    );
    if (this.#state === 'waiting') {
      this.#state = 'mounting';
      await locks.answer(this.#name, true);
    }
    this.#awaitRecovery(number).catch((error: unknown) => this.fail(error));
  }

  /** GFS2 looks again only after a second if it has found another member replaying a journal. */
  unblock({ number }: Generation): void {
    if (this.#recovery?.generation === number) this.#recovery.isReplayed = true;
  }

  resume(): void {
    if (this.#state === 'ended' || !isSuspended(this.gfs2)) return;
    if (this.#isRecovered) this.gfs2.setBlocked(false);
    continueUsers(this.gfs2);
  }

  /** The regular look at a mount in service. */
  inspect(): void {
    if (this.#state !== 'mounted') return;
    if (this.gfs2.isWithdrawn) this.fail(broken('GFS2 has withdrawn after an error'));
    else if (!this.gfs2.isInService) this.fail(broken('another program has unmounted it'));
    else {
      this.#updateStatistics();
      this.#commitJournal();
    }
  }

  /** Null if another unmount is worth a try. */
  get busyWarning(): Warning | null {
    return this.#busy?.lasts() ? this.#busy.warning : null;
  }

  /** mounted -> leaving -> left, or back to mounted with a warning */
  async unmount(
    source: string,
    endGuard: () => Promise<void>,
    signal: AbortSignal,
  ): Promise<Warning | null> {
    const { locks, clock } = this.#options;
    const { directory } = this.mount.definition.filesystem;
    const anchor = `/run/holdfast-anchor-${this.gfs2.table}`;
    const subject = { source, number: this.gfs2.device, directory };
    this.#state = 'leaving';
    this.#busy = null;
    using events = new KernelEvents('uevents');
    const left = new AbortController();
    const bound = { clock, signal: AbortSignal.any([signal, left.signal]) };
    const fail = (error: unknown) => bound.signal.aborted || this.fail(error);
    // If the mount is detached, only the kernel's event counts. It may come after the limit, if much is left to write.
    unmountVolume({ ...bound, subject, anchor }).then((busy) => busy && this.#noteBusy(busy), fail);
    this.#outlastLease(endGuard, bound.signal).catch(fail);
    const end = await this.#awaitEnd(events, bound.signal).finally(() => left.abort());
    if (end === 'failed' || this.gfs2.isWithdrawn)
      throw broken('the unmount has not closed the journal');
    if (end !== 'left') {
      if (this.#state === 'leaving') this.#state = 'mounted';
      return end;
    }
    this.#state = 'left';
    this.#recovery = null;
    await locks.stop(this.#name);
    await locks.answer(this.#name, true);
    return null;
  }

  #noteBusy({ warning, users }: Busy): void {
    const { clock } = this.#options;
    const stuck = users.filter(isRunning);
    const retryMs = clock.now() + UNMOUNT_AGAIN_MS;
    const lasts = () => (stuck.length > 0 ? stuck.some(isRunning) : clock.now() < retryMs);
    this.#busy = { warning, lasts };
  }

  /** A withdrawal announces itself only after it has waited for the other members, so this also looks for one. */
  async #awaitEnd(events: KernelEvents, signal: AbortSignal): Promise<'left' | 'failed' | Warning> {
    const { clock } = this.#options;
    const untilMs = clock.now() + KERNEL_LIMIT_MS;
    while (!events.take(`offline@/kernel/dlm/${this.#name}`)) {
      if (this.gfs2.isWithdrawn || clock.now() >= untilMs) return 'failed';
      if (this.#busy !== null) return this.#busy.warning;
      await events.wait({ clock, signal, timeoutMs: WITHDRAWAL_LOOK_MS });
    }
    return 'left';
  }

  /** any state -> ended. Afterwards no process can use the mount. */
  async end(isFenced: boolean, signal: AbortSignal): Promise<void> {
    if (this.#isKept) return;
    const { locks, clock } = this.#options;
    const abandoned = { ...this.#options, gfs2: this.gfs2, signal };
    const hasLeft = this.#state === 'left';
    this.close();
    if (hasLeft) {
      await locks.forget(this.#name);
      await pollUntil({ clock, signal, timeoutMs: FAREWELL_LIMIT_MS }, () => !this.isThere);
    }
    this.#mountAbort.abort();
    await this.#mounting;
    await this.#suspend();
    await killUsers(abandoned);
    if ((await leaveByForce(abandoned, isFenced)) === 'kept') {
      await killUsers(abandoned);
      this.#isKept = true;
      return;
    }
    await locks.forget(this.#name);
    await detach(abandoned);
  }

  /** After `end`: resolves when the kernel has let go of the disk. @throws HoldfastError VOLUME_NEEDS_RESET */
  async vanish(signal: AbortSignal): Promise<void> {
    while (this.isThere) {
      if (this.#isKept) throw new HoldfastError('VOLUME_NEEDS_RESET');
      await this.#options.clock.after(VANISH_LOOK_MS, signal);
      // A mount may have waited for that of another volume, and only now asks to join.
      await this.end(false, signal);
    }
    continueUsers(this.gfs2);
    forgetUsers(this.gfs2);
    rmSync(this.#recoveryMark, { force: true });
  }

  /** Ends the notices, and leaves the kernel as it is. */
  close(): void {
    this.#state = 'ended';
    this.#recovery = null;
  }

  fail(error: unknown): void {
    if (this.#state === 'ended') return;
    this.close();
    const known = error instanceof HoldfastError ? error : broken(String(error));
    this.#options.notify({ kind: 'broken', code: known.code, detail: detailOf(known) });
  }

  get #isRecovered(): boolean {
    return !existsSync(this.#recoveryMark) && this.#options.locks.isRunning(this.#name);
  }

  /**
   * A last member without a majority gets no lease any more. A mount without users needs no suspension.
   */
  async #outlastLease(endGuard: () => Promise<void>, signal: AbortSignal): Promise<void> {
    const { locks, clock, notify } = this.#options;
    const isStuck = () => isSuspended(this.gfs2) && locks.membersOf(this.#name).length === 1;
    if (!(await pollUntil({ clock, signal, timeoutMs: KERNEL_LIMIT_MS }, isStuck))) return;
    do {
      await detach({ ...this.#options, gfs2: this.gfs2, signal });
      await clock.after(DETACH_AGAIN_MS, signal);
    } while (this.gfs2.isMounted);
    notify({ kind: 'detached' });
    await endGuard();
    this.resume();
  }

  #commitJournal(): void {
    const now = this.#options.clock.now();
    if (now < this.#commitMs || this.gfs2.isBlocked || !this.#isRecovered) return;
    this.#commitMs = now + COMMIT_EVERY_MS;
    void attempt(...syncArgv('file-system', this.mount.definition.filesystem.directory));
  }

  #updateStatistics(): void {
    const now = this.#options.clock.now();
    if (now < this.#statisticsMs || this.gfs2.isBlocked || !this.#isRecovered) return;
    this.#statisticsMs = now + STATISTICS_EVERY_MS;
    // The working directory keeps an unmount from freeing the file system meanwhile.
    const { directory } = this.mount.definition.filesystem;
    void attempt(
      'sh',
      '-c',
      'cd "$0" && echo 1 > "$1"',
      directory,
      this.gfs2.pathOf('statfs_sync'),
    );
  }

  async #runMount(device: string, directory: string): Promise<void> {
    const options = [
      RARE_STATISTICS,
      RARE_COMMITS,
      ...this.mount.definition.filesystem.options,
    ].join();
    await using mountPoint = await pinMountPoint(this.mount.definition.filesystem.directory);
    requireSamePlace(mountPoint, directory);
    const how = ['--internal-only', '--no-canonicalize', '-t', 'gfs2', '-o', options];
    const argv = ['mount', ...how, device, mountPoint.handle];
    const { status, stderr } = await run(argv, {
      timeoutMs: KERNEL_LIMIT_MS,
      signal: this.#mountAbort.signal,
    });
    if (status !== 0) throw broken(stderr.trim().replaceAll(mountPoint.handle, directory));
    if (this.#state === 'mounting') this.#state = 'mounted';
  }

  async #awaitRecovery(generation: number): Promise<void> {
    const { locks, clock, notify } = this.#options;
    const recovery = { generation, isReplayed: false };
    this.#recovery = recovery;
    using events = new KernelEvents('uevents');
    const isOver = () =>
      this.#recovery !== recovery ||
      (this.#state !== 'mounting' &&
        (recovery.isReplayed || !this.gfs2.isBlocked) &&
        locks.isRunning(this.#name));
    // The end of a recovery lifts a suspension, so it must be noticed at once.
    const bound = { clock, timeoutMs: KERNEL_LIMIT_MS, longestPauseMs: 5 };
    const hasEnded = await pollUntil(bound, isOver);
    if (!hasEnded || this.#recovery !== recovery) return;
    this.#recovery = null;
    if (isSuspended(this.gfs2)) this.#suspend().catch((error: unknown) => this.fail(error));
    else this.gfs2.setBlocked(false);
    rmSync(this.#recoveryMark, { force: true });
    // A replay leaves the statistics in the cache without a lock. An update drops them, and no peer may come first.
    const hasReplayed = events.take(`change@/fs/gfs2/${this.gfs2.table}`, 'RECOVERY=Done');
    this.#statisticsMs = clock.now() + (hasReplayed ? PROGRAMS_FIRST_MS : STATISTICS_EVERY_MS);
    notify({ kind: 'recovered', generation });
  }

  /** The guardian repeats and logs a partial suspension. It must neither fail the mount nor hold up its end. */
  async #suspend(): Promise<void> {
    await suspendMount(this.gfs2).catch((error: unknown) => {
      if (!hasCode(error, 'VOLUME_PARTLY_SUSPENDED')) throw error;
    });
  }

  #addressOf(peer: Peer) {
    return { number: peer.number, host: hostOn(peer, this.mount.definition.interconnect) };
  }
}

function broken(detail: string): HoldfastError {
  return new HoldfastError('VOLUME_MOUNT_BROKEN', { detail });
}
