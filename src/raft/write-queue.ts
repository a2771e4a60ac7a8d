/**
 * What has been handed to the disk and what has come back as durable.
 *
 * The disk answers late and in order. Between the write and its answer the log may have been
 * truncated or the term may have moved on, so an answer for an old write must not vouch for entries
 * that replaced the ones it wrote (the ABA trap of asynchronous log writes). Each outstanding write
 * therefore remembers how far it still agrees with the log in memory.
 *
 * Neither writes nor waits.
 *
 * Reference: Raft §5.1 ("updated on stable storage before responding"); etcd-io/raft
 * `testdata/async_storage_writes_append_aba_race.txt`.
 */
import { assert } from '../lib/assert.ts';
import type { NodeId } from '../lib/ids.ts';
import type { HardState } from './types.ts';

type Written = {
  readonly mark: number;
  readonly hardState: HardState;
  /** The write holds the log up to here; lowered when the log is truncated. */
  lastIndex: number;
};

export class WriteQueue {
  private readonly outstanding: Written[] = [];
  private nextMark = 1;
  /** What the newest write carries, durable or not. */
  private lastIssued: HardState;
  private durable: HardState;
  private currentDurableIndex: number;

  constructor(hardState: HardState, lastIndex: number) {
    this.lastIssued = hardState;
    this.durable = hardState;
    this.currentDurableIndex = lastIndex;
  }

  /** Everything up to here is on the disk and is what the log in memory holds. */
  get durableIndex(): number {
    return this.currentDurableIndex;
  }

  get durableTerm(): number {
    return this.durable.term;
  }

  /** Whom this node is known, after any crash, to have voted for in the durable term. */
  get durableVote(): NodeId | null {
    return this.durable.votedFor;
  }

  get issued(): HardState {
    return this.lastIssued;
  }

  get isIdle(): boolean {
    return this.outstanding.length === 0;
  }

  issue(hardState: HardState, lastIndex: number): number {
    const mark = this.nextMark;
    this.nextMark += 1;
    this.lastIssued = hardState;
    this.outstanding.push({ mark, hardState, lastIndex });
    return mark;
  }

  /** The log in memory lost everything from `index` on; what was written of it vouches for nothing. */
  truncated(index: number): void {
    this.currentDurableIndex = Math.min(this.currentDurableIndex, index - 1);
    for (const write of this.outstanding) write.lastIndex = Math.min(write.lastIndex, index - 1);
  }

  /** Writes end in order, so `mark` stands for all before it too. A repeated answer changes nothing. */
  completed(mark: number): void {
    assert(mark < this.nextMark, `durable mark ${mark} was never issued`);
    while ((this.outstanding[0]?.mark ?? Number.POSITIVE_INFINITY) <= mark) {
      const write = this.outstanding.shift();
      if (write === undefined) return;
      this.durable = write.hardState;
      this.currentDurableIndex = Math.max(this.currentDurableIndex, write.lastIndex);
    }
  }
}
