/**
 * The disk of one node's log. It keeps over a power loss what was synced, and of what was not a part:
 * some writes whole, then perhaps one that is torn (a log with checksums drops it, so it is as good
 * as absent). A sync may be slow or never come back; a write may fail, and then everything after it
 * fails until the log is opened again, as in production. While the disk is full, writes wait for room.
 *
 * It stands for `daemon/raft/io/`; whether that keeps this contract is tested there, on real files.
 */

import type { RollbackPorts } from '../../../src/daemon/world.ts';
import type { LogWatermark } from '../../../src/detector/heartbeat.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { LogStore } from '../../../src/raft/log-store.ts';
import type { Restored } from '../../../src/raft/types.ts';
import { appended, compacted, EMPTY_DISK } from '../../daemon/raft/io/memory-log-store.ts';
import type { Effects } from './effects.ts';

/** What the daemon says of an error that the disk gave it, and a bug would not. */
export const DISK_ERROR = 'the simulated log disk';

const SYNC_MS: Millis = 1;
/** So often a writer looks for room. */
const ROOM_MS: Millis = 50;

type Write = { readonly change: (content: Restored) => Restored };

export class LogDisk {
  syncMs: Millis = SYNC_MS;
  /** The next write fails, and half of the time it has reached the disk all the same. */
  nextFails: 'no' | 'lost' | 'written' = 'no';
  full = false;
  /** Control: writes to a full disk are acknowledged. They and all later ones are gone at the next start. */
  liesWhenFull = false;
  #beforeLies: Restored | null = null;
  #content = EMPTY_DISK;
  #underWay: Write[] = [];
  /** Control: what was synced is forgotten all the same. */
  forgets = false;
  #before = EMPTY_DISK;
  readonly #effects: Effects;

  constructor(effects: Effects) {
    this.#effects = effects;
  }

  restored(): Restored {
    return this.#content;
  }

  /** The peers' watermarks, and the verdict on this log (`daemon/raft/io/watermark-file.ts`). */
  watermarks: readonly LogWatermark[] = [];
  isCondemned = false;
  /** The disk as the last daemon found it. */
  backup: Restored = EMPTY_DISK;

  /** Another disk with this content, and without watermarks. */
  copy(content: Restored): LogDisk {
    const copy = new LogDisk(this.#effects);
    copy.#content = content;
    return copy;
  }

  /** The commit index was not written yet, and the last `entries` are gone although they were synced. */
  lose(entries = 0): void {
    const { hardState, entries: all } = this.#content;
    const kept = all.slice(0, Math.max(0, all.length - entries));
    this.#content = {
      ...this.#content,
      hardState: { ...hardState, commitIndex: 0 },
      entries: kept,
    };
  }

  /** Without keys, a signature is its author's name. */
  rollbackOptions(peerId: string): RollbackPorts {
    return {
      peerId,
      signer: {
        sign: () => Buffer.from(peerId),
        verify: (author, { signature }) => Buffer.from(author).equals(signature),
      },
      store: {
        save: (watermarks) => {
          this.watermarks = watermarks;
        },
        condemn: async () => {
          this.isCondemned = true;
        },
      },
    };
  }

  get underWay(): number {
    return this.#underWay.length;
  }

  /** The end of a life: so many of the writes under way have reached the disk, in order. */
  end(kept: number): void {
    this.#effects.count('log-write-lost', Math.max(0, this.#underWay.length - kept));
    for (const write of this.#underWay.slice(0, kept)) this.#write(write);
    this.#underWay = [];
    if (this.forgets) this.#content = this.#before;
    this.#content = this.#beforeLies ?? this.#content;
    this.#beforeLies = null;
  }

  /** The log as one life of a daemon sees it. */
  open(clock: Clock): LogStore {
    this.backup = this.#content;
    let failed = false;
    const put = async (change: Write['change']): Promise<void> => {
      if (failed) throw new Error(`${DISK_ERROR} is broken`);
      const fails = this.nextFails;
      this.nextFails = 'no';
      const write = { change };
      if (fails !== 'no') this.#effects.count('log-write-lost');
      this.#underWay.push(write);
      await clock.after(this.syncMs, NEVER);
      while (this.full && !this.liesWhenFull) await clock.after(ROOM_MS, NEVER);
      if (this.full) this.#beforeLies ??= this.#content;
      const at = this.#underWay.indexOf(write);
      if (failed) throw new Error(`${DISK_ERROR} is broken`);
      if (at < 0) return await new Promise<never>(() => undefined); // its life is over
      if (fails === 'no') {
        for (const done of this.#underWay.splice(0, at + 1)) this.#write(done);
        return;
      }
      failed = true;
      for (const before of this.#underWay.splice(0, at)) this.#write(before);
      this.#underWay = []; // those behind it fail with it: nothing may leave a hole
      if (fails === 'written') this.#write(write);
      throw new Error(`${DISK_ERROR} gave EIO`);
    };
    return {
      load: () => Promise.resolve(this.#content),
      append: (batch) => put((content) => appended(content, batch)),
      compact: (meta, state) => put((content) => compacted(content, meta, state)),
      close: () => Promise.resolve(),
    };
  }

  #write({ change }: Write): void {
    this.#before = this.#content;
    this.#content = change(this.#content);
  }
}

const NEVER = new AbortController().signal;
