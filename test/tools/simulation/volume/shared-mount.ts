/**
 * A cluster file system as one machine has it mounted. It keeps a file's lock and cache until a peer asks for the lock.
 * An fsync writes only the node's journal. The file's own block is written when the lock is given up. So the survivors
 * must replay a dead node's journal before they take any new lock.
 *
 * Reference: Linux fs/gfs2/lock_dlm.c.
 */

import type { Epoch, Millis } from '../../../../src/lib/ids.ts';
import type { Mount, Notice } from '../../../../src/volume/port.ts';
import type { Line } from '../checkers/lines.ts';
import type { Kernel } from '../kernel.ts';
import type { Machine } from '../machine.ts';
import { BlockQueue } from './block-queue.ts';
import { FileLocker } from './file-locker.ts';
import { Lockspace, type Mode } from './lockspace.ts';
import type { Volume } from './volume.ts';

/** A survivor that finds a journal busy sleeps for this long. */
const NAP_MS: Millis = 1_000;
const LONGEST_POLL_MS: Millis = 16;
const CLEAN = 0;

export class SharedMount {
  readonly volume: Volume;
  readonly machine: Machine;
  readonly kernel: Kernel;
  readonly epoch: Epoch;
  readonly locks = new Lockspace<SharedMount>(this);
  readonly locker: FileLocker;
  readonly disk: BlockQueue;
  state: 'mounting' | 'mounted' | 'unmounting' | 'withdrawn' | 'gone' = 'mounting';
  isSuspended = false;
  /** The daemon of the moment listens here. */
  tell: (notice: Notice) => void = () => undefined;
  /** By file: its last line. */
  readonly #cache = new Map<string, Line>();
  /** The files whose newest lines are only in the journal. */
  readonly #journaled = new Set<string>();
  /** The files that wait for the disk. */
  readonly #busy = new Set<string>();
  /** The files whose lock a peer has asked for. */
  readonly #wanted = new Set<string>();
  readonly #unreplayed = new Set<string>();
  /** It takes no new lock on a file. */
  #isBlocked = true;
  #stops = 0;
  #recovery: Promise<void> = Promise.resolve();

  constructor(volume: Volume, machine: Machine, kernel: Kernel, { epoch, lockspaceId }: Mount) {
    this.volume = volume;
    this.machine = machine;
    this.kernel = kernel;
    this.epoch = epoch;
    this.locker = new FileLocker(this, lockspaceId);
    this.disk = new BlockQueue({
      lun: volume.lun,
      san: machine.cluster.san,
      host: machine.name,
      kernel: kernel.clock,
      epoch,
      failed: (error) => this.#break(error),
    });
  }

  stop(): void {
    this.#stops += 1;
    this.#isBlocked = true;
    this.locks.state = 'stopped';
  }

