/**
 * The kernel's lock manager for one volume on one machine. It knows no epochs and no generations, and believes the
 * list of members that it was given. So wrong lists, or a start before all members have stopped, grant a lock twice.
 *
 * It sends no messages. It looks at a peer directly, but only while the two kernels could talk.
 *
 * Reference: Linux fs/dlm/{member,recoverd}.c.
 */
import type { Kernel } from '../kernel.ts';
import type { Machine } from '../machine.ts';

export type Mode = 'shared' | 'exclusive';

export function conflict(wanted: Mode, held: Mode | undefined): boolean {
  return held !== undefined && (wanted === 'exclusive' || held === 'exclusive');
}

/** The file system above a lockspace. */
type User = { readonly machine: Machine; readonly kernel: Kernel; giveUp(lock: string): void };

export class Lockspace<U extends User> {
  /** These locks stay usable while the lockspace is stopped. */
  readonly held = new Map<string, Mode>();
  /** `hanging`: its recovery never ends, and holds up that of each peer. */
  state: 'stopped' | 'hanging' | 'recovering' | 'running' = 'stopped';
  readonly #user: U;
  /** By node: the kernel's connection to it at the time when it became a member. */
  #members = new Map<string, symbol | undefined>();
  /** The members of the last recovery, with this one. A dead one keeps its locks until the next recovery. */
  #peers: readonly Lockspace<U>[] = [];

  constructor(user: U) {
    this.#user = user;
  }

  get members(): readonly string[] {
    return [...this.#members.keys()];
  }

  get users(): readonly U[] {
    return this.#peers.map((peer) => peer.#user);
  }

  /** Returns the members that died. A member that goes while its connection stays has left in order. */
  start(members: readonly string[]): readonly string[] {
    const { kernel, machine } = this.#user;
    const before = this.#members;
    const dead = [...before.keys()].filter((node) => !members.includes(node) && !this.#knows(node));
    this.#members = new Map(
      members.map((node) => [node, before.get(node) ?? kernel.lockConnections.get(node)]),
    );
    this.state = machine.illness.hangingRecoveries > 0 ? 'hanging' : 'recovering';
    if (this.state === 'hanging') machine.illness.hangingRecoveries -= 1;
    return dead;
  }

  /** `recovering -> running`, if all members answer. A member that was never stopped answers from its old state. */
  tryRecover(find: (node: string) => Lockspace<U> | undefined): boolean {
    const peers = [...this.#members.keys()].flatMap((node) => find(node) ?? []);
    if (peers.length < this.#members.size || !peers.every((peer) => this.#hears(peer)))
      return false;
    this.#peers = peers;
    this.state = 'running';
    return true;
  }

  /** Asks the holders to give the lock up. One member is the master of the lock, and must answer too. */
  tryLock(lock: string, mode: Mode): boolean {
    const master = this.#peers[lock.charCodeAt(lock.length - 1) % this.#peers.length];
    if (this.state !== 'running' || master === undefined || !this.#hears(master)) return false;
    const holders = this.#peers.filter(
      (peer) => peer !== this && conflict(mode, peer.held.get(lock)),
    );
    for (const holder of holders) if (this.#hears(holder)) holder.#user.giveUp(lock);
    if (holders.length === 0) this.held.set(lock, mode);
    return holders.length === 0;
  }

  /** A connection that was closed has lost messages, even if another volume has opened it again. */
  #knows(node: string): boolean {
    const connection = this.#user.kernel.lockConnections.get(node);
    return connection !== undefined && connection === (this.#members.get(node) ?? connection);
  }

  #hears(peer: Lockspace<U>): boolean {
    if (peer.state === 'stopped' || peer.state === 'hanging') return false;
    if (peer === this) return true;
    const [here, there] = [this.#user.machine, peer.#user.machine];
    if (!peer.#user.kernel.clock.runs || !hasRoute(here, there)) return false;
    return this.#knows(there.name) && peer.#knows(here.name);
  }
}

/** The real port routes the locks over any interconnect that works in both directions. */
function hasRoute(a: Machine, b: Machine): boolean {
  const { network, interconnects } = a.cluster;
  if (a.illness.locksCut || b.illness.locksCut) return false;
  return interconnects.some(
    (over) => network.isWhole(a.name, b.name, over) && network.isWhole(b.name, a.name, over),
  );
}
