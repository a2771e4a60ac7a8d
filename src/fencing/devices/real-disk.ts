/**
 * The part that all adapters for real disks share: the identity check and a deadline for each command.
 *
 * `/dev/sda` can become another disk, and a PREEMPT would then take the wrong one. So a path must report the expected
 * VPD page 83h before a command changes the disk. That check holds for a short time, because a target announces a new
 * identity by a unit attention. A unit attention, BUSY or silence forces a new check.
 *
 * Reference: SPC-4 annex D (3Fh/03h INQUIRY DATA HAS CHANGED, 3Fh/05h DEVICE IDENTIFIER CHANGED).
 */
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock } from '../../system/clock.ts';
import { abortable } from '../../system/deadline.ts';
import { readDirect } from '../../system/disk/block-device.ts';
import {
  changesDisk,
  type FenceCapabilities,
  type FenceDevice,
  type PathId,
  type PrCommand,
  type PrReply,
} from '../fence-device.ts';

/** One path, as an adapter provides it. An error of the disk is an answer, not an exception. */
export type PathCommands = {
  execute(command: PrCommand, signal: AbortSignal): Promise<PrReply>;
  /** Read from the disk now, never from what the kernel remembers; null when it gives none. */
  identity(signal: AbortSignal): Promise<string | null>;
  /** REPORT CAPABILITIES; null when the path gives no answer. */
  capabilities(signal: AbortSignal): Promise<FenceCapabilities | null>;
  close(): Promise<void>;
};

export type RealDiskOptions = {
  /** `/dev/sda`, …: all paths to one disk. */
  readonly paths: readonly PathId[];
  /** As `identityOf` writes it; null takes the first path's, and holds the others to it. */
  readonly identity: string | null;
  /** The adapter's own bound on one command. */
  readonly timeoutMs: Millis;
  readonly now?: (() => Millis) | undefined;
};

/** How long an identity check holds: longer than a quick takeover, shorter than remapping a LUN. */
const SURE_MS: Millis = 100;

/** The time that the kernel's error handling may add to a command's timeout. */
const GRACE_MS: Millis = 500;

export class RealDisk implements FenceDevice {
  readonly #options: RealDiskOptions;
  readonly #commands: ReadonlyMap<PathId, PathCommands>;
  readonly #now: () => Millis;
  #identity: string | null;
  /** When each path last confirmed its identity. */
  readonly #sureMs = new Map<PathId, Millis>();
  /** False after the target refused PREEMPT AND ABORT. Few targets report this in advance. */
  #aborts = true;

  constructor(options: RealDiskOptions, open: (path: PathId) => PathCommands) {
    this.#options = options;
    this.#now = options.now ?? (() => monotonicClock.now());
    this.#identity = options.identity;
    this.#commands = new Map(options.paths.map((path) => [path, open(path)]));
  }

  /** @throws HoldfastError DISK_IDENTITY_MISMATCH, DISK_IDENTITY_UNKNOWN */
  async identity(signal: AbortSignal): Promise<string> {
    for (const path of this.#commands.keys()) await this.#confirm(path, signal);
    if (this.#identity === null) throw new HoldfastError('DISK_IDENTITY_UNKNOWN', {});
    return this.#identity;
  }

  async paths(): Promise<readonly PathId[]> {
    return this.#options.paths;
  }

  /** @throws HoldfastError DISK_IDENTITY_MISMATCH, DISK_IDENTITY_UNKNOWN: nothing was sent. */
  async execute(command: PrCommand, signal: AbortSignal): Promise<PrReply> {
    const { path } = command;
    if (signal.aborted) return { kind: 'timeout', path };
    if (changesDisk(command) && !this.#isSure(path)) await this.#confirm(path, signal);
    const late: PrReply = { kind: 'timeout', path };
    const reply = await this.#bounded(
      signal,
      (bound) => this.#path(path).execute(command, bound),
      late,
    );
    if (!ANSWERS.has(reply.kind)) this.#sureMs.delete(path);
    if (command.kind === 'preempt-and-abort') this.#aborts = reply.kind !== 'not-supported';
    return reply;
  }

  /** @throws HoldfastError RESERVATIONS_UNSUPPORTED */
  async capabilities(signal: AbortSignal): Promise<FenceCapabilities> {
    for (const commands of this.#commands.values()) {
      const found = await this.#bounded(signal, (bound) => commands.capabilities(bound), null);
      if (found !== null) return { ...found, abort: found.abort && this.#aborts };
    }
    throw new HoldfastError('RESERVATIONS_UNSUPPORTED', { paths: this.#options.paths });
  }

  /** @throws HoldfastError DISK_PATH_SLOW, DISK_PATHS_LOST */
  async probe(signal: AbortSignal): Promise<{ readonly durationMs: Millis }> {
    const bound = AbortSignal.any([signal, AbortSignal.timeout(this.#options.timeoutMs)]);
    const times = this.#options.paths.map((path) => readDirect(path, bound));
    return { durationMs: Math.max(...(await Promise.all(times))) };
  }

  async close(): Promise<void> {
    await Promise.all([...this.#commands.values()].map((commands) => commands.close()));
  }

  #isSure(path: PathId): boolean {
    return this.#now() - (this.#sureMs.get(path) ?? Number.NEGATIVE_INFINITY) < SURE_MS;
  }

  async #confirm(path: PathId, signal: AbortSignal): Promise<void> {
    this.#sureMs.delete(path);
    const askedMs = this.#now();
    const found = await this.#bounded(signal, (bound) => this.#path(path).identity(bound), null);
    if (found === null) throw new HoldfastError('DISK_IDENTITY_UNKNOWN', { path });
    this.#identity ??= found;
    if (found !== this.#identity) {
      throw new HoldfastError('DISK_IDENTITY_MISMATCH', { path, found, wanted: this.#identity });
    }
    this.#sureMs.set(path, askedMs);
  }

  #path(path: PathId): PathCommands {
    const commands = this.#commands.get(path);
    if (commands === undefined) throw new HoldfastError('DISK_DEVICE_INVALID', { device: path });
    return commands;
  }

  /** Returns `late` at the deadline, even if the kernel's error handling still holds the command. */
  async #bounded<T>(
    signal: AbortSignal,
    work: (bound: AbortSignal) => Promise<T>,
    late: T,
  ): Promise<T> {
    const bound = AbortSignal.any([
      signal,
      AbortSignal.timeout(this.#options.timeoutMs + GRACE_MS),
    ]);
    return await abortable(work(bound), bound).catch((error: unknown) => {
      if (bound.aborted) return late;
      throw error;
    });
  }
}

/** The replies after which the identity check still holds. */
const ANSWERS: ReadonlySet<PrReply['kind']> = new Set<PrReply['kind']>([
  'good',
  'keys',
  'reservation',
  'reservation-conflict',
  'not-supported',
  'no-room',
]);