  start(members: readonly string[], generation: number): void {
    if (this.disk.isCut) return;
    for (const node of this.locks.start(members)) this.#unreplayed.add(node);
    const stops = this.#stops;
    // A stop interrupts each wait of a recovery, but not the replay of a journal.
    this.#recovery = this.#recovery.then(async () => {
      if (await this.#recover(() => this.#stops !== stops))
        this.tell({ kind: 'recovered', generation });
    });
  }

  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** The daemon vouches that a peer has replayed all journals. */
  skipReplays(): void {
    if (this.state !== 'mounting') this.#unreplayed.clear();
  }

  /** Never returns if the mount ends first, and neither does `append`. A cached page stays readable after an error. */
  async read(file: string): Promise<Line> {
    const cached = this.#cache.get(file);
    if (cached !== undefined && !this.isSuspended) return cached;
    const line = await this.#lock(file, 'shared');
    this.#busy.delete(file);
    return line;
  }

  /** write(2) and fsync(2). */
  async append(file: string): Promise<Line> {
    const { volume, machine } = this;
    const line = volume.lineAfter(await this.#lock(file, 'exclusive'));
    this.#cache.set(file, line);
    this.#journaled.add(file);
    await this.disk.write(volume.blockOf(file, machine.name), line.id);
    this.#busy.delete(file);
    return line;
  }

  async giveUp(file: string): Promise<void> {
    const { volume, machine, disk } = this;
    if (!volume.files.includes(file) || this.#wanted.has(file)) return;
    this.#wanted.add(file);
    await this.until(() => !this.#busy.has(file));
    if (this.#journaled.delete(file)) {
      await disk.write(volume.blockOf(file), this.#cache.get(file)?.id ?? CLEAN);
      await disk.write(volume.blockOf(file, machine.name), CLEAN);
    }
    this.#cache.delete(file);
    this.locks.held.delete(file);
    this.#wanted.delete(file);
  }

  /** It needs a lock, so it hangs during a recovery or a suspension. */
  async unmount(): Promise<void> {
    const { files } = this.volume;
    this.state = 'unmounting';
    for (const file of files) void this.giveUp(file);
    await this.until(() => this.#wanted.size === 0);
    // A lone member that is suspended detaches the mount, and ends the suspension.
    const isAlone = () => this.locks.members.length === 1;
    const mustDetach = () => this.isSuspended && isAlone();
    await this.until(() => !this.locker.isUnkillable || mustDetach());
    if (mustDetach()) this.tell({ kind: 'detached' });
    await this.until(() => !this.locker.isUnkillable);
    const mayLock = () => !this.isSuspended || isAlone();
    await this.until(() => mayLock() && !this.#isBlocked && this.locks.tryLock('live', 'shared'));
    this.withdraw();
    this.locks.held.clear();
    this.state = 'gone';
  }

  /** It writes nothing more and answers no peer. The peers wait for its locks until they hear of its death. */
  withdraw(): void {
    this.stop();
    this.disk.isCut = true;
    this.state = 'withdrawn';
  }

  /** Never returns if the mount ends first. */
  until(holds: () => boolean): Promise<void> {
    return new Promise((done) => {
      const poll = (delayMs: Millis): void => {
        if (this.disk.isCut) return;
        if (holds()) done();
        else this.kernel.later(delayMs, () => poll(Math.min(2 * delayMs, LONGEST_POLL_MS)));
      };
      poll(1);
    });
  }

  /** Returns the last line, and leaves the file busy. */
  async #lock(file: string, mode: Mode): Promise<Line> {
    const { volume } = this;
    await this.until(() => this.#tryLock(file, mode));
    const cached = this.#cache.get(file);
    if (cached !== undefined) return cached;
    const line = volume.line(await this.disk.read(volume.blockOf(file)));
    if (this.disk.canWrite) volume.lines.found(this.machine.name, file, line);
    this.#cache.set(file, line);
    return line;
  }

  #tryLock(file: string, mode: Mode): boolean {
    if (this.state !== 'mounted' || this.isSuspended) return false;
    if (this.#busy.has(file) || this.#wanted.has(file)) return false;
    const held = this.locks.held.get(file);
    if (held !== mode && held !== 'exclusive') {
      if (this.#isBlocked || !this.locks.tryLock(file, mode)) return false;
      this.volume.granted(file);
    }
    this.#busy.add(file);
    return true;
  }

  async #recover(isInterrupted: () => boolean): Promise<boolean> {
    const { locks, volume, machine, kernel } = this;
    await kernel.clock.after(2 + volume.random.below(30));
    await this.until(() => isInterrupted() || locks.tryRecover((host) => volume.on(host)?.locks));
    if (this.state === 'mounting' && !isInterrupted()) await this.#findJournals(isInterrupted);
    for (const node of this.#unreplayed) {
      const isOver = () => isInterrupted() || !this.#unreplayed.has(node);
      while (!isOver()) {
        const wakeMs = kernel.clock.now() + NAP_MS;
        if (locks.tryLock(`journal of ${node}`, 'exclusive')) await this.#replay(node);
        await this.until(() => isOver() || kernel.clock.now() >= wakeMs);
      }
    }
    if (this.state === 'mounting' && machine.illness.mountFails) this.#break('fate says no');
    if (isInterrupted()) return false;
    this.#isBlocked = false;
    if (this.state === 'mounting') {
      this.state = 'mounted';
      volume.mounted(this);
    }
    return true;
  }

  /** The first mounter replays all journals. A later one waits for a peer's recovery, and replays only its own. */
  async #findJournals(isInterrupted: () => boolean): Promise<void> {
    const { machine, locks } = this;
    const peers = locks.users.filter(({ state }) => state !== 'mounting');
    for (const { name } of peers.length === 0 ? machine.cluster.machines : [machine])
      this.#unreplayed.add(name);
    await this.until(() => isInterrupted() || peers.every((peer) => peer.#unreplayed.size === 0));
  }

  async #replay(node: string): Promise<void> {
    const { volume, disk } = this;
    volume.replays(this, node);
    const replay = async (file: string): Promise<void> => {
      const id = await disk.read(volume.blockOf(file, node));
      if (id === CLEAN) return;
      await disk.write(volume.blockOf(file), id);
      await disk.write(volume.blockOf(file, node), CLEAN);
    };
    await Promise.all(volume.files.map(replay));
    this.#unreplayed.delete(node);
    this.locks.held.delete(`journal of ${node}`);
  }

  #break(detail: string): void {
    this.withdraw();
    this.tell({ kind: 'broken', code: 'VOLUME_MOUNT_BROKEN', detail });
  }
}
