/**
 * Ends the connections that an earlier owner has left behind, so that no client waits for a dead machine.
 *
 * As an owner, this node lists the connections of its floating addresses, and publishes them. As a standby, it keeps
 * the copies. When it starts an address, it tickles the connections of the earlier epochs (`clients/README.md`).
 * No action waits for any of this, and the driver and its trace never see a connection.
 */
import { criticalIn } from '../../../cluster/critical.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import type { Epoch, Millis } from '../../../lib/ids.ts';
import type { ClientMessage } from '../../../mesh/control.ts';
import type { GroupContext, Output } from '../../effects.ts';
import type { OfKind } from '../../events.ts';
import type { ClientTcp, Ports } from '../../world.ts';
import { ConnectionLists, MOST_CONNECTIONS } from '../connection-lists.ts';
import { ConnectionPublisher, type PublisherEvent } from '../connection-publisher.ts';
import { addressOf, isFloatingIp, isStarted } from '../hold-rule.ts';
import { ownedIn, possibleHeirs, Warnings } from './client-errands.ts';

type ResetPorts = Pick<Ports, 'clock' | 'node' | 'mesh' | 'logger' | 'crash'>;
type ListMessage = OfKind<ClientMessage, 'connections' | 'connections-stored'>;

/** A connection is known to the other nodes well before it is a second old. */
const LIST_EVERY_MS: Millis = 500;
const TIDY_EVERY_MS: Millis = 5_000;
/**
 * The pause before each round of tickles. A packet may be lost, or the client may not have learned the new MAC address
 * yet. Linux answers one tickle of a connection in 500 ms.
 */
const TICKLE_PAUSES_MS: readonly Millis[] = [0, 600, 2_400, 7_000];

export class ConnectionResets {
  readonly #ports: ResetPorts;
  readonly #tcp: ClientTcp;
  readonly #warnings: Warnings;
  readonly #publisher: ConnectionPublisher;
  readonly #lists = new ConnectionLists();
  readonly #stopped = new AbortController();
  /** The epochs that have started an address here. The listing runs while there is one. */
  readonly #owned = new Map<Epoch, GroupContext>();
  /** By address: identifies the newest series of tickles. An older one ends. */
  readonly #series = new Map<string, symbol>();
  #isListing = false;
  #isPrepared = false;

  constructor(ports: ResetPorts, tcp: ClientTcp) {
    this.#ports = ports;
    this.#tcp = tcp;
    this.#warnings = new Warnings(ports);
    const { config, incarnation } = ports.node;
    this.#publisher = new ConnectionPublisher({ node: config.node, incarnation });
  }

  start(): void {
    this.#inBackground(this.#repeatTidying());
  }

  stop(): void {
    this.#stopped.abort(WITHDRAWN);
  }

  /** An action has succeeded. An address that comes back tickles again, because it may have left too early. */
  afterAction({ verb, definition, context }: OfKind<Output, 'act'>): void {
    if (!isFloatingIp(definition) || !['start', 'resume', 'repair'].includes(verb)) return;
    this.#owned.set(context.epoch, context);
    if (!this.#isListing) this.#inBackground(this.#repeatListing());
    this.#inBackground(this.#tickle(context, addressOf(definition)));
  }

  receive(message: ListMessage): void {
    if (message.kind === 'connections') this.#send(this.#lists.store(message));
    else this.#publish(message);
  }

  async #repeatTidying(): Promise<void> {
    const { clock, node } = this.#ports;
    for (;;) {
      await clock.after(TIDY_EVERY_MS, this.#stopped.signal);
      this.#lists.forgetOutdated(node.replica.state, clock.now());
      if (!this.#isPrepared) this.#prepareIfNeeded();
    }
  }

  /** The first use of the kernel's modules is slow, so it should not fall into a takeover. */
  #prepareIfNeeded(): void {
    const groups = Object.values(this.#ports.node.replica.state.groups);
    if (!groups.some(({ definition }) => definition.resources.some(isFloatingIp))) return;
    this.#isPrepared = true;
    this.#tcp.prepare().catch((error: unknown) => {
      this.#warnings.warn('this node cannot hold new clients during a takeover', error);
    });
  }

