/**
 * What the demo needs from the cluster that it runs on. Three stages implement it: PostgreSQL in the native
 * laboratory, the ledger on user-mode kernels, and three daemons on loopback. The scenario is the same for all.
 */
import type { Timeline } from '../../../src/operator/api/operator.ts';

export type Owner = { readonly node: string; readonly epoch: number };

export type Finding = { readonly ok: boolean; readonly message: string };

/** A fault of the owner. Its name and its sentences say what really happens on this stage. */
export type Fault = {
  readonly name: 'power-loss' | 'freeze' | 'daemon-kill' | 'pause';
  /** Why the outage is as long as it is, if the phases do not show that. */
  readonly note?: string;
  describe(node: string): string;
  inject(node: string): Promise<void>;
  describeEnd(node: string): string;
  /** Resolves when the node is a member again. */
  end(node: string): Promise<void>;
};

/** Clients that write through the floating address during the whole demo. */
export type Clients = {
  /** Runs `action`, which must move the group. Returns the longest time without an acknowledged write, in ms. */
  outageDuring(action: () => Promise<void>): Promise<number>;
  /** Stops the clients, and compares the acknowledged writes with the stored data. */
  count(): Promise<Count>;
};

export type Count = {
  readonly acknowledged: number;
  readonly lost: number;
  readonly findings: readonly Finding[];
};

export type Stage = {
  readonly mode: 'native' | 'kernel' | 'embedded';
  /** The group and its resources, as the object of "node1 owns …". */
  readonly groupText: string;
  readonly clients: Clients;
  /** The owner loses its state. */
  readonly crash: Fault;
  /** The owner keeps its state, and later resumes as if it still owned the group. */
  readonly hang: Fault;
  /** Waits until the group is served in an epoch after `after`, by any node except `not`. */
  served(options?: { readonly not?: string; readonly after?: number }): Promise<Owner>;
  timelines(): Promise<readonly Timeline[]>;
  /** Asks the owner to move the group, as `holdfast move` does. */
  move(owner: string): Promise<void>;
  /** The old owner tries to write. `ok`: the disk answered with a reservation conflict. */
  writeOfOldOwner(node: string): Promise<Finding>;
  /** `ok`: the node no longer has the group's address or a mount of its disk. */
  released(node: string): Promise<Finding>;
  /** `ok`: at most one node can write to the disk, and at most one has the address. */
  oneOwner(): Promise<Finding>;
  down(): Promise<void>;
};
