/**
 * The mesh of production: an endpoint for each interconnect, a `PeerLink` for each pair of peer and
 * interconnect, and the router that decides what travels where. This file only connects them.
 */

import { isIPv4 } from 'node:net';
import type { Connection, Stream } from '@libp2p/interface';
import type { Member } from '../../cluster/definition.ts';
import type { Heartbeat } from '../../detector/heartbeat.ts';
import { assert, assertDefined } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Interconnect, Millis, NodeId } from '../../lib/ids.ts';
import { failure } from '../../lib/result.ts';
import { splitEndpoint } from '../../linux/network/endpoint.ts';
import { resolveHost } from '../../linux/network/name-lookup.ts';
import type { RaftMessage } from '../../raft/types.ts';
import { type Address, hostNameOf, parseAddress } from '../address.ts';
import type { ControlMessage } from '../control.ts';
import type { Identity } from '../identity.ts';
import type {
  ConnectionState,
  Greeting,
  Guests,
  ListenProblem,
  Mesh,
  MeshEvent,
  ProbeResult,
} from '../mesh.ts';
import { RELINK_MS } from '../mesh.ts';
import { RefusalLog } from '../refusal-log.ts';
import { Router, type Transmission } from '../routing/router.ts';
import { signerOf } from '../signer.ts';
import {
  type Carried,
  encodeHeartbeat,
  MAX_HEARTBEAT_BYTES,
  type MeshRefusal,
  readHeartbeat,
} from '../wire/codec.ts';
import {
  encodeHello,
  judgeHello,
  PROTOCOL_VERSIONS,
  refuseTwin,
  type VersionRange,
} from '../wire/hello.ts';
import type { JoinReply } from '../wire/join-protocol.ts';
import { abortConnection } from './end-connection.ts';
import { type Direction, Endpoint, isForeignKey } from './endpoint.ts';
import { GuestConnections, type JoinAttempt } from './guest-connections.ts';
import type { StreamKind } from './link.ts';
import { type Listener, Listeners } from './listeners.ts';
import { PeerLink } from './peer-link.ts';
import { probeTcp } from './tcp-probe.ts';

export type Libp2pMeshOptions = {
  readonly clusterId: string;
  /** This node: its name, its peer id, and for each interconnect the first address to listen on. */
  readonly self: Member;
  /** Random at every start of a daemon. */
  readonly incarnation: number;
  readonly identity: Identity;
  /** In the order of preference; snapshots take the last live one. */
  readonly interconnects: readonly Interconnect[];
  /** No two attempts to reach a peer begin closer together, on one interconnect. */
  readonly redialMs: Millis;
  /** For a peer's kernel to accept a connection. It is short, so that a fixed network is soon used again. */
  readonly connectTimeoutMs: Millis;
  /** From the first packet to the open link. A busy daemon must not have to begin anew. Default: `connectTimeoutMs`. */
  readonly handshakeTimeoutMs?: Millis;
  readonly clock: Clock;
  /** The version of Holdfast, which the peers show. */
  readonly release?: string;
  /** The mesh starts even if a port is in use. Otherwise it refuses, because a second daemon may have that port. */
  readonly toleratesUsedPort?: boolean;
  /** Rejects with a HoldfastError if no peer could reach this own address. The mesh then does not listen on it. */
  readonly checkAddress?: (over: Interconnect, address: string) => Promise<void>;
  /** Starts another listener on each own address. It stops with the mesh's listener there. */
  readonly alsoListen?: (address: string) => Promise<Pick<Listener, 'stop'>>;
  /** Answers the bearer of an invitation. Missing: this node refuses each request to join. */
  readonly onJoin?: (request: JoinAttempt) => Promise<JoinReply>;
  /** How long a guest may stay, its answer included. Missing: 15 s. */
  readonly guestLimitMs?: Millis;
  /** Tests set this to play another release. */
  readonly versions?: VersionRange;
};

