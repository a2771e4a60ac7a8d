/** `ReplicaPort` on the simulated servers. A daemon can die between two steps of a call. */
import { type Generation, hasReached } from '../../../../src/cluster/mirror-generation.ts';
import { HoldfastError } from '../../../../src/lib/error.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Invitation, Label, LegReading, Update } from '../../../../src/replica/exchange.ts';
import type { Following, ReplicaPort, Server, Space } from '../../../../src/replica/port.ts';
import type { FreezableClock } from '../freezable-clock.ts';
import type { Host } from '../mirror/link.ts';
import type { Directory, Servers, SimulatedDatabase } from './database.ts';
import type { Primary } from './primary.ts';
import { Standby } from './standby.ts';

const STEP_MS: Millis = 3;
const WAIT_MS: Millis = 25;
const COPY_MS: Millis = 300;
/** As the real adapter waits for a standby that does not stream. */
const STUCK_AFTER_MS: Millis = 12_000;
const SETTINGS = { digest: 'the settings', files: [] };
const SPACE = { bsize: 4_096, blocks: 1e7, bfree: 9e6, bavail: 9e6, files: 1e6, ffree: 9e5 };

const failure = (detail: string) => new HoldfastError('REPLICA_STEP_FAILED', { detail });

export class SimulatedReplicaPort implements ReplicaPort {
  readonly #database: SimulatedDatabase;
  readonly #host: Host;
  /** Of the daemon. */
  readonly #clock: FreezableClock;
  readonly #directory: Directory;
  readonly #servers: Servers;
  #seen: Server = { kind: 'none' };
  #hasUpdate = false;

  constructor(database: SimulatedDatabase, host: Host, clock: FreezableClock) {
    this.#database = database;
    this.#host = host;
    this.#clock = clock;
    this.#directory = database.directory(host.name);
    this.#servers = database.inKernel(host.kernel);
  }

  look(): Server {
    const required = this.#servers.primary?.required ?? null;
    return this.#seen.kind === 'primary' ? { ...this.#seen, required } : this.#seen;
  }

  async refresh(): Promise<void> {
    await this.#clock.after(STEP_MS);
    while (this.#servers.primary?.process?.isRunning === false) await this.#clock.after(WAIT_MS);
    const { primary, standby } = this.#servers;
    if (standby?.isAlive) this.#seen = { kind: 'standby', pairing: standby.pairing };
    else if (!primary?.process) this.#seen = { kind: 'none' };
    else {
      const sample = primary.acceptsSessions ? primary.sample(this.#clock.now()) : null;
      this.#seen = { kind: 'primary', required: primary.required, sample };
    }
  }

  close(): void {}

  async readLeg(): Promise<LegReading> {
    await this.#clock.after(STEP_MS);
    const { label, holds, generation } = this.#directory;
    return { label, holds, generation, identifier: null, isRunning: this.#seen.kind !== 'none' };
  }

  async writeLabel(label: Label): Promise<void> {
    await this.#clock.after(STEP_MS);
    this.#directory.label = label;
  }

  async writeGeneration(generation: Generation): Promise<void> {
    await this.#clock.after(STEP_MS);
    if (!hasReached(this.#directory.generation, generation))
      this.#directory.generation = generation;
  }

  async measure(): Promise<Space> {
    return SPACE;
  }

  async open(password: string): Promise<Invitation> {
    (await this.#ask()).endStream();
    (await this.#ask()).password = password;
    await this.refresh();
    const rest = { limits: {}, syncsSlots: false, tablespaces: [], databaseBytes: 0 };
    return { password, identifier: this.#database.group, settings: SETTINGS, ...rest };
  }

  async require(pairing: number): Promise<void> {
    const primary = await this.#ask();
    primary.password = null;
    if (primary.stream?.pairing !== pairing) throw failure('0 standbys are connected');
    await this.#setRequired(pairing);
    await this.refresh();
  }

  async confirm(): Promise<number> {
    while (!(await this.#ask()).hasCheckpointerLoaded) await this.#clock.after(WAIT_MS);
    return this.#directory.wal.length;
  }

  async release(): Promise<void> {
    await this.#setRequired(null);
    const primary = await this.#ask();
    primary.password = null;
    primary.endStream();
    await this.refresh();
  }

  async tend(): Promise<void> {
    await this.#ask();
  }

  async gather(): Promise<Update> {
    return { unarchivedFrom: null, checkpoint: 0 };
  }

  async follow(following: Following, signal: AbortSignal): Promise<void> {
    await this.stop();
    const over = following.host.startsWith('10.1.') ? 'ic1' : 'ic2';
    const { password } = following.invitation;
    const standby = new Standby(this.#database, this.#host, { over, password });
    this.#servers.standby = standby;
    try {
      await this.#copy(standby, following.lineage, signal);
      this.#hasUpdate = false;
      standby.launch(following.pairing);
      const untilMs = this.#clock.now() + STUCK_AFTER_MS;
      while (!this.#hasUpdate) {
        if (!standby.isAlive || this.#clock.now() > untilMs) throw failure('it does not stream');
        await this.#clock.after(WAIT_MS, signal);
      }
    } catch (error) {
      await this.stop();
      throw error;
    }
    await this.refresh();
  }

  async accept(pairing: number, { generation }: Update): Promise<string> {
    const { standby } = this.#servers;
    if (!standby?.isAlive || standby.pairing !== pairing)
      throw new HoldfastError('MIRROR_CHANGED', { detail: `it has left pairing ${pairing}` });
    this.#hasUpdate = true;
    if (generation !== undefined) await this.writeGeneration(generation);
    return SETTINGS.digest;
  }

  async stop(): Promise<void> {
    await this.#clock.after(STEP_MS);
    this.#servers.standby?.end();
    this.#servers.primary?.process?.kill('stopped');
    await this.refresh();
  }

  async #copy(standby: Standby, lineage: string, signal: AbortSignal): Promise<void> {
    const { cluster } = this.#database;
    const source = (): Primary => {
      const primary = standby.isAlive ? standby.logIn() : null;
      if (primary === null) throw failure('the login has failed');
      this.#database.overwrites(this.#host.name);
      return primary;
    };
    source();
    const { holds, generation } = this.#directory;
    const isKept =
      holds === 'standby' || (holds === 'primary' && cluster.sabotage.has('no-rewind'));
    if (!isKept || generation?.lineage !== lineage) {
      Object.assign(this.#directory, { holds: 'half-copy', wal: [], generation: null });
      await this.#clock.after(COPY_MS, signal);
      this.#directory.wal = [...source().records];
      this.#directory.generation = { lineage, pairing: 0, count: 0 };
    }
    this.#directory.holds = 'standby';
  }

  /** The file needs no answer of the server. */
  async #setRequired(required: number | null): Promise<void> {
    await this.#clock.after(STEP_MS);
    const { primary } = this.#servers;
    if (primary !== null) primary.required = required;
    (await this.#ask()).reload();
  }

  /** Resolves when the primary answers. */
  async #ask(): Promise<Primary> {
    await this.#clock.after(STEP_MS);
    const { primary } = this.#servers;
    while (primary?.process?.isRunning === false) await this.#clock.after(WAIT_MS);
    if (!primary?.acceptsSessions) throw failure('the server does not run');
    return primary;
  }
}