  async #repeatListing(): Promise<void> {
    this.#isListing = true;
    while (this.#owned.size > 0) {
      await this.#ports.clock.after(LIST_EVERY_MS, this.#stopped.signal);
      await this.#list();
    }
    this.#isListing = false;
  }

  async #list(): Promise<void> {
    const { node } = this.#ports;
    for (const [epoch, context] of this.#owned)
      if (ownedIn(node, context) === undefined) this.#owned.delete(epoch);
    // An edit may have removed an address.
    const owned = [...this.#owned.values()].map((context) => ({
      ...context,
      resources: ownedIn(node, context)?.resources.definitions ?? [],
    }));
    const found = await this.#askKernel(owned.flatMap(addressesOf));
    this.#stopped.signal.throwIfAborted();
    const lists = owned.map((context) => {
      const connections =
        found !== null && this.#isReachable(context)
          ? addressesOf(context).flatMap((address) => found.get(address) ?? [])
          : null;
      return { group: context.group, epoch: context.epoch, connections };
    });
    this.#publish({ kind: 'listed', lists, peers: possibleHeirs(node) });
  }

  async #askKernel(addresses: readonly string[]) {
    if (addresses.length === 0) return null;
    try {
      const found = await this.#tcp.list(addresses, MOST_CONNECTIONS);
      if (found.values().reduce((sum, { length }) => sum + length, 0) >= MOST_CONNECTIONS) {
        const detail = `the next owner resets only ${MOST_CONNECTIONS} of them`;
        this.#warnings.warn('the floating addresses have too many connections', detail);
      }
      return found;
    } catch (error) {
      this.#warnings.warn('connections cannot be listed, so a failover will not reset them', error);
      return null;
    }
  }

  /** Otherwise a socket may close here without the client's knowledge, so it must stay in the list. */
  #isReachable(context: GroupContext): boolean {
    const owned = ownedIn(this.#ports.node, context);
    if (owned?.run.runs !== true) return false;
    const addresses = criticalIn(context.resources).filter(isFloatingIp);
    return addresses.every((address) => isStarted(owned.resources, address));
  }

  #publish(event: PublisherEvent): void {
    for (const update of this.#publisher.step(event, this.#ports.clock.now())) this.#send(update);
  }

  #send(message: ListMessage): void {
    const { node, mesh, clock } = this.#ports;
    if (message.to !== node.config.node) mesh.sendControl(message);
    else this.#inBackground(clock.after(0, this.#stopped.signal).then(() => this.receive(message)));
  }

  async #tickle(context: GroupContext, address: string): Promise<void> {
    const { clock, node, logger } = this.#ports;
    const { group, epoch } = context;
    // A long list must not delay the next step of the takeover.
    await clock.after(0, this.#stopped.signal);
    const connections = this.#lists.before(group, epoch);
    if (connections.length === 0) return;
    const facts = { group, epoch, address, connections: connections.length };
    logger.info('the connections of earlier owners are reset', facts);
    const series = Symbol();
    this.#series.set(address, series);
    for (const pauseMs of TICKLE_PAUSES_MS) {
      if (pauseMs > 0) await clock.after(pauseMs, this.#stopped.signal);
      if (this.#series.get(address) !== series) return;
      const run = ownedIn(node, context)?.run;
      if (run?.runs !== true || run.suspended) break;
      await this.#tcp.tickle(address, connections).catch((error: unknown) => {
        this.#warnings.warn('the connections of an earlier owner cannot be reset', error);
      });
    }
    if (this.#series.get(address) === series) this.#series.delete(address);
  }

  #inBackground(work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) this.#ports.crash(error);
    });
  }
}

const addressesOf = ({ resources }: GroupContext) => resources.filter(isFloatingIp).map(addressOf);
