/**
 * Runs the rounds of `detector/client-network.ts`, and tells the driver when a group's result changes.
 *
 * A round costs one frame for each device, however many groups and addresses use that device. The agents name the
 * devices in a loop of its own, so that a slow answer of the kernel delays no hello.
 */
import { optionalIn } from '../../../cluster/critical.ts';
import { groupOf } from '../../../cluster/queries.ts';
import { ClientNetwork, type Reach, ROUND_MS, worstOf } from '../../../detector/client-network.ts';
import { nodeView } from '../../../detector/view.ts';
import { WITHDRAWN } from '../../../lib/clock.ts';
import type { GroupId, Millis } from '../../../lib/ids.ts';
import type { ClientPlace } from '../../../resources/agent.ts';
import { contextOf } from '../../owner/group-context.ts';
import type { HelloSocket, Ports } from '../../world.ts';
import { type Circle, decodeHello, encodeHello } from './hello-format.ts';
import type { PingKeys } from './ping-keys.ts';

type RoundPorts = Pick<Ports, 'clock' | 'node' | 'agents' | 'post' | 'crash'>;
/** Only groups that have a floating address. */
type Places = ReadonlyMap<GroupId, readonly ClientPlace[]>;

/** Heartbeats come at least once a second. A daemon that has missed two may send no hellos either. */
const RUNNING_WITHIN_MS: Millis = 2_500;
/** The pause between two searches for the devices. It is one round while no group has an address. */
const SEARCH_AGAIN_MS: Millis = 5_000;
/** A search takes a break after this many groups, so that it does not hold the event loop. */
const SEARCHED_AT_ONCE = 25;
const BREAK_MS: Millis = 10;
/** A round reads the socket at most this often, with a pause between two reads. That bounds the cost of a flood. */
const MOST_READS = 64;
const READ_AGAIN_MS: Millis = 2;

export class HelloRounds {
  readonly #ports: RoundPorts;
  readonly #socket: HelloSocket;
  readonly #keys: PingKeys;
  readonly #stopped = new AbortController();
  #round = 0;
  #places: Places = new Map();
  /** By device. */
  #networks = new Map<string, ClientNetwork>();
  /** What the driver knows. */
  #told = new Map<GroupId, Reach | null>();

  constructor(ports: RoundPorts, socket: HelloSocket, keys: PingKeys) {
    this.#ports = ports;
    this.#socket = socket;
    this.#keys = keys;
  }

  start(): void {
    Promise.all([this.#repeatSearch(), this.#repeatRounds()]).catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) this.#ports.crash(error);
    });
  }

  stop(): void {
    this.#stopped.abort(WITHDRAWN);
    this.#socket.close();
  }

  async #repeatSearch(): Promise<void> {
    const { clock } = this.#ports;
    for (;;) {
      const pauseMs = this.#places.size === 0 ? ROUND_MS : SEARCH_AGAIN_MS;
      await clock.after(pauseMs, this.#stopped.signal);
      const places = new Map<GroupId, readonly ClientPlace[]>();
      for (const [at, group] of this.#groupsWithAddresses().entries()) {
        if ((at + 1) % SEARCHED_AT_ONCE === 0) await clock.after(BREAK_MS, this.#stopped.signal);
        const found = await this.#placesOf(group);
        if (found.length > 0) places.set(group, found);
      }
      this.#places = places;
    }
  }

  #groupsWithAddresses(): readonly GroupId[] {
    const { node, agents } = this.#ports;
    return Object.values(node.replica.state.groups).flatMap(
      ({ definition: { group, resources } }) =>
        resources.some(({ type }) => agents.get(type)?.clientPlace !== undefined) ? group : [],
    );
  }

