/**
 * What the demo needs from the cluster that it runs on. `embedded-stage.ts` implements it with three daemons on
 * loopback. The laboratories of the tests add two stages with real disks, and the scenario is the same for all.
 */
import type { Timeline } from '../operator/api/operator.ts';

export type Owner = { readonly node: string; readonly epoch: number };

export type Wanted = {
  /** Any node but this one. */
  readonly not?: string;
  /** In an epoch after this one. */
  readonly after?: number;
};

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
  /** Compares the writes that were acknowledged so far with the stored data. The clients go on. */
  compare(): Promise<Tally>;
  /** Stops the clients, and compares the acknowledged writes with the stored data. */
  count(): Promise<Count>;
};

export type Tally = { readonly acknowledged: number; readonly lost: number };

export type Count = Tally & { readonly findings: readonly Finding[] };

export type Stage = {
  readonly mode: 'native' | 'kernel' | 'embedded';
  /** The group and its resources, as the object of "node1 owns …". */
  readonly groupText: string;
  readonly clients: Clients;
  /** The owner loses its state. */
  readonly crash: Fault;
  /** The owner keeps its state, and later resumes as if it still owned the group. */
  readonly hang: Fault;
  /** Waits until the group is served. */
  served(wanted?: Wanted): Promise<Owner>;
  timelines(): Promise<readonly Timeline[]>;
  /** Asks the owner to move the group, as `holdfast move` does. */
  move(owner: string): Promise<void>;
  /** The old owner tries to write. `ok`: the disk answered with a reservation conflict. */
  writeOfOldOwner(node: string): Promise<Finding>;
  /** `ok`: the node no longer has the group's address or a mount of its disk. */
  released(node: string): Promise<Finding>;
  /** `ok`: at most one node can write to the disk, and at most one has the address. */
  oneOwner(): Promise<Finding>;
};
