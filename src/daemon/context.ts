/**
 * What the parts may read of each other. Each part picks its share with `Context`, and the driver provides all of it.
 * A part that wants a change returns an effect. This file imports no part, so the parts form no circle.
 */

import type { Member } from '../cluster/definition.ts';
import type { ClusterState } from '../cluster/state.ts';
import type { DerivedTimeouts } from '../cluster/timing.ts';
import type { NodeConfig } from '../config/types.ts';
import type { Reach } from '../detector/client-network.ts';
import type { GroupStatus, GroupStatusSource } from '../detector/group-status.ts';
import type { Heartbeat, LocalGroup, WaitTime } from '../detector/heartbeat.ts';
import type { PulsePeer } from '../detector/pulse.ts';
import type { View } from '../detector/view.ts';
import type { LapseRecord } from '../lease/lapse-record.ts';
import type { LeaseLedger } from '../lease/lease-ledger.ts';
import type { NodeLease } from '../lease/node-lease.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';
import type { GroupResources } from '../owner/group-resources.ts';
import type { GroupRun } from '../owner/group-run.ts';
import type { RunPhase } from '../owner/run-types.ts';
import type { LogProblem } from '../raft/log-store.ts';
import type {
  Entry,
  Membership,
  RaftMessage,
  RaftStatus,
  Role,
  SnapshotMeta,
} from '../raft/types.ts';
import type { WitnessRecord } from '../raft/witness/record.ts';
import type { WitnessProblem } from './witness/store.ts';

/** The part of the configuration that decisions depend on. No other part reaches a trace. */
export type DriverConfig = Pick<
  NodeConfig,
  'clusterId' | 'node' | 'interconnects' | 'members' | 'invited' | 'groups' | 'volumes' | 'witness'
> & { readonly fileTimeouts: NodeConfig['timeouts']; readonly timeouts: DerivedTimeouts };

/** The time and the state in which a check began. */
export type Check = { readonly atMs: Millis; readonly revision: number; readonly lastEpoch: Epoch };

export type PreflightResult = Check & {
  readonly group: GroupId;
  readonly eligible: boolean;
  /** Why not. With `eligible`, it is a warning. */
  readonly code: string | null;
  readonly detail?: string;
};

/** The last time in which the present daemon of a peer was dark. */
export type Darkness =
  | { readonly kind: 'never' }
  | { readonly kind: 'dark'; readonly sinceMs: Millis }
  /** A packet of the peer has come, or the peer's daemon has released this node from its promise. */
  | { readonly kind: 'ended'; readonly sinceMs: Millis; readonly untilMs: Millis };

export type Context<Name extends keyof NodeContext> = Pick<NodeContext, Name>;

/** A part with its share of the context. */
export abstract class Part<Name extends keyof NodeContext> {
  protected readonly node: Context<Name>;

  constructor(node: Context<Name>) {
    this.node = node;
  }
}

export type WitnessContact = { readonly answeredMs: Millis; readonly steadyFromMs: Millis };

/** The class of each part explains its fields. */
export type NodeContext = {
  /** Timeouts and interconnects follow the committed state, so a part reads them again in each step. */
  readonly config: DriverConfig;
  /** Tells this run of the daemon from earlier ones. */
  readonly incarnation: number;
  /** After a crash, a new daemon needs at least this long. Infinity: no service manager starts one. */
  readonly comebackMs: Millis;
  /** Differs after each boot of this machine. Empty: unknown. */
  readonly bootId: string;
  readonly replica: Readonly<{ state: ClusterState; appliedIndex: number; appliedTerm: number }>;
  readonly raft: Readonly<{
    role: Role;
    leader: NodeId | null;
    term: number;
    commitIndex: number;
    isWriting: boolean;
    logProblem: LogProblem | null;
    status(): RaftStatus;
    membership(): Membership;
    entriesAfter(index: number): readonly Entry[];
    snapshotMeta(index: number): SnapshotMeta;
    snapshotCompletedBy(last: RaftMessage & { kind: 'snapshot' }): Uint8Array | 'unknown' | null;
  }>;
  readonly witness: Readonly<{
    address: string | null;
    problem: WitnessProblem | null;
    record: WitnessRecord | null;
    isVoter: boolean;
    isLost: boolean;
    isAhead: boolean;
    contact: WitnessContact;
    healthyVoter: NodeId | null;
    activeLeader: NodeId | null;
    defersForMs(now: Millis): Millis;
    mayBeSlow(now: Millis): boolean;
    isSilent(now: Millis): boolean;
  }>;
  readonly members: Readonly<{
    all: readonly Member[];
    peers: readonly NodeId[];
    isRemoved: boolean;
    rank(): number;
  }>;
  readonly detection: {
    view(now: Millis, only?: readonly GroupId[]): View;
    unservedMs(group: GroupId, epoch: Epoch, now: Millis): Millis | null;
    isCutOffFromClients(group: GroupId, now: Millis): boolean;
    incarnationOf(node: NodeId): number | null;
    isAlive(node: NodeId): boolean;
    isNewToPeers(now: Millis): boolean;
    stallsFor(leader: NodeId, now: Millis): { readonly stalled?: readonly LocalGroup[] };
    signOfLife(now: Millis): Omit<Heartbeat, keyof GroupStatus>;
    groupStatus(now: Millis): GroupStatusSource;
  };
  readonly pulse: Readonly<{
    asked: readonly PulsePeer[];
    servers: readonly NodeId[];
    tooMany: number;
    terms: string;
    promise: Pick<Heartbeat, 'pulse'>;
    isCutOff: boolean;
    darknessOf(node: NodeId): Darkness;
    answers(node: NodeId): boolean;
  }>;
  readonly reach: {
    of(group: GroupId): Reach | null;
    fieldOf(group: GroupId): { readonly reach?: number };
  };
  readonly leader: { readonly knowsOfStall: boolean; waitTimes(now: Millis): readonly WaitTime[] };
  readonly ledger: Pick<
    LeaseLedger,
    'longestLeaseMs' | 'remainderMs' | 'remainderOfMs' | 'shortWaitOfMs'
  >;
  readonly lease: Readonly<Omit<NodeLease, 'step'>>;
  readonly lapses: Pick<LapseRecord, 'summary'>;
  readonly groups: Readonly<{
    isCaughtUp: boolean;
    acceptsGroups: boolean;
    runsAny: boolean;
    keepsAny: boolean;
    isAdopting: boolean;
    isLeaving: boolean;
    idle: boolean;
    hasAny(...phases: readonly RunPhase[]): boolean;
    owned(group: GroupId):
      | {
          readonly run: Readonly<
            Pick<GroupRun, 'group' | 'epoch' | 'phase' | 'runs' | 'suspended' | 'awaitsAddresses'>
          >;
          readonly resources: Readonly<Omit<GroupResources, 'step' | 'run'>>;
          isStalledOn(resource: string): boolean;
        }
      | undefined;
    states(only?: readonly GroupId[]): readonly LocalGroup[];
  }>;
  readonly volumes: Readonly<{
    mountsAny: boolean;
    idle: boolean;
    isReadyForRestart(now: Millis): boolean;
    isDetached(volume: string, epoch: Epoch): boolean;
    membership(volume: string): { readonly isSettled: boolean } | undefined;
  }>;
  readonly preflight: {
    verdicts(only?: readonly GroupId[]): readonly PreflightResult[];
    accountsOf(group: GroupId): { readonly accounts?: number };
  };
};
