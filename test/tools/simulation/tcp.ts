/**
 * TCP between clients and floating addresses, as far as a takeover touches it. A client never sends after its SYN. So
 * it learns that its connection has ended only from a FIN, or from the reset that follows a tickle.
 *
 * With the setting `tcp: 'judged'` or `'unjudged'`, each group has a crowd of such clients.
 */
import type { ClientTcp } from '../../../src/daemon/world.ts';
import type { Millis } from '../../../src/lib/ids.ts';
import type { Cluster } from './cluster.ts';
import type { FreezableClock } from './freezable-clock.ts';
import { isOnClientNetwork } from './hellos.ts';
import type { Kernel } from './kernel.ts';
import type { Ledger } from './ledger.ts';
import type { Machine } from './machine.ts';

type Server = { readonly machine: Machine; readonly kernel: Kernel; readonly ledger: Ledger };
type Hold = { readonly untilMs: Millis; readonly syns: Set<string> };

export type TcpClient = {
  /** As the port writes a connection. Its bytes are the SYN. */
  readonly id: string;
  readonly group: string;
  state: 'connecting' | 'open' | 'refused' | 'closed' | 'reset';
  server: Server | null;
  openedMs: Millis;
  /** When its server was last seen alive and reachable. */
  reachableMs: Millis;
  /** Since when another application serves its group. */
  succeededMs: Millis | null;
};

const SYN_AGAIN_MS: Millis = 1_000;
const CROWD_EVERY_MS: Millis = 30;
/** A client of the crowd leaves after this time. Each tenth stays for a minute. */
const STAYS_MS: Millis = 300;
const KEEPALIVE_MS: Millis = 60_000;
const CALL_MS: Millis = 1;
const FOREVER_MS: Millis = 3_600_000;

