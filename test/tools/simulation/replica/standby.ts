/** The processes in a standby's cgroup: first the programs of a copy, and then the server. It replays at once. */
import type { Interconnect, Millis } from '../../../../src/lib/ids.ts';
import { LEG_NODES } from '../mirror/legs.ts';
import type { Host } from '../mirror/link.ts';
import type { SimulatedDatabase } from './database.ts';
import type { Primary } from './primary.ts';

const RECONNECT_MS: Millis = 500;

type Login = { readonly over: Interconnect; readonly password: string };

export class Standby {
  readonly host: Host;
  /** Null: its server is not launched yet. */
  pairing: number | null = null;
  #hasEnded = false;
  readonly #database: SimulatedDatabase;
  readonly #login: Login;
  readonly #peer: string;

  constructor(database: SimulatedDatabase, host: Host, login: Login) {
    this.#database = database;
    this.host = host;
    this.#login = login;
    this.#peer = LEG_NODES[host.name === LEG_NODES[0] ? 1 : 0];
  }

  get isAlive(): boolean {
    return !this.#hasEnded && !this.host.kernel.clock.ended;
  }

  /** Null: no primary lets it in now. */
  logIn(): Primary | null {
    const { network } = this.#database.cluster;
    const { over, password } = this.#login;
    const primary = this.#database.on(this.#peer)?.primary;
    const [self, peer] = [this.host.name, this.#peer];
    const isReached = network.isFair(self, peer, over) && network.isFair(peer, self, over);
    const isOpen = primary?.runs && primary.acceptsSessions && primary.password === password;
    return isReached && isOpen ? primary : null;
  }

  launch(pairing: number): void {
    this.pairing = pairing;
    const connect = (): void => {
      if (!this.isAlive) return;
      this.host.kernel.later(RECONNECT_MS, connect);
      const primary = this.logIn();
      if (primary === null || primary.stream?.standby === this) return;
      const { wal } = this.#database.directory(this.host.name);
      if (wal.some((record, at) => primary.records[at] !== record))
        this.#database.cluster.report('no standby has diverged', this.host.name, 'it follows');
      primary.connect({ standby: this, pairing, over: this.#login.over, flushed: wal.length });
    };
    connect();
  }

  /** Returns how much it has flushed. Null: the connection is reset. */
  receive(records: readonly string[], position: number): number | null {
    if (!this.isAlive) return null;
    const { wal, hangs } = this.#database.directory(this.host.name);
    if (!hangs) wal.push(...records.slice(wal.length, position));
    return wal.length;
  }

  end(): void {
    this.#hasEnded = true;
    this.#database.cluster.network.ping(this.host.name, this.#peer, this.#login.over, () =>
      this.#database.on(this.#peer)?.primary?.endStream(this),
    );
  }
}
