import type { RaftCore } from '../../../src/raft/core.ts';
import type {
  Configuration,
  GatheredEvent,
  RaftEvent,
  RaftMessage,
  Ready,
  SnapshotMeta,
} from '../../../src/raft/types.ts';
import { appended } from '../../daemon/raft/io/memory-log-store.ts';
import { BaseHost, type BaseOptions, type Write } from './base-host.ts';

/** Mechanisms that a negative control switches off. */
export type Sabotage =
  | 'none'
  | 'messages-before-sync'
  | 'durable-before-sync'
  | 'vote-forgotten-at-restart'
  | 'no-log-check'
  | 'acknowledged-unseen'
  | 'echoes-unseen-round'
  | 'quiet-overstated'
  | 'change-without-joint'
  | 'only-new-half-asked';

export type Observer = {
  readonly stepped: (
    host: Host,
    before: ReturnType<RaftCore['status']>,
    events: readonly RaftEvent[],
    ready: Ready,
  ) => void;
  readonly sent: (message: RaftMessage) => void;
};

export type HostOptions = BaseOptions & {
  readonly clockRate: number;
  readonly compactEvery: number;
  readonly snapshotBytes: number;
  /** What arrives within so long of the first is handed in together; 0: each by itself. */
  readonly gatherMs: number;
  readonly observer: Observer;
  readonly sabotage: Sabotage;
};

/** The driver calls a write stalled when it takes longer. */
const STALL_MS = 250;

export class Host extends BaseHost<HostOptions> {
  #queue: RaftEvent[] = [];
  #gathered: GatheredEvent[] = [];
  #compactedAt = 0;
  /** Writes do not reach the disk before this time. */
  stalledUntil = 0;

  get isUp(): boolean {
    return this.core !== null && !this.frozen;
  }

  get localNow(): number {
    return this.localOf(this.options.timeline.now);
  }

  localOf(global: number): number {
    return global * this.options.clockRate + 1000;
  }

  globalOf(local: number): number {
    return (local - 1000) / this.options.clockRate;
  }

  protected get untilDeadlineMs(): number {
    return this.globalOf(this.deadlineMs) - this.options.timeline.now;
  }

  override start(): void {
    if (this.core !== null) return;
    this.#compactedAt = 0;
    super.start();
  }

  /** Power off: of the writes under way, a random number got through whole. */
  crash(): void {
    if (this.core === null) return;
    const kept = this.options.random.below(this.writes.length + 1);
    const lost = this.options.sabotage === 'durable-before-sync' ? 0 : kept;
    for (const write of this.writes.slice(0, lost)) this.toDisk(write);
    this.core = null;
    this.life += 1;
    this.writes = [];
    this.#queue = [];
    this.#gathered = [];
    this.frozen = false;
    this.stalledUntil = 0;
  }

  /** Restarts with a configuration in its log that nobody agreed to. */
  forge(configuration: Configuration): void {
    for (const write of this.writes.splice(0)) this.toDisk(write);
    const { entries, hardState, snapshot } = this.disk;
    const index = (entries.at(-1)?.index ?? snapshot?.meta.index ?? 0) + 1;
    const entry = { kind: 'configuration', index, term: hardState.term, configuration } as const;
    const batch = { mark: 0, hardState: null, entries: [entry], snapshot: null };
    this.disk = appended(this.disk, batch);
    this.crash();
    this.start();
  }

  /** What arrived meanwhile is handed in first, then the deadline that passed. */
  thaw(): void {
    if (!this.frozen) return;
    this.frozen = false;
    const queued = this.#queue;
    this.#queue = [];
    this.#handIn();
    for (const event of queued) this.step(event);
    this.arm();
  }

  /** Hands an event to the core, or keeps it while the machine stalls. */
  step(event: RaftEvent): void {
    if (this.core === null) return;
    if (this.frozen) {
      if (event.kind !== 'deadline') this.#queue.push(event);
      return;
    }
    this.#handIn();
    const before = this.core.status();
    const ready = this.core.step(event, this.localNow, this.options.random);
    this.options.observer.stepped(this, before, [event], ready);
    this.perform(ready);
  }

  /** For what comes from outside: it may wait a little for more of its kind. */
  arrive(event: GatheredEvent): void {
    const { gatherMs, timeline } = this.options;
    if (this.core === null) return;
    if (gatherMs === 0 || this.frozen) {
      this.step(event);
      return;
    }
    this.#gathered.push(event);
    if (this.#gathered.length > 1) return;
    const life = this.life;
    timeline.after(gatherMs, () => {
      if (this.life === life && !this.frozen) this.#handIn();
    });
  }

  /** Before anything else happens, above all before a deadline is reported. */
  #handIn(): void {
    if (this.core === null || this.#gathered.length === 0) return;
    const events = this.#gathered;
    this.#gathered = [];
    const before = this.core.status();
    const ready = this.core.stepAll(events, this.localNow, this.options.random);
    this.options.observer.stepped(this, before, events, ready);
    this.perform(ready);
  }

  protected write(write: Write): void {
    this.writes.push(write);
    if (this.writes.length === 1) this.#beginWrite(write);
  }

  #beginWrite(write: Write): void {
    const { timeline, random } = this.options;
    const life = this.life;
    const stall = Math.max(0, this.stalledUntil - timeline.now);
    const delayMs = stall + 0.1 + random.below(30) / 10;
    if (this.options.sabotage === 'durable-before-sync') {
      timeline.after(0, () => this.#told(life, write));
    }
    timeline.after(delayMs, () => {
      if (this.life !== life) return;
      this.toDisk(write);
      this.writes.shift();
      const next = this.writes[0];
      if (next !== undefined) this.#beginWrite(next);
      if (this.options.sabotage !== 'durable-before-sync') this.#told(life, write);
    });
    if (delayMs <= STALL_MS) return;
    timeline.after(STALL_MS, () => {
      if (this.life === life) this.step({ kind: 'disk-stalled', sinceMs: this.localNow });
    });
  }

  #told(life: number, write: Write): void {
    if (this.life === life) this.written(write);
  }

  protected override restore(meta: SnapshotMeta, state: Uint8Array): void {
    super.restore(meta, state);
    this.#compactedAt = meta.index;
  }

  protected override afterApply(): void {
    const { compactEvery, snapshotBytes } = this.options;
    if (this.core === null || this.appliedIndex < this.#compactedAt + compactEvery) return;
    this.#compactedAt = this.appliedIndex;
    this.save(this.core, snapshotBytes);
  }
}
