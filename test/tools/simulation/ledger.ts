/**
 * The application of a group: it appends each client's record to its file, waits until the file
 * system says that it is durable, and only then acknowledges. A process of the machine: it outlives
 * the daemon, stalls when its cgroup is frozen, and ends when it is killed, or when it is
 * told that something of its file is lost. What it finds in the file when it starts it syncs first, and
 * then shows it to its readers as durable.
 */
import type { Outcome } from '../../../src/resources/agent.ts';
import type { Mount, OpenFile } from './mount.ts';

export type Acted = 'append' | 'acknowledge';

/** `exited`: by itself, because its fsync has failed. */
export type Ending = 'stopped' | 'killed' | 'exited';

export type LedgerFile = Pick<
  Mount,
  | 'epoch'
  | 'records'
  | 'isWritable'
  | 'holdsProcess'
  | 'lostWrites'
  | 'openFile'
  | 'append'
  | 'sync'
>;

export type LedgerOptions = {
  readonly acts: (what: Acted) => void;
  /** Control: acknowledges what may still be lost. */
  readonly acknowledgesAtOnce: boolean;
  /** Readers are shown these records. */
  readonly shows: (records: readonly string[]) => void;
  /** It hangs, and takes no record. */
  readonly refuses: () => boolean;
  readonly ended: (how: Ending, isWedged: boolean) => void;
};

export class Ledger {
  readonly mount: LedgerFile;
  /** How this process answers its monitor. Each probe takes one of the `misses`. */
  readonly probes = {
    misses: [] as ('refused' | 'silent')[],
    degraded: null as Outcome | null,
    isWedged: false,
  };
  /** It was told to stop gracefully. */
  isStopping = false;
  /** Its own tools have shut it down, as `pg_ctl stop` does. */
  isStoppedByHand = false;
  readonly #options: LedgerOptions;
  readonly #file: OpenFile;
  #state: 'running' | 'frozen' | 'dead' = 'running';
  /** Answers that a frozen process could not give yet. */
  #held: (() => void)[] = [];
  #exited: (() => void) | null = null;
  /** Calls of fsync that have not returned. */
  #syncs = 0;

  constructor(mount: LedgerFile, options: LedgerOptions) {
    this.mount = mount;
    this.#options = options;
    this.#file = mount.openFile();
  }

  start(): void {
    const found = [...this.mount.records];
    this.#sync(() => this.#options.shows(found));
  }

  get isRunning(): boolean {
    return this.#state === 'running';
  }

  get isAlive(): boolean {
    return this.#state !== 'dead' || (this.#syncs > 0 && this.mount.holdsProcess);
  }

  get waitsForDisk(): boolean {
    return this.#syncs > 0;
  }

  /** A client's record. No answer is an answer, too: the client gives up. */
  handle(record: string, acknowledge: () => void): void {
    this.#run(() => {
      if (!this.mount.isWritable || this.probes.isWedged || this.#options.refuses()) return;
      const { acts, acknowledgesAtOnce } = this.#options;
      acts('append');
      this.mount.append(record);
      if (acknowledgesAtOnce) acknowledge();
      else {
        this.#sync(() => {
          acts('acknowledge');
          acknowledge();
        });
      }
    });
  }

  freeze(): void {
    if (this.#state === 'running') this.#state = 'frozen';
  }

  thaw(): void {
    if (this.#state !== 'frozen') return;
    this.#state = 'running';
    for (const action of this.#held.splice(0)) this.#run(action);
  }

  /** A process cannot obey while it is frozen. */
  beginStop(): void {
    this.isStopping = true;
    this.thaw();
  }

  /** A frozen process does not hear its tools. */
  stopByHand(): void {
    if (!this.isRunning) return;
    this.isStoppedByHand = true;
    this.kill('stopped');
  }

  kill(how: Ending = 'killed'): void {
    if (this.#state === 'dead') return;
    this.#options.ended(how, this.probes.isWedged);
    this.#state = 'dead';
    this.#held = [];
    this.#exited?.();
  }

  onExit(tell: () => void): void {
    this.#exited = tell;
  }

  #sync(then: () => void): void {
    this.#syncs += 1;
    this.mount.sync(this.#file, (ok) => {
      this.#syncs -= 1;
      this.#run(() => (ok ? then() : this.kill('exited')));
    });
  }

  #run(action: () => void): void {
    if (this.#state === 'running') action();
    else if (this.#state === 'frozen') this.#held.push(action);
  }
}