/** Long enough for the leader to commit the admission of a new node. */
const GUEST_LIMIT_MS: Millis = 15_000;
const RELINK_TURNS = 3;

type Own = Listener & { readonly endpoint: Endpoint };
type Peer = { readonly member: Member; readonly links: Map<Interconnect, PeerLink> };

export class Libp2pMesh implements Mesh {
  readonly #options: Libp2pMeshOptions;
  readonly #router: Router;
  readonly #refusals = new RefusalLog();
  readonly #handlers: ((event: MeshEvent) => void)[] = [];
  readonly #listeners: Listeners<Own>;
  /** The listeners on which the present links were made. */
  #linkedFrom: ReadonlyMap<Interconnect, Own> = new Map();
  readonly #peers = new Map<NodeId, Peer>();
  /** Peers that are being cut off; awaited by `stop`. */
  readonly #leaving = new Set<Promise<void>>();
  readonly #stopping = new AbortController();
  readonly #guests: GuestConnections;
  #members: readonly Member[] = [];
  #state: 'new' | 'running' | 'stopped' = 'new';

  constructor(options: Libp2pMeshOptions) {
    this.#options = options;
    const { sign, verify } = signerOf(options.identity, `frame of ${options.clusterId}`);
    const keyOf = (node: NodeId) => this.#peers.get(node)?.member.peerId ?? '';
    this.#router = new Router({
      signer: { sign, verify: (node, signed) => verify(keyOf(node), signed) },
      self: options.self.node,
      incarnation: options.incarnation,
      interconnects: options.interconnects,
    });
    this.#listeners = new Listeners({
      clock: options.clock,
      listen: (over, address) => this.#listen(over, address),
      changed: () => this.#connect(),
      failed: (over, { code, message }) => this.#refuse(over, { code, detail: message }),
    });
    this.listenOn(options.self, options.interconnects);
    this.#guests = new GuestConnections({
      clusterId: options.clusterId,
      versions: options.versions ?? PROTOCOL_VERSIONS,
      limitMs: options.guestLimitMs ?? GUEST_LIMIT_MS,
      answer: (request) =>
        options.onJoin?.(request) ??
        Promise.resolve(failure({ code: 'NOT_LEADER', detail: 'this node admits no new members' })),
      refused: (peerId, refusal) => this.#refuse(peerId, refusal),
    });
  }

  /**
   * Listens on at least one interconnect, and keeps trying the others.
   * @throws {HoldfastError} IDENTITY_MISMATCH, ADDRESS_INVALID, PORT_IN_USE, ADDRESS_NOT_LOCAL,
   *   LISTEN_FAILED, or an error of `checkAddress`
   */
  async start(): Promise<void> {
    assert(this.#state === 'new', 'a mesh is started once');
    const { self, identity, interconnects, toleratesUsedPort } = this.#options;
    if (identity.peerId !== self.peerId) {
      const context = { node: self.node, expected: self.peerId, found: identity.peerId };
      throw new HoldfastError('IDENTITY_MISMATCH', context);
    }
    const interconnect = interconnects.find((over) => self.addresses[over] === undefined);
    if (interconnect !== undefined)
      throw new HoldfastError('ADDRESS_INVALID', { node: self.node, interconnect });
    await this.#listeners.start(new Map(Object.entries(self.addresses)), !toleratesUsedPort);
    this.#state = 'running';
    this.#connect();
  }

  /** Frames that wait in a stream leave, within a second; then nothing is open any more. */
  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#stopping.abort();
    this.#guests.stop();
    const links = [...this.#peers.values()].flatMap(({ links }) => [...links.values()]);
    const loops = links.map((link) => link.stop());
    await this.#listeners.stop();
    await Promise.all([...loops, ...this.#leaving]);
    this.#peers.clear();
  }

  sendRaft(message: RaftMessage): void {
    this.#send({ kind: 'raft', message });
  }

  sendControl(message: ControlMessage): void {
    this.#send({ kind: 'control', message });
  }

  sendHeartbeat(to: NodeId, over: Interconnect, heartbeat: Heartbeat): void {
    const link = this.#peers.get(to)?.links.get(over);
    if (link?.state !== 'open') return;
    const frame = encodeHeartbeat(heartbeat);
    if (frame.byteLength <= MAX_HEARTBEAT_BYTES) link.send('heartbeat', frame);
    else this.#tooLarge(to, 'heartbeat', frame.byteLength);
  }

  greeting(node: NodeId, over: Interconnect): Greeting | undefined {
    return this.#peers.get(node)?.links.get(over)?.greeting;
  }

  listenProblems(): readonly ListenProblem[] {
    return this.#listeners.problems;
  }

  reset(node: NodeId, over: Interconnect): void {
    this.#peers.get(node)?.links.get(over)?.reset();
  }

  /** `silent` also for a node that is no member and an interconnect that it does not have. */
  async probe(node: NodeId, over: Interconnect, signal: AbortSignal): Promise<ProbeResult> {
    const link = this.#peers.get(node)?.links.get(over);
    return link === undefined || this.#state !== 'running' ? 'silent' : link.probe(signal);
  }

  admit(members: readonly Member[], guests: Guests = { invited: [], removed: [] }): void {
    this.#members = members;
    this.#guests.admit(guests);
    this.#router.admit([this.#options.self.node, ...members.map(({ node }) => node)]);
    this.#connect();
  }

  listenOn({ addresses }: Member, interconnects: readonly Interconnect[]): void {
    this.#router.interconnects = interconnects;
    this.#listeners.want(new Map(interconnects.map((over) => [over, addresses[over] ?? ''])));
  }

  events(handler: (event: MeshEvent) => void): void {
    this.#handlers.push(handler);
  }

  async #listen(over: Interconnect, address: string): Promise<Own> {
    await this.#options.checkAddress?.(over, address);
    const own = parseAddress(address);
    const name = hostNameOf(address);
    const ip = name === null ? own.host : await resolveHost(name);
    if (ip === null) {
      const context = { address, interconnect: over, reason: 'the name has no known address' };
      throw new HoldfastError('ADDRESS_NOT_LOCAL', context);
    }
    const endpoint = this.#endpoint(over, own, ip);
    // Guardians send to a name by IPv4.
    const other = await this.#options.alsoListen?.(isIPv4(ip) ? `${ip}:${own.port}` : address);
    const stop = async () => void (await Promise.all([endpoint.stop(), other?.stop()]));
    try {
      await endpoint.start();
    } catch (error) {
      await stop();
      throw error;
    }
    if (name === null) return { address, endpoint, stop };
    const hasMoved = async () => ((await resolveHost(name)) ?? ip) !== ip;
    return { address, endpoint, hasMoved, stop };
  }

  #endpoint(over: Interconnect, address: Address, ip: string): Endpoint {
    const { identity, connectTimeoutMs, handshakeTimeoutMs } = this.#options;
    return new Endpoint({
      identity,
      over,
      address,
      ip,
      connectTimeoutMs,
      handshakeTimeoutMs,
      admits: (peerId, direction) => this.#admits(peerId, direction),
      isMembersHost: (host) =>
        this.#members.some((member) => this.#addressOf(member, over)?.host === host),
      onInbound: (connection) => this.#accept(over, connection),
      onStream: (kind, stream, connection) => this.#attach(over, kind, stream, connection),
      onJoin: (stream, connection) => void this.#guests.join(over, stream, connection),
    });
  }

  #admits(peerId: string, direction: Direction): boolean {
    if (this.#peerOf(peerId) === null) {
      if (direction === 'inbound' && this.#guests.isGuest(peerId)) return true;
      this.#refuse(peerId, { code: 'NOT_A_MEMBER', detail: 'this key belongs to no member' });
      return false;
    }
    if (direction === 'outbound' || !this.#dials(peerId)) return true;
    this.#refuse(peerId, { code: 'WRONG_DIALLER', detail: 'this node dials' });
    return false;
  }

  #peerOf(peerId: string): Peer | null {
    for (const peer of this.#peers.values()) if (peer.member.peerId === peerId) return peer;
    return null;
  }

  #dials(peerId: string): boolean {
    return this.#options.self.peerId < peerId;
  }

  #accept(over: Interconnect, connection: Connection): void {
    const link = this.#peerOf(connection.remotePeer.toString())?.links.get(over);
    if (link !== undefined) link.accept(connection);
    // The membership may have changed since the gater was asked.
    else if (!this.#guests.receive(connection)) abortConnection(connection, 'not a member');
  }

  #attach(over: Interconnect, kind: StreamKind, stream: Stream, connection: Connection): void {
    const link = this.#peerOf(connection.remotePeer.toString())?.links.get(over);
    if (link === undefined) this.#guests.attach(kind, stream, connection);
    else link.attach(kind, stream, connection);
  }

  /** Makes the links follow members and listeners. A link stays unless one of its two ends has changed. */
  #connect(): void {
    if (this.#state !== 'running') return;
    const { open } = this.#listeners;
    const wanted = new Map(this.#members.map((member) => [member.node, member]));
    wanted.delete(this.#options.self.node);
    for (const [node, peer] of this.#peers) {
      const { peerId, addresses } = wanted.get(node) ?? {};
      for (const over of peer.links.keys()) {
        const isSame =
          peerId === peer.member.peerId && addresses?.[over] === peer.member.addresses[over];
        if (!isSame || open.get(over) !== this.#linkedFrom.get(over)) this.#removeLink(peer, over);
      }
      if (!wanted.has(node)) this.#peers.delete(node);
    }
    this.#linkedFrom = new Map(open);
    for (const member of wanted.values()) this.#addLinks(member);
  }

  #addLinks(member: Member): void {
    const links = this.#peers.get(member.node)?.links ?? new Map<Interconnect, PeerLink>();
    this.#peers.set(member.node, { member, links });
    for (const [over, own] of this.#linkedFrom) {
      const address = links.has(over) ? null : this.#addressOf(member, over);
      if (address === null) continue;
      const link = this.#peerLink(member, over, address, own);
      links.set(over, link);
      const isReached = [...links.values()].some(({ state }) => state === 'open');
      link.start(isReached ? this.#turnMs(member) : 0);
    }
  }

  /** Handshakes run at a high priority. Several at once would starve the application on a small machine. */
  #turnMs(peer: Member): Millis {
    const turn = 1 + ((this.#options.self.number + peer.number) % RELINK_TURNS);
    return (turn * RELINK_MS) / RELINK_TURNS;
  }

  /** A wrong address in the committed membership must not stop this node. */
  #addressOf(member: Member, over: Interconnect): Address | null {
    const text = member.addresses[over];
    if (text === undefined) return null;
    const address = splitEndpoint(text);
    if (address === null)
      this.#refuse(member.node, { code: 'ADDRESS_INVALID', detail: `${over}: ${text}` });
    return address;
  }

  #removeLink({ member: { node }, links }: Peer, over: Interconnect): void {
    const link = assertDefined(links.get(over), `link ${over}`);
    links.delete(over);
    const wasOpen = link.state === 'open';
    const leaving = link.cutOff().finally(() => this.#leaving.delete(leaving));
    this.#leaving.add(leaving);
    if (wasOpen) this.#onState(node, over, 'closed');
  }

  #peerLink(member: Member, over: Interconnect, address: Address, own: Own): PeerLink {
    const options = this.#options;
    const { clusterId, self, incarnation, clock, versions, release } = options;
    const { endpoint } = own;
    const node = member.node;
    const here = { clusterId, interconnect: over };
    const refuse = (refusal: MeshRefusal): void => {
      link.noteRefusal(refusal.code);
      this.#refuse(node, refusal);
    };
    const link: PeerLink = new PeerLink({
      clock,
      get redialMs() {
        return options.redialMs;
      },
      get connectTimeoutMs() {
        return options.connectTimeoutMs;
      },
      handshakeTimeoutMs: endpoint.handshakeTimeoutMs,
      dials: this.#dials(member.peerId),
      dial: (signal) =>
        endpoint.dial(member.peerId, address, signal).catch((error: unknown) => {
          const detail = `another key answers at ${address.host}:${address.port}`;
          if (isForeignKey(error)) refuse({ code: 'NOT_A_MEMBER', detail });
          throw error;
        }),
      openStream: (connection, kind, signal) => endpoint.openStream(connection, kind, signal),
      probe: (signal) =>
        probeTcp(address, {
          from: own.address,
          timeoutMs: options.connectTimeoutMs,
          signal: AbortSignal.any([signal, this.#stopping.signal]),
        }),
      onState: (state) => this.#onState(node, over, state),
      link: {
        greeting: () =>
          encodeHello(
            { ...here, node: self.node, incarnation, release, linkedTo: link.linkedTo },
            versions,
          ),
        judge: (frame) => {
          const hello = judgeHello(frame, { ...here, node }, versions);
          if (!hello.ok) return hello;
          const single = refuseTwin(hello.value, { incarnation, linkedTo: link.linkedTo });
          if (single.ok) link.noteRelease(hello.value.release);
          return single;
        },
        onFrame: (kind, frame) =>
          kind === 'heartbeat' ? this.#onHeartbeat(node, over, frame) : this.#onFrame(node, frame),
        onRefusal: refuse,
      },
    });
    return link;
  }

  #onState(node: NodeId, over: Interconnect, state: ConnectionState): void {
    this.#router.linkChanged(node, over, state === 'open');
    this.#emit({ kind: 'link', node, over, state });
  }

  #send(carried: Carried): void {
    const { to, kind } = carried.message;
    const { copies, tooLarge } = this.#router.send(carried);
    if (tooLarge !== null) this.#tooLarge(to, kind, tooLarge);
    this.#transmit(copies);
  }

  #transmit(copies: readonly Transmission[]): void {
    for (const { to, over, stream, frame } of copies) {
      this.#peers.get(to)?.links.get(over)?.send(stream, frame);
    }
  }

  #onFrame(peer: NodeId, frame: Uint8Array): MeshRefusal | null {
    const routed = this.#router.receive(peer, frame);
    if (routed.kind === 'refused') return routed;
    if (routed.kind === 'ignored') this.#refuse(peer, routed);
    if (routed.kind === 'deliver') this.#emit(routed.carried);
    else if (routed.kind === 'forward') this.#transmit(routed.transmissions);
    return null;
  }

  #onHeartbeat(peer: NodeId, over: Interconnect, frame: Uint8Array): MeshRefusal | null {
    const read = readHeartbeat(frame);
    if (!read.ok) return read.error;
    const heartbeat = read.value;
    if (heartbeat.from !== peer) {
      return { code: 'SENDER_FORGED', detail: `a heartbeat in the name of ${heartbeat.from}` };
    }
    this.#emit({ kind: 'heartbeat', over, heartbeat });
    return null;
  }

  #tooLarge(to: NodeId, kind: string, bytes: number): void {
    this.#refuse(to, { code: 'FRAME_TOO_LARGE', detail: `${kind} of ${bytes} bytes` });
  }

  #refuse(subject: string, refusal: MeshRefusal): void {
    const { code, detail } = refusal;
    const told = this.#refusals.tell(code, subject, detail, this.#options.clock.now());
    if (told !== null) this.#emit({ kind: 'refusal', code, detail: told });
  }

  /** A handler that throws is a programmer's error: libp2p must not swallow it. */
  #emit(event: MeshEvent): void {
    if (this.#state !== 'running') return;
    for (const handler of this.#handlers) {
      try {
        handler(event);
      } catch (error) {
        queueMicrotask(() => {
          throw error;
        });
      }
    }
  }
}
