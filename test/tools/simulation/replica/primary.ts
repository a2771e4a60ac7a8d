/** A primary, as the file of its group's ledger. It lives, stalls and ends with that ledger. */
import type { Epoch, Interconnect, Millis } from '../../../../src/lib/ids.ts';
import type { Sample } from '../../../../src/replica/port.ts';
import type { Ledger, LedgerFile } from '../ledger.ts';
import type { Host } from '../mirror/link.ts';
import type { OpenFile } from '../mount.ts';
import type { SimulatedDatabase } from './database.ts';
import type { Standby } from './standby.ts';

const FLUSH_MS: Millis = 0.5;
const RETRANSMISSION_MS: Millis = 200;
/** As `wal_sender_timeout`. */
const SILENCE_MS: Millis = 60_000;
const LONGEST_CHECKPOINTER_MS: Millis = 400;

type Stream = {
  readonly standby: Standby;
  readonly pairing: number;
  readonly over: Interconnect;
  flushed: number;
  heardMs: Millis;
};

export class Primary implements LedgerFile {
  readonly host: Host;
  readonly epoch: Epoch;
  readonly records: string[];
  readonly isWritable = true;
  readonly holdsProcess = false;
  readonly lostWrites = 0;
  /** The required pairing goes from the file to the server's processes, and last to its checkpointer. */
  required: number | null = null;
  #loaded: number | null = null;
  #waits = false;
  /** Null: the login is closed. */
  password: string | null = null;
  #stream: Stream | null = null;
  #waiting: { readonly position: number; readonly done: (ok: boolean) => void }[] = [];
  #acknowledged: number;
  readonly #database: SimulatedDatabase;

  constructor(database: SimulatedDatabase, host: Host, epoch: Epoch) {
    this.#database = database;
    this.host = host;
    this.epoch = epoch;
    this.records = database.directory(host.name).wal;
    this.#acknowledged = this.records.length;
  }

  /** Null: it has ended. */
  get process(): Ledger | null {
    const { applications, clock } = this.host.kernel;
    const ledger = applications.get(`${this.#database.group}/app`);
    return ledger?.mount === this && ledger.isAlive && !clock.ended ? ledger : null;
  }

  get runs(): boolean {
    return this.process?.isRunning === true && this.host.kernel.clock.runs;
  }

  get acceptsSessions(): boolean {
    return this.process?.isStopping === false;
  }

  get stream(): Stream | null {
    return this.process === null ? null : this.#stream;
  }

  get hasCheckpointerLoaded(): boolean {
    return this.#waits === (this.#loaded !== null);
  }

  openFile(): OpenFile {
    return { told: 0 };
  }

  append(record: string): void {
    this.records.push(record);
  }

  sync(_file: OpenFile, done: (ok: boolean) => void): void {
    this.#waiting.push({ position: this.records.length, done });
    this.host.kernel.later(FLUSH_MS, () => {
      this.#send();
      this.#acknowledge();
    });
  }

  sample(atMs: Millis): Sample {
    const stream = this.stream;
    return {
      atMs,
      position: this.records.length,
      isInForce: this.#loaded === this.required,
      isLoginOpen: this.password !== null,
      stream: stream && {
        pairing: stream.pairing,
        isSynchronous: stream.pairing === this.#loaded,
        flushed: stream.flushed,
        replayed: stream.flushed,
      },
    };
  }

  reload(): void {
    this.#loaded = this.required;
    this.host.kernel.later(this.#database.random.below(LONGEST_CHECKPOINTER_MS), () => {
      this.#waits = this.#loaded !== null;
      this.#acknowledge();
    });
  }

  connect(connection: Pick<Stream, 'standby' | 'pairing' | 'over' | 'flushed'>): void {
    const { kernel } = this.host;
    const stream = { ...connection, heardMs: kernel.clock.now() };
    this.#stream = stream;
    const repeat = (): void => {
      if (kernel.clock.now() - stream.heardMs > SILENCE_MS && this.#stream === stream)
        this.endStream();
      if (this.stream !== stream) return;
      this.#send();
      kernel.later(RETRANSMISSION_MS, repeat);
    };
    repeat();
  }

  /** @param standby only if the stream is its own */
  endStream(standby?: Standby): void {
    if (standby === undefined || this.#stream?.standby === standby) this.#stream = null;
  }

  #send(): void {
    const stream = this.stream;
    if (stream === null || !this.runs) return;
    const { network } = this.#database.cluster;
    const { standby, over } = stream;
    const [from, to, position] = [this.host.name, standby.host.name, this.records.length];
    network.ping(from, to, over, () => {
      if (this.#database.cluster.machine(to).kernel?.clock.runs !== true) return;
      const flushed = standby.receive(this.records, position);
      network.ping(to, from, over, () => {
        if (flushed === null) return this.endStream(standby);
        stream.flushed = Math.max(stream.flushed, flushed);
        stream.heardMs = this.host.kernel.clock.now();
        this.#acknowledge();
      });
    });
  }

  #acknowledge(): void {
    if (this.#waiting.length === 0 || this.process === null) return;
    const stream = this.stream;
    const confirmed = stream !== null && stream.pairing === this.#loaded ? stream.flushed : -1;
    const waits = this.#waits && !this.#database.cluster.sabotage.has('asynchronous-commits');
    const done = this.#waiting.filter(({ position }) => !waits || position <= confirmed);
    this.#waiting = this.#waiting.slice(done.length);
    for (const { position, done: tell } of done) {
      for (const record of this.records.slice(this.#acknowledged, position))
        this.#database.checker.acknowledged(record);
      this.#acknowledged = Math.max(this.#acknowledged, position);
      tell(true);
    }
  }
}
