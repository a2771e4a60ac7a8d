/**
 * Judges this node's connection to one network of the clients. A switch port can lose its VLAN and keep its link.
 *
 * In each *round*, every daemon broadcasts a *hello* there, which says whose hellos it hears. Two nodes are *linked*
 * while each hears the other. Silence alone proves little, so it counts only under four conditions:
 *
 * - It lasts. Rounds are counted instead of time, so a pause of this daemon is no silence.
 * - A peer's daemon is running, as its heartbeats on the interconnects show.
 * - This daemon has seen every frame. Any client can hide the hellos in a flood.
 * - No client gets through. A switch may keep the nodes from each other and still let clients reach them.
 *
 * This file blames no node. `reach.ts` compares the results of all nodes.
 */
import type { Millis, NodeId } from '../lib/ids.ts';

/** A heartbeat carries positions in this list. So add new values at the end. */
export const REACHES = [
  'linked',
  'unsure',
  'never-linked',
  'lost',
  'only-clients',
  'flooded',
  'was-linked',
] as const;
/**
 * - `linked`: this node and a peer hear each other.
 * - `unsure`: it is not linked, but that proves nothing.
 * - `never-linked`: neither a peer nor a client reaches it.
 * - `lost`: the same, and it was linked before.
 * - `only-clients`: it was linked before, and now only clients reach it.
 * - `flooded`: it would be one of the last three, but it has missed frames. That proves nothing either.
 * - `was-linked`: it was linked a moment ago, or until its last partner's daemon ended. So its port probably works.
 */
export type Reach = (typeof REACHES)[number];

export const ROUND_MS: Millis = 1_000;
/** A hello is fresh for this many rounds. */
const FRESH_ROUNDS = 3;
/**
 * If frames get lost in one direction, the other side notices that only `FRESH_ROUNDS` later, and then counts as
 * linked for as long again. This number is larger, so that neither of two servers appears to be the better one.
 */
export const SILENT_ROUNDS = 8;
/** A client's packet shows for this many rounds that the port works. The port may lose its VLAN afterwards. */
export const CLIENT_ROUNDS = 15;

/** The daemon of a peer whose heartbeats arrive. */
export type RunningPeer = { readonly node: NodeId; readonly incarnation: number };

export type Hello = {
  readonly from: NodeId;
  /** On the sender's count. A hello that is not newer than the last one is a copy. */
  readonly round: number;
  readonly hearsUs: boolean;
};

type Peer = {
  readonly incarnation: number;
  /** It has been running without a break since this round. */
  readonly sinceRound: number;
  newestHello: number;
  heardInRound: number | null;
};

export class ClientNetwork {
  #round = 0;
  #peers = new Map<NodeId, Peer>();
  /** The last round in which each node was linked with this one. It outlives the daemons of that node. */
  readonly #linkedInRound = new Map<NodeId, number>();
  /** The last round of the newest link that has ended with the partner's daemon. */
  #outlivedRound: number | null = null;
  /** When a packet for a floating address was last seen. A hello makes that needless, and clears it. */
  #clientInRound: number | null = null;
  #missedFramesInRound: number | null = null;

  beginRound(running: readonly RunningPeer[]): void {
    this.#round += 1;
    const peers = running.map(({ node, incarnation }): [NodeId, Peer] => {
      const known = this.#peers.get(node);
      if (known?.incarnation === incarnation) return [node, known];
      return [node, { incarnation, sinceRound: this.#round, newestHello: 0, heardInRound: null }];
    });
    const before = this.#peers;
    this.#peers = new Map(peers);
    for (const [node, peer] of before) {
      const round = this.#linkedInRound.get(node) ?? null;
      if (round !== null && this.#peers.get(node) !== peer && this.#isWithin(SILENT_ROUNDS, round))
        this.#outlivedRound = Math.max(round, this.#outlivedRound ?? round);
    }
  }

  helloArrived({ from, round, hearsUs }: Hello): void {
    const peer = this.#peers.get(from);
    if (peer === undefined || round <= peer.newestHello) return;
    peer.newestHello = round;
    peer.heardInRound = this.#round;
    if (hearsUs) this.#linkedInRound.set(from, this.#round);
    this.#clientInRound = null;
  }

  clientArrived(): void {
    if (this.wantsClients) this.#clientInRound = this.#round;
  }

  /** Frames have arrived that this daemon could not look at. They may have been hellos, or packets of clients. */
  framesMissed(): void {
    this.#missedFramesInRound = this.#round;
  }

  /** Whether a client's packet would be news. A node that hears hellos already knows that frames arrive. */
  get wantsClients(): boolean {
    const peers = [...this.#peers.keys()];
    const hasJustSeenOne = this.#isWithin(FRESH_ROUNDS, this.#clientInRound);
    return !hasJustSeenOne && peers.length > 0 && !peers.some((node) => this.hears(node));
  }

  hears(node: NodeId): boolean {
    return this.#isWithin(FRESH_ROUNDS, this.#peers.get(node)?.heardInRound ?? null);
  }

  get reach(): Reach {
    const linked = [...this.#linkedInRound.values()];
    if (linked.some((round) => this.#isWithin(FRESH_ROUNDS, round))) return 'linked';
    if (linked.some((round) => this.#isWithin(SILENT_ROUNDS, round))) return 'was-linked';
    const missed = [...this.#peers].filter(
      ([, { sinceRound }]) => !this.#isWithin(SILENT_ROUNDS, sinceRound),
    );
    const lostLinks = missed.flatMap(([node]) => this.#linkedInRound.get(node) ?? []);
    if (this.#hasOutlived(lostLinks)) return 'was-linked';
    if (missed.length === 0) return 'unsure';
    const wasLinked = lostLinks.length > 0;
    const hasClients = this.#isWithin(CLIENT_ROUNDS, this.#clientInRound);
    if (hasClients && !wasLinked) return 'unsure';
    if (this.#isWithin(SILENT_ROUNDS, this.#missedFramesInRound)) return 'flooded';
    if (hasClients) return 'only-clients';
    return wasLinked ? 'lost' : 'never-linked';
  }

  /** Whether a link went on after all these rounds, and ended only with the partner's daemon. */
  #hasOutlived(rounds: readonly number[]): boolean {
    const outlived = this.#outlivedRound;
    return outlived !== null && rounds.every((round) => round + FRESH_ROUNDS < outlived);
  }

  #isWithin(rounds: number, round: number | null): boolean {
    return round !== null && this.#round - round < rounds;
  }
}

const WORST_FIRST: readonly Reach[] = [
  'lost',
  'never-linked',
  'only-clients',
  'flooded',
  'unsure',
  'was-linked',
  'linked',
];

/** A group is as reachable as the worst of its networks. Null: it has none. */
export function worstOf(reaches: readonly Reach[]): Reach | null {
  return WORST_FIRST.find((reach) => reaches.includes(reach)) ?? null;
}