  /** None if a device is missing. The preflight check or the monitor reports that. */
  async #placesOf(name: GroupId): Promise<readonly ClientPlace[]> {
    const { node, agents } = this.#ports;
    const group = groupOf(node.replica.state, name);
    if (group === null) return [];
    const context = contextOf(node, group);
    // The network of an optional address must not move the group.
    const optional = optionalIn(context.resources);
    const critical = context.resources.filter((resource) => !optional.includes(resource.name));
    const places = critical.flatMap(
      (resource) => agents.get(resource.type)?.clientPlace?.(resource, context) ?? [],
    );
    const found: readonly (ClientPlace | null)[] = await Promise.all(places).catch(() => []);
    // A hello does not pass a router.
    return found.filter((place) => place !== null);
  }

  async #repeatRounds(): Promise<void> {
    const { signal } = this.#stopped;
    for (;;) {
      await this.#ports.clock.after(ROUND_MS, signal);
      signal.throwIfAborted();
      await this.#playRound();
    }
  }

  async #playRound(): Promise<void> {
    const circle = this.#circle();
    this.#round += 1;
    const devices = new Set([...this.#places.values()].flat().map(({ device }) => device));
    this.#networks = new Map(
      Array.from(devices, (device) => [device, this.#networks.get(device) ?? new ClientNetwork()]),
    );
    for (const network of this.#networks.values()) network.beginRound(circle.peers);
    const hasReadAll = await this.#readHellos(circle);
    this.#stopped.signal.throwIfAborted();
    if (this.#socket.hasDropped() || !hasReadAll)
      for (const network of this.#networks.values()) network.framesMissed();
    for (const [device, sighting] of this.#socket.watchClients(this.#addressesToWatch())) {
      if (sighting === 'client') this.#networks.get(device)?.clientArrived();
      else this.#networks.get(device)?.framesMissed();
    }
    for (const [device, network] of this.#networks) {
      const hello = encodeHello(circle, this.#round, ({ node }) => network.hears(node));
      this.#socket.broadcast(device, hello);
    }
    this.#tellChanges();
  }

  /** Returns whether it has read all that were waiting. */
  async #readHellos(circle: Circle): Promise<boolean> {
    for (let reads = 0; reads < MOST_READS; reads += 1) {
      const { hellos, hasMore } = this.#socket.receive();
      for (const { device, payload } of hellos) {
        const hello = decodeHello(circle, payload);
        if (hello !== null) this.#networks.get(device)?.helloArrived(hello);
      }
      if (!hasMore) return true;
      await this.#ports.clock.after(READ_AGAIN_MS, this.#stopped.signal);
    }
    return false;
  }

  /** This daemon, and the running peers that send hellos. */
  #circle(): Circle {
    const { config, incarnation, members, detection } = this.#ports.node;
    const view = detection.view(this.#ports.clock.now(), []);
    const peers = members.all.flatMap(({ node, number }) => {
      const seen = node === config.node ? null : nodeView(view, node);
      if (seen?.state !== 'alive' || seen.incarnation === null) return [];
      const isRunning = seen.silentMs !== null && seen.silentMs < RUNNING_WITHIN_MS;
      if (!isRunning) return [];
      return { node, number, incarnation: seen.incarnation };
    });
    const number = members.all.find(({ node }) => node === config.node)?.number ?? 0;
    return { self: { node: config.node, number, incarnation }, peers, keys: this.#keys };
  }

  /** By device. Clients send only to the addresses of groups that run here. */
  #addressesToWatch(): ReadonlyMap<string, readonly string[]> {
    const addresses = new Map<string, string[]>();
    for (const [group, places] of this.#places) {
      if (this.#ports.node.groups.owned(group) === undefined) continue;
      for (const { device, address } of places) {
        if (this.#networks.get(device)?.wantsClients)
          addresses.getOrInsertComputed(device, () => []).push(address);
      }
    }
    return addresses;
  }

  #tellChanges(): void {
    const byDevice = new Map(Array.from(this.#networks, ([device, { reach }]) => [device, reach]));
    const before = this.#told;
    const after = new Map<GroupId, Reach | null>();
    for (const [group, places] of this.#places)
      after.set(group, worstOf(places.flatMap(({ device }) => byDevice.get(device) ?? [])));
    this.#told = after;
    const changes = [...new Set([...before.keys(), ...after.keys()])]
      .filter((group) => before.get(group) !== after.get(group))
      .map((group) => ({ group, reach: after.get(group) ?? null }));
    if (changes.length > 0) this.#ports.post({ kind: 'reach-changed', changes });
  }
}
