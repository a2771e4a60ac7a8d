/**
 * Port: what a node does to its kernel and to the disk of a volume. The port decides nothing: `member-run.ts` does.
 *
 *   check -> join | adopt -> (stop -> [fence] -> start -> [unblock])* -> [unmount] -> clear
 *
 * The calls for one volume run strictly one after another. Only `register`, `defend` and `unmount`
 * run beside the others. A call fails by rejecting with a HoldfastError. A failure ends the membership, unless the call
 * says otherwise, so the port itself repeats a step that may succeed soon. Each call ends soon after its signal aborts.
 *
 * No call removes this node's own key: the reservation would end with the last key, and a thawed node could write.
 * A node that dies in one volume is expelled from all, because the lockspaces of a kernel share their connections.
 */
import type { VolumeDefinition } from '../cluster/definition.ts';
import type { LeaseEnd } from '../lease/node-lease.ts';
import type { Epoch, NodeId } from '../lib/ids.ts';

/** One membership of this node. Its key is made of `uniqueName`, `nodeNumber` and `epoch`. */
export type Mount = {
  readonly clusterId: string;
  /** See `cluster/identity.ts`. Missing: it is `clusterId`. */
  readonly uniqueName?: string;
  /** The parameters of the disk are resolved for this node. */
  readonly definition: VolumeDefinition;
  readonly lockspaceId: number;
  readonly node: NodeId;
  readonly nodeNumber: number;
  /** 0 in `check`, and in the `clear` of a mount that an earlier daemon has left over. */
  readonly epoch: Epoch;
};

/** `addresses`: the `host:port` of its daemon on each interconnect. The port routes the locks around a dead one. */
export type Peer = {
  readonly node: NodeId;
  readonly number: number;
  readonly epoch: Epoch;
  readonly addresses: Readonly<Record<string, string>>;
};

/** A committed generation. A node may skip generations, and may get `stop` twice without a `start`. */
export type Generation = {
  readonly number: number;
  readonly members: readonly Peer[];
  /** The members that died since the last finished recovery. The first joiner after the death of all gets none. */
  readonly dead: readonly Peer[];
  /** A key with a newer epoch belongs to a later generation, and must never be preempted. */
  readonly newestEpoch: Epoch;
};

/** What the kernel says by itself, from `join` or `adopt` until `clear`. `generation`: that of the last `start`. */
export type Notice =
  /** The locks are rebuilt, the journals of the dead are replayed, and the mount is there. */
  | { readonly kind: 'recovered'; readonly generation: number }
  /** During `unmount`: the users are killed, and no daemon can adopt the mount. They may still wait in fcntl. */
  | { readonly kind: 'detached' }
  /** The mount has failed or vanished, the file system has withdrawn, or the disk is lost. */
  | { readonly kind: 'broken'; readonly code: string; readonly detail: string };

/** Trouble that an operator must hear of, but that ends no membership. */
export type Warning = { readonly code: string; readonly detail: string };

export type Notify = (volume: string, epoch: Epoch, notice: Notice) => void;

export type VolumePort = {
  /**
   * Could this node join now? Rejects with VOLUME_LEFT_OVER if it holds a mount or a lockspace of the volume.
   * Resolves with the node's names at the storage, as the disk agent's `initiators` does.
   */
  check(mount: Mount, signal: AbortSignal): Promise<{ readonly initiators: readonly string[] }>;
  /**
   * Proves that the node holds nothing of the disk, registers its key, and reserves the disk.
   * Then it begins the mount, and resolves when the kernel waits for its first `start`.
   * Nothing is written before that.
   */
  join(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void>;
  /**
   * Continues the finished mount of an earlier daemon. It proves that mount and key are there, and registers nothing.
   * `isStopped`: the lock manager does not run, so the members need a new generation.
   */
  adopt(mount: Mount, signal: AbortSignal): Promise<{ readonly isStopped: boolean }>;
  /** Stops the lock manager if it runs, cuts the dead off, and learns the addresses of the members. */
  stop(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void>;
  /**
   * Preempts each key up to `newestEpoch` that no member has, and verifies that. It also ends
   * the writes in flight, even if it found no key: an earlier fencer may have died halfway.
   */
  fence(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void>;
  /** Starts the stopped lock manager with these members. It does not wait for the notice `recovered`. */
  start(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void>;
  /** Another member has recovered in this generation, so all journals are replayed. A failure is harmless. */
  unblock(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void>;
  /**
   * The regular check. Rejects if this node's key, the reservation or the disk is lost. It preempts a key up to
   * `newestEpoch` that no member has. A member's key may be missing: that member finds it out itself.
   */
  defend(
    mount: Mount,
    generation: Generation,
    signal: AbortSignal,
  ): Promise<Warning | null> | Promise<void>;
  /**
   * Registers the guardian with the volume, its directory and these deadlines, which replace the earlier ones.
   * Processes may use the mount until `serveUntilMs`. By `downByMs` it is *suspended*: no process reads or writes, even
   * if the daemon hangs or is dead. The death of the daemon changes neither the deadlines nor the mount.
   *
   * A deadline in the future resumes a suspended mount, and one in the past suspends it at once. Calls take effect in
   * their order, and resolve when they have. One comes with each heartbeat, also before the mount is there. After a
   * failure, the grant does not count.
   */
  register(mount: Mount, end: LeaseEnd): Promise<void>;
  /**
   * Ends the users of the mount and unmounts gracefully, even if it is suspended. Resolves once the kernel has left
   * the lockspace. `stop` and `start` must work until then, and do nothing afterwards.
   *
   * No signal ends the wait for a flock. If a holder remains, the mount stays in service, and the call resolves with
   * the warning VOLUME_BUSY. `defend` repeats it until the user has ended, or for a while if there is none to watch.
   */
  unmount(mount: Mount, signal: AbortSignal): Promise<Warning | null>;
  /**
   * Ends each membership: removes all that is left of it, if anything, and disarms the guardian. It may take
   * minutes, and is repeated after a failure. No process may use the mount again, and **no write may reach the disk**.
   * `isFenced`: the log says that the disk refuses each mount of this node that was started. Without it, the port must
   * prove that itself or cut the mount from the disk, or reject with VOLUME_NOT_FENCED.
   * If all members were expelled, no fence comes.
   * A mount that never got a `start` must be aborted in any case, because its key may have come after the fence.
   * Rejects with VOLUME_NEEDS_RESET if the kernel can never let go of the mount.
   */
  clear(mount: Mount, known: { readonly isFenced: boolean }, signal: AbortSignal): Promise<void>;
  /** The daemon ends. Mounts and deadlines stay. */
  close(): void;
};
