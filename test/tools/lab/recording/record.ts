/**
 * What is known about a round when it is over. The checkers are pure functions of it.
 * A name that ends in `At` is a time of the host's wall clock, in milliseconds. Nodes are numbers, counted from 1.
 */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Timeouts } from '../../../../src/cluster/timing.ts';
import type { OutageReport } from '../../../../src/operator/api/operator.ts';
import type { JournalEntry } from '../journal.ts';
import type { LogEntry } from './log-tail.ts';
import type { Observation } from './observer.ts';
import type { Stamp } from './stamp.ts';
import type { Heard } from './watch/heard.ts';

/** How a group looks from outside. */
export type WatchedGroup = {
  readonly name: string;
  /** Its floating addresses. Only one node may answer on all of them together. */
  readonly addresses: readonly string[];
  /** In a routed network: how long the clients' packets may go to the old owner after the next one serves. */
  readonly routeLagMs?: number;
  /** The LUNs that only its owner may write. */
  readonly luns: readonly number[];
  /** With a mirror: the number of the local disk that is its leg, for each node in turn. */
  readonly legs?: readonly number[];
  /** It is a database whose standby runs on the other one of node1 and node2. */
  readonly isReplicated?: true;
  /** Where its owner mounts them. */
  readonly directories: readonly string[];
  /** Matches the command line of its application's first process. Null: it has none, as the kernel's NFS server. */
  readonly program: string | null;
  readonly hasStamper: boolean;
  /** The longest time that one of its monitors may need to notice a hang: its interval and its timeout. */
  readonly monitorMs: number;
  /** A monitor notices within this time that `program` hangs. Missing: its probe may not notice that. */
  readonly hangNoticedMs?: number;
  /** The resources that the record of each takeover must name. */
  readonly applications?: readonly string[];
};

export type Assignment = {
  readonly group: string;
  readonly epoch: number;
  readonly node: number;
  /** When the first log showed it. */
  readonly at: number;
};

export type Landing = {
  readonly lun: number;
  readonly stamp: Stamp;
  /** The last look that did not find it. */
  readonly notBefore: number;
  readonly seenAt: number;
};

/** When an owner had taken all disks of its group, on its own monotonic clock. */
export type Takeover = { readonly group: string; readonly epoch: number; readonly guestMs: number };

/** What `status` said on a node that had a majority. */
export type StatusSample = {
  readonly at: number;
  readonly node: number;
  readonly group: string;
  /** `troubled`: served, but with a warning about the group. */
  readonly says: 'served' | 'troubled' | 'not-served';
  readonly owner: number | null;
};

/** What the recorder sees by itself. A scripted scenario has only this part. */
export type Recording = {
  readonly fromAt: number;
  readonly toAt: number;
  readonly nodes: readonly number[];
  readonly hasWitness: boolean;
  /** The nodes have one NIC each, and no ARP probe reaches another node. */
  readonly isRouted: boolean;
  readonly timeouts: Timeouts;
  readonly groups: readonly WatchedGroup[];
  readonly journal: readonly JournalEntry[];
  readonly log: readonly LogEntry[];
  /** Ordered by epoch. For each group, the first one was in force when the round began. */
  readonly assignments: readonly Assignment[];
  readonly heard: readonly Heard[];
  readonly landings: readonly Landing[];
  readonly takeovers: readonly Takeover[];
  readonly observations: readonly Observation[];
  readonly statuses: readonly StatusSample[];
  readonly stalls: readonly Stall[];
};

export type Stall = {
  readonly where: string;
  readonly fromAt: number;
  readonly durationMs: number;
};

export type InjectedFault = {
  readonly name: string;
  readonly node: number;
  readonly group: string;
  /** What it hits: its node, its group, or all nodes. */
  readonly reach: 'node' | 'group' | 'cluster';
  /** Beside its node, it hits its group, also if that has moved meanwhile. */
  readonly followsGroup: boolean;
  /** Holdfast must bear it for this long without a kill or a failover. Null: not at all. */
  readonly bearableMs: number | null;
  /** Together with another fault, it is not bearable. */
  readonly isBearableOnlyAlone: boolean;
  readonly fromAt: number;
  readonly untilAt: number;
};

/** A write of a client that the service has acknowledged. */
export type Write = {
  readonly group: string;
  readonly sentAt: number;
  readonly answeredAt: number;
};

/** A client that sends nothing. `connectedAt` null: it got no connection. `endedAt` null: it still waits. */
export type Wait = {
  readonly group: string;
  readonly connectedAt: number | null;
  readonly endedAt: number | null;
};

/** The data of a service after the round, compared with what its clients know. */
export type Audit = {
  readonly group: string;
  /** Receipts that were acknowledged, and are not stored. */
  readonly lost: readonly string[];
  /** Receipts that are stored, and that no client has sent. */
  readonly phantoms: readonly string[];
  /** Why the data could not be read, or how they contradict themselves. Null: neither. */
  readonly problem: string | null;
};

/** What a restore from a service's archive lacks. */
export type Restore = Omit<Audit, 'phantoms'>;

/** The legs of a group's mirror after the round. */
export type LegComparison = {
  readonly group: string;
  /** The offsets of the blocks in which they differ. */
  readonly differing: readonly number[];
  /** Of a replicated database: the tables whose rows differ. */
  readonly tables?: readonly string[];
  /** Why they could not be compared. Null: they could. */
  readonly problem: string | null;
};

/** For each path, a text with its type, mode, owner and content. Empty: the node has not answered. */
export type FileListing = Readonly<Record<string, string>>;

export type RootFileWatch = {
  readonly node: number;
  readonly before: FileListing;
  readonly after: FileListing;
};

/** How a wait for the cluster ended. `troubles` is empty if the cluster recovered. */
export type Recovery = {
  readonly when:
    | 'while one fault stays'
    | 'while the hostile user stays'
    | 'after all faults have ended';
  readonly waitedMs: number;
  readonly troubles: readonly string[];
};

export type RoundRecord = Recording & {
  readonly faults: readonly InjectedFault[];
  /** The hostile user. It is not among `faults`, so that no checker takes it for a cause. */
  readonly background: readonly InjectedFault[];
  readonly rootFiles: readonly RootFileWatch[];
  readonly writes: readonly Write[];
  readonly waits: readonly Wait[];
  readonly audits: readonly Audit[];
  /** Only after I/O errors and at the end of a cluster, and of the services that have an archive. */
  readonly restores: readonly Restore[];
  readonly comparisons: readonly LegComparison[];
  readonly recoveries: readonly Recovery[];
  /** The cluster's history after the recovery. Null: there is none that dates outages on the host's clock. */
  readonly history: readonly HistoryEntry[] | null;
  /** The outages of this round, as the cluster has recorded them. Null: it has no record on the host's clock. */
  readonly outages: readonly OutageReport[] | null;
  /** The machines before the first fault. */
  readonly first: Observation;
  /** The machines after the recovery. Null: the cluster did not recover. */
  readonly last: Observation | null;
};

/** The number in a node's name. */
export const nodeNumber = (name: string): number => Number(name.replace('node', ''));

/** The frames in which a node was heard to answer for the group. */
export function framesOf(
  { heard }: Pick<Recording, 'heard'>,
  group: WatchedGroup,
): readonly Heard[] {
  return heard.filter(({ address }) => group.addresses.includes(address));
}

/** The owners of a group in the order of their epochs. */
export function assignmentsOf(
  { assignments }: Pick<Recording, 'assignments'>,
  group: string,
): readonly Assignment[] {
  return assignments.filter((assignment) => assignment.group === group);
}