export class SimulatedTcp {
  readonly #cluster: Cluster;
  /** Those that connect or are open, by id. */
  readonly #clients = new Map<string, TcpClient>();
  /** By group. */
  readonly #holds = new WeakMap<Kernel, Map<string, Hold>>();
  #count = 0;
  #isStopped = false;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  start(): void {
    if (this.#cluster.options.tcp === 'judged' || this.#cluster.options.tcp === 'unjudged')
      this.#playCrowd(0);
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Without `repeats`, the client sends only one SYN. */
  connect(group: string, { repeats = false } = {}): TcpClient {
    const id = (++this.#count).toString(16).padStart(24, '0');
    const times = { openedMs: Infinity, reachableMs: 0, succeededMs: null };
    const client: TcpClient = { id, group, state: 'connecting', server: null, ...times };
    this.#clients.set(id, client);
    const sendSyn = (): void => {
      if (client.state !== 'connecting' || this.#isStopped) return;
      const machine = this.#cluster
        .answering(group)
        .find((candidate) => this.#isReached(candidate, group));
      const hold = machine && this.#holdOn(machine, group);
      if (hold !== undefined) hold.syns.add(id);
      else if (machine !== undefined) this.#answerSyn(client, machine);
      if (repeats) this.#cluster.clock.schedule(SYN_AGAIN_MS, sendSyn);
    };
    sendSyn();
    return client;
  }

  /** The client closes its connection, or gives up. */
  leave(client: TcpClient): void {
    if (this.#clients.has(client.id)) this.#end(client, 'closed');
  }

  /** The kernel closes the sockets of a process that ends. Its FINs leave only through a live address. */
  applicationEnded(machine: Machine, group: string): void {
    if (!this.#isReached(machine, group)) return;
    for (const client of this.#socketsOn(machine, group)) this.#end(client, 'closed');
  }

  /** The port of one daemon. */
  portOf(machine: Machine, kernel: Kernel, clock: FreezableClock): ClientTcp {
    const holds = this.#holdsOf(kernel);
    const call = async (): Promise<void> => {
      await clock.after(machine.illness.clientTcp === 'hangs' ? FOREVER_MS : CALL_MS);
      if (machine.illness.clientTcp === 'fails') throw new Error('the kernel refuses');
    };
    const reached = (address: string, ids: readonly string[]): readonly TcpClient[] => {
      const group = this.#groupAt(address);
      if (!this.#isReached(machine, group)) return [];
      return ids
        .flatMap((id) => this.#clients.get(id) ?? [])
        .filter((client) => client.group === group);
    };
    return {
      prepare: call,
      list: async (addresses, most) => {
        await call();
        const idsAt = (address: string) =>
          this.#socketsOn(machine, this.#groupAt(address)).map(({ id }) => id);
        return new Map(addresses.map((address) => [address, idsAt(address).slice(0, most)]));
      },
      tickle: async (address, connections) => {
        await call();
        for (const client of reached(address, connections))
          if (client.state === 'open' && !hasSocket(client, machine)) this.#end(client, 'reset');
      },
      hold: async (address, { forMs }) => {
        await call();
        holds.set(this.#groupAt(address), { untilMs: clock.now() + forMs, syns: new Set() });
      },
      release: async (address) => {
        await call();
        const { syns = [] } = holds.get(this.#groupAt(address)) ?? {};
        holds.delete(this.#groupAt(address));
        return Array.from(syns, (id) => Buffer.from(id, 'hex'));
      },
      replay: async (address, syns) => {
        await call();
        const ids = syns.map((syn) => Buffer.from(syn).toString('hex'));
        for (const client of reached(address, ids))
          if (client.state === 'connecting') this.#answerSyn(client, machine);
      },
    };
  }

  #playCrowd(round: number): void {
    if (this.#isStopped) return;
    const { clock, options, checkers } = this.#cluster;
    for (const { name } of options.groups) {
      const client = this.connect(name, { repeats: true });
      const staysMs = round % 10 === 0 ? KEEPALIVE_MS : STAYS_MS;
      clock.schedule(staysMs, () => this.leave(client));
    }
    for (const client of options.tcp === 'judged' ? this.#clients.values() : []) {
      if (client.server === null) continue;
      const { machine, ledger } = client.server;
      if (hasSocket(client, machine) && this.#isReached(machine, client.group))
        client.reachableMs = clock.now();
      const serving = this.#cluster
        .answering(client.group)
        .map((server) => ledgerOf(server, client));
      if (serving.some((other) => other?.isRunning && other !== ledger))
        client.succeededMs ??= clock.now();
      checkers.clients.waits(client, clock.now());
    }
    clock.schedule(CROWD_EVERY_MS, () => this.#playCrowd(round + 1));
  }

  /** A server that was told to stop turns new clients away. */
  #answerSyn(client: TcpClient, machine: Machine): void {
    const { kernel } = machine;
    const ledger = ledgerOf(machine, client);
    if (kernel === null || ledger?.isAlive !== true || ledger.isStopping) {
      this.#end(client, 'refused');
      // docs/configure/clients.md: "The old owner's daemon is dead, and its application exits on the fenced disk."
      if (this.#cluster.options.tcp === 'judged' && machine.daemon !== null)
        this.#cluster.checkers.clients.refused(client.group, machine.name);
      return;
    }
    client.state = 'open';
    client.server = { machine, kernel, ledger };
    client.openedMs = this.#cluster.clock.now();
  }

  #end(client: TcpClient, state: 'refused' | 'closed' | 'reset'): void {
    client.state = state;
    this.#clients.delete(client.id);
  }

  #socketsOn(machine: Machine, group: string): readonly TcpClient[] {
    return [...this.#clients.values()].filter(
      (client) => client.group === group && hasSocket(client, machine),
    );
  }

  #isReached({ kernel, illness }: Machine, group: string): boolean {
    return kernel?.answers(`${group}/ip`) === true && isOnClientNetwork(illness);
  }

  #holdOn({ kernel, illness }: Machine, group: string): Hold | undefined {
    if (kernel === null || kernel.clock.frozen || !isOnClientNetwork(illness)) return undefined;
    const hold = this.#holdsOf(kernel).get(group);
    return kernel.clock.now() < (hold?.untilMs ?? 0) ? hold : undefined;
  }

  #holdsOf(kernel: Kernel): Map<string, Hold> {
    return this.#holds.getOrInsertComputed(kernel, () => new Map());
  }

  #groupAt(address: string): string {
    const owning = this.#cluster
      .configOf('node1')
      .groups.find(({ resources }) =>
        resources.some((resource) => resource.parameters['address'] === address),
      );
    return owning?.group ?? '';
  }
}

function ledgerOf({ kernel }: Machine, { group }: TcpClient): Ledger | undefined {
  return kernel?.applications.get(`${group}/app`);
}

function hasSocket({ server }: TcpClient, { kernel }: Machine): boolean {
  return server !== null && server.kernel === kernel && server.ledger.isAlive;
}
