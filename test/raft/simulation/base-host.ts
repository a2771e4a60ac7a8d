/**
 * A Raft core with its disk, its timer and a state machine that only keeps a digest. It performs each `Ready`.
 * The simulation and the golden scenarios each add their own clock, and decide when a write ends.
 */
import type { NodeId } from '../../../src/lib/ids.ts';
import type { Random } from '../../../src/lib/random.ts';
import { RaftCore } from '../../../src/raft/core.ts';
import type {
  Configuration,
  Entry,
  Persist,
  RaftEvent,
  RaftMessage,
  RaftOptions,
  Ready,
  Restored,
  SnapshotMeta,
} from '../../../src/raft/types.ts';
import { appended, compacted, EMPTY_DISK } from '../../daemon/raft/io/memory-log-store.ts';
import type { Timeline } from './timeline.ts';

export type Write = {
  readonly persist: Persist | null;
  readonly compaction: { readonly meta: SnapshotMeta; readonly state: Uint8Array } | null;
  messages: readonly RaftMessage[];
};

export type BaseOptions = {
  readonly raft: RaftOptions;
  readonly bootstrap: Configuration;
  readonly timeline: Timeline;
  readonly random: Random;
  readonly observer: { readonly sent: (message: RaftMessage) => void };
  readonly sabotage: string;
};

export abstract class BaseHost<Options extends BaseOptions> {
  protected readonly options: Options;
  core: RaftCore | null = null;
  protected life = 0;
  disk: Restored;
  protected writes: Write[] = [];
  #timer = 0;
  protected frozen = false;
  protected deadlineMs = 0;
  /** The state machine: how much was applied, and a digest of it. */
  protected digest = 0;
  protected appliedIndex = 0;

  constructor(options: Options, disk = EMPTY_DISK) {
    this.options = options;
    this.disk = disk;
  }

  abstract get localNow(): number;
  abstract step(event: RaftEvent): void;
  /** On the timeline. */
  protected abstract get untilDeadlineMs(): number;
  protected abstract write(write: Write): void;
  protected afterApply(): void {}

  get id(): NodeId {
    return this.options.raft.id;
  }

  get applied(): { readonly index: number; readonly digest: number } {
    return { index: this.appliedIndex, digest: this.digest };
  }

  freeze(): void {
    this.frozen = true;
  }

  protected arm(): void {
    this.#timer += 1;
    const { timeline } = this.options;
    const timer = this.#timer;
    const life = this.life;
    // A little late, since two conversions of a time may round it down to just before itself.
    timeline.after(this.untilDeadlineMs + 0.001, () => {
      if (this.#timer === timer && this.life === life) this.step({ kind: 'deadline' });
    });
  }

  #send(message: RaftMessage): void {
    this.options.observer.sent(message);
  }

  #afterWrites(messages: readonly RaftMessage[]): void {
    const newest = this.writes.at(-1);
    if (newest === undefined) for (const message of messages) this.#send(message);
    else newest.messages = [...newest.messages, ...messages];
  }

  protected toDisk({ persist, compaction }: Write): void {
    if (persist !== null) this.disk = appended(this.disk, persist);
    if (compaction !== null) this.disk = compacted(this.disk, compaction.meta, compaction.state);
  }

  #apply(entry: Entry): void {
    if (entry.index !== this.appliedIndex + 1) {
      throw new Error(`${this.id} was handed entry ${entry.index} after ${this.appliedIndex}`);
    }
    this.appliedIndex = entry.index;
    this.digest = digested(this.digest, entry);
  }

  start(): void {
    const { raft, bootstrap, random, sabotage } = this.options;
    this.appliedIndex = 0;
    this.digest = 0;
    const { snapshot, hardState } = this.disk;
    if (snapshot !== null) this.restore(snapshot.meta, snapshot.state);
    const restored =
      sabotage === 'vote-forgotten-at-restart'
        ? { ...this.disk, hardState: { ...hardState, votedFor: null } }
        : this.disk;
    this.core = RaftCore.restore(raft, restored, bootstrap, this.localNow, random);
    this.step({ kind: 'deadline' });
  }

  protected perform(ready: Ready): void {
    const { persist, sendAfterPersist, restore } = ready;
    for (const message of ready.sendNow) this.#send(message);
    if (this.options.sabotage === 'messages-before-sync') {
      for (const message of sendAfterPersist) this.#send(message);
      if (persist !== null) this.write({ persist, compaction: null, messages: [] });
    } else if (persist !== null) {
      this.write({ persist, compaction: null, messages: sendAfterPersist });
    } else {
      this.#afterWrites(sendAfterPersist);
    }
    this.deadlineMs = ready.nextDeadlineMs;
    this.arm();
    if (restore !== null) this.restore(restore.meta, restore.state);
    for (const entry of ready.committed) this.#apply(entry);
    if (ready.committed.length > 0 || restore !== null) {
      this.step({ kind: 'applied', index: this.appliedIndex });
      this.afterApply();
    }
  }

  protected written({ persist, compaction, messages }: Write): void {
    for (const message of messages) this.#send(message);
    if (persist !== null) this.step({ kind: 'durable', mark: persist.mark });
    if (compaction !== null) this.step({ kind: 'compacted', ...compaction });
  }

  protected restore(meta: SnapshotMeta, state: Uint8Array): void {
    this.appliedIndex = meta.index;
    this.digest = new DataView(state.buffer, state.byteOffset).getInt32(0);
  }

  /** Writes a snapshot of this size. */
  protected save(core: RaftCore, bytes: number): void {
    const state = new Uint8Array(bytes);
    new DataView(state.buffer).setInt32(0, this.digest);
    const compaction = { meta: core.snapshotMeta(this.appliedIndex), state };
    this.write({ persist: null, compaction, messages: [] });
  }
}

/** The digest of a state machine that takes one entry more. */
export function digested(before: number, entry: Entry): number {
  let digest = (Math.imul(before, 31) + entry.term) | 0;
  if (entry.kind === 'command')
    for (const byte of entry.data) digest = (Math.imul(digest, 31) + byte) | 0;
  return digest;
}
