import type { RaftEvent, RaftMessage, RaftStatus, Ready } from '../../../../src/raft/types.ts';
import { BaseHost, type BaseOptions, type Write } from '../../../raft/simulation/base-host.ts';
import { ScenarioFailure } from '../story.ts';

/** Mechanisms that a negative control switches off. */
export type Sabotage = 'none' | 'messages-before-sync' | 'vote-forgotten-at-restart';

export type Observer = {
  readonly stepped: (
    machine: Machine,
    before: RaftStatus,
    event: RaftEvent,
    ready: Ready,
    after: RaftStatus,
  ) => void;
  readonly sent: (message: RaftMessage) => void;
};

export type MachineOptions = BaseOptions & {
  /** The driver calls a write stalled when it takes longer. */
  readonly stallMs: number;
  readonly observer: Observer;
  readonly sabotage: Sabotage;
};

/** Of a sync. */
const WRITE_MS = 1;
/** A saved state machine, long enough to travel in several chunks where a scenario makes them small. */
const SAVED_BYTES = 60;

export class Machine extends BaseHost<MachineOptions> {
  #stalled = false;
  /** The core knows that a write does not come back. */
  #stallTold = false;
  /** What came while the machine stalled, in order. */
  #waiting: (() => void)[] = [];
  /** This machine's clock is ahead of the world's by so much. */
  #aheadMs = 0;

  get isFrozen(): boolean {
    return this.frozen;
  }

  get isRunning(): boolean {
    return this.core !== null && !this.frozen;
  }

  get diskStalls(): boolean {
    return this.#stalled;
  }

  get localNow(): number {
    return this.options.timeline.now + this.#aheadMs;
  }

  protected get untilDeadlineMs(): number {
    return this.deadlineMs - this.localNow;
  }

  status(): RaftStatus | null {
    return this.core?.status() ?? null;
  }

  /** Power off. Writes under way are lost, or have just reached the disk and nobody was told. */
  crash(writesLand: boolean): void {
    if (writesLand) for (const write of this.writes) this.toDisk(write);
    this.core = null;
    this.life += 1;
    this.writes = [];
    this.#waiting = [];
    this.frozen = false;
    this.#stalled = false;
    this.#stallTold = false;
  }

  /** What arrived meanwhile is handed in first, then the deadline that passed. */
  thaw(): void {
    this.frozen = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
    this.arm();
  }

  stallDisk(): void {
    this.#stalled = true;
  }

  resumeDisk(): void {
    this.#stalled = false;
    if (this.writes.length > 0) this.#beginSync();
  }

  /** Its election timer runs out now: the clock jumps to where the core wants to be called. */
  electionTimerFires(): void {
    if (this.status()?.role === 'leader') throw new ScenarioFailure(`${this.id} leads already`);
    this.#aheadMs += Math.max(0, this.deadlineMs - this.localNow);
    this.step({ kind: 'deadline' });
  }

  compact(): void {
    if (this.core === null || this.appliedIndex === 0) {
      throw new ScenarioFailure(`${this.id} has nothing to save`);
    }
    this.save(this.core, SAVED_BYTES);
  }

  /** Hands an event to the core, or keeps it while the machine stalls. */
  step(event: RaftEvent): void {
    if (this.core === null) return;
    if (this.frozen) {
      if (event.kind !== 'deadline') this.#waiting.push(() => this.step(event));
      return;
    }
    const before = this.core.status();
    const ready = this.core.step(event, this.localNow, this.options.random);
    this.options.observer.stepped(this, before, event, ready, this.core.status());
    this.perform(ready);
  }

  protected write(write: Write): void {
    this.writes.push(write);
    if (this.writes.length === 1) this.#beginSync();
    const life = this.life;
    this.options.timeline.after(this.options.stallMs, () => {
      if (this.life !== life || !this.writes.includes(write) || this.#stallTold) return;
      this.#stallTold = true;
      this.step({ kind: 'disk-stalled', sinceMs: this.localNow });
    });
  }

  /** What queued up behind a sync shares the next one. */
  #beginSync(): void {
    const [life, batch] = [this.life, this.writes.length];
    this.options.timeline.after(WRITE_MS, () => {
      if (this.life !== life || this.#stalled) return;
      const done = this.writes.splice(0, batch);
      for (const write of done) this.toDisk(write);
      if (this.writes.length > 0) this.#beginSync();
      this.#stallTold = false;
      for (const write of done) this.#whenAwake(() => this.written(write));
    });
  }

  /** The disk works on while its machine stalls; the process hears of it later. */
  #whenAwake(run: () => void): void {
    if (this.frozen) this.#waiting.push(run);
    else run();
  }
}
