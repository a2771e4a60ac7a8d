/**
 * Everything that a part can ask for. Effects are plain data, and there are two sorts:
 *
 * - An inner effect is for another part. `Driver.route` delivers it within the same step.
 * - An output leaves the driver. `Runtime` performs it, and replay compares it.
 */

import type { Applied } from '../cluster/apply/apply.ts';
import type { Command, CommandEnvelope } from '../cluster/command.ts';
import type { Member, ResourceDefinition } from '../cluster/definition.ts';
import type { ClusterState, HistoryEntry } from '../cluster/state.ts';
import type { DerivedTimeouts } from '../cluster/timing.ts';
import type { DetectorEffect, DetectorEvent } from '../detector/detector.ts';
import type { Heartbeat, LogWatermark } from '../detector/heartbeat.ts';
import type { ToGuardian } from '../lease/guardian/messages.ts';
import type { LeaseEffect, LeaseEnd, LeaseEvent } from '../lease/node-lease.ts';
import type { GroupId, Interconnect, Millis, NodeId } from '../lib/ids.ts';
import type { DriverMessage } from '../mesh/control.ts';
import type { Guests } from '../mesh/mesh.ts';
import type { ActionVerb, RunEvent } from '../owner/run-types.ts';
import type {
  Configuration,
  Entry,
  Persist,
  RaftEvent,
  RaftMessage,
  Ready,
  SnapshotMeta,
} from '../raft/types.ts';
import type { WitnessCommand } from '../raft/witness/proxy.ts';
import type { ActionContext } from '../resources/agent.ts';
import type { KernelAnswer } from '../volume/lock-port.ts';
import type { RunCall } from '../volume/member-run.ts';
import type { Mount } from '../volume/port.ts';
import type { DeadlineSource, NodeEvent, OfKind, Ownership } from './events.ts';
import type { ProbeTrial } from './owner/group-changes.ts';
import type { Handover } from './owner/handover.ts';
import type { WitnessProblem } from './witness/store.ts';

/** The sender of a command or a read. The driver delivers the result there. */
export type Asker =
  | { readonly kind: 'operator'; readonly requestId: number }
  /** A command of the planner is valid in its own term only. */
  | { readonly kind: 'planner'; readonly key: string; readonly term: number }
  | { readonly kind: 'evidence'; readonly key: string }
  /** The first read of a daemon. */
  | { readonly kind: 'start' }
  /** An owner's report. The owner follows the committed state, and needs no result. */
  | { readonly kind: 'owner' };

/** The part that waits for a quorum round, and its own number for that round. */
export type RoundId = {
  readonly asker: 'reads' | 'leaseGranter' | 'isolation';
  readonly readId: number;
};

/** What a resource agent is told, without the signal of one action. */
export type GroupContext = Omit<ActionContext, 'signal' | 'progress' | 'powerTargets' | 'isMember'>;

/** `completely`: no disk fences the group, so each of its applications must be a process that can be frozen. */
export type FreezeScope = 'behind-fence' | 'completely';

type InnerEffect =
  | { readonly kind: 'raft'; readonly event: Exclude<RaftEvent, { kind: 'read' }> }
  /** Asks Raft whether this node still leads. */
  | (RoundId & { readonly kind: 'quorum-round' })
  | { readonly kind: 'committed'; readonly entry: Entry }
  /** The leader's snapshot replaces the state. */
  | { readonly kind: 'restore'; readonly meta: SnapshotMeta; readonly state: Uint8Array }
  /** `index` null: Raft could not confirm that this node leads. */
  | (RoundId & { readonly kind: 'read-index'; readonly index: number | null })
  | { readonly kind: 'proposal-rejected'; readonly proposalId: number; readonly code: string }
  | {
      readonly kind: 'submit';
      readonly asker: Asker;
      readonly command: Command;
      /** Infinity: the command is repeated until it is applied. */
      readonly deadlineMs: Millis;
    }
  /** `outcome` null: no majority answered in time. A command may still be committed. */
  | { readonly kind: 'settled'; readonly asker: Asker; readonly outcome: Applied | null }
  | {
      readonly kind: 'lease';
      readonly event: OfKind<LeaseEvent, 'add' | 'remove' | 'inherit' | 'due'>;
    }
  | OfKind<LeaseEffect, 'lease-renewed' | 'lease-changed'>
  /** What the leader has said about one epoch, beside its grant. */
  | (Ownership & OfKind<RunEvent, 'predecessors' | 'superseded'>)
  /** The timeouts in force have changed, or the longest lease has. */
  | { readonly kind: 'timeouts'; readonly timeouts: DerivedTimeouts }
  /** The other nodes may have gone on without this one, so its lease is void. `why` is for the log. */
  | { readonly kind: 'isolated'; readonly why: string }
  /** A ping got no answer. A takeover may follow. */
  | { readonly kind: 'pulse-late'; readonly node: NodeId }
  | OfKind<DetectorEvent, 'dark'>
  /** A peer answers again. It needs a heartbeat, and this node may need a lease. */
  | { readonly kind: 'peer-reached'; readonly wasLost: boolean }
  /** A dark node has voided each lease that it requested up to this time. */
  | { readonly kind: 'lease-voided'; readonly node: NodeId; readonly grantsUpToMs: Millis }
  /** The leader grants nothing for a group while its next `assign` is under way. */
  | { readonly kind: 'close-leases'; readonly group: GroupId }
  | { readonly kind: 'reopen-leases'; readonly group: GroupId }
  /** A heartbeat is about to leave. The parts with regular work share this turn, so an idle node wakes rarely. */
  | { readonly kind: 'heartbeat-due' }
  /** The witness has a new record, and could become a voter. */
  | { readonly kind: 'witness-ready' }
  /** This node's heartbeats must say something else about the group. */
  | { readonly kind: 'report-changed'; readonly group: GroupId }
  /** Nothing of the group's last epoch runs here any more. */
  | { readonly kind: 'group-ended'; readonly group: GroupId }
  | OfKind<DetectorEffect, 'node-changed' | 'unheard' | 'said' | 'paused' | 'alone'>;

/** Outputs for observers: the log, the metrics, `holdfast watch`. */
export type News =
  | {
      readonly kind: 'applied';
      readonly index: number;
      readonly envelope: CommandEnvelope;
      readonly outcome: Applied;
      /** The lines that this entry added. */
      readonly history: readonly HistoryEntry[];
      readonly before: ClusterState;
      readonly after: ClusterState;
    }
  /** `horizonMs` is set when this node has just become leader. */
  | (Pick<Ready, 'role' | 'leader' | 'term' | 'horizonMs'> & { readonly kind: 'leadership' })
  /** Raft uses this configuration now, committed or not. */
  | { readonly kind: 'configuration'; readonly configuration: Configuration }
  | (Ownership & { readonly kind: 'local'; readonly state: string; readonly detail: string })
  /** `problem` null: the witness is well again. */
  | { readonly kind: 'witness'; readonly problem: WitnessProblem | null }
  | OfKind<DetectorEffect, 'link-changed'>
  | OfKind<NodeEvent, 'log-problem' | 'woke-late'>;

/** Outputs for `lease/io/guardian-link.ts`. */
export type GuardianOutput =
  /** An epoch begins here. `publishTo`: the addresses that get the proof of a teardown. */
  | {
      readonly kind: 'guard';
      readonly context: GroupContext;
      readonly publishTo: readonly string[];
    }
  /** An edit has changed the resources of the epoch. */
  | { readonly kind: 'redefine'; readonly context: GroupContext }
  | OfKind<LeaseEffect, 'renew'>
  | OfKind<ToGuardian, 'silence' | 'freeze' | 'frozen' | 'thawed' | 'unregister'>
  /** An action may have made something new that the guardian must undo. */
  | (Ownership & { readonly kind: 'update-teardown' })
  /** Whether the next daemon may adopt the group. Null: the death of this daemon ends the group. */
  | (Ownership & {
      readonly kind: 'handover';
      readonly handover: Handover | null;
      /** At the end of the lease, the guardian freezes the group and does not tear it down. */
      readonly freezes?: FreezeScope;
    })
  /** An adoption has failed. Only the guardian knows all that must be undone. */
  | OfKind<ToGuardian, 'tear-down'>;

export type VolumeCall =
  | RunCall
  | { readonly verb: 'check' }
  | { readonly verb: 'register'; readonly source: DeadlineSource; readonly end: LeaseEnd };

type OnResource = { readonly definition: ResourceDefinition; readonly context: GroupContext };

export type Output =
  | News
  | GuardianOutput
  | { readonly kind: 'send-raft'; readonly message: RaftMessage }
  | { readonly kind: 'send'; readonly message: DriverMessage }
  | {
      readonly kind: 'send-heartbeat';
      readonly to: readonly NodeId[];
      readonly over: readonly Interconnect[];
      readonly heartbeat: Heartbeat;
      /** The runtime signs it, and adds it to the heartbeat. */
      readonly ownWatermark?: Omit<LogWatermark, 'signature'>;
    }
  | { readonly kind: 'save-watermarks'; readonly watermarks: readonly LogWatermark[] }
  /** This node has lost writes. Its daemon must end, and must not start again. */
  | { readonly kind: 'outdated'; readonly detail: string }
  /** The answer to `restart`: the daemon may end now. */
  | { readonly kind: 'restart-ready' }
  | { readonly kind: 'admit'; readonly members: readonly Member[]; readonly guests: Guests }
  | OfKind<DetectorEffect, 'reset-link' | 'probe'>
  | { readonly kind: 'use-witness'; readonly address: string | null }
  | { readonly kind: 'ask-witness'; readonly command: WitnessCommand }
  /** `takesNext`: the last `lock-request` is decided, and the port may give the next one. */
  | {
      readonly kind: 'answer-locks';
      readonly answers: readonly KernelAnswer[];
      readonly takesNext: boolean;
    }
  | { readonly kind: 'persist'; readonly batch: Persist }
  | { readonly kind: 'compact'; readonly meta: SnapshotMeta; readonly state: Uint8Array }
  | (OnResource & {
      readonly kind: 'act';
      readonly verb: ActionVerb;
      readonly timeoutMs: Millis;
      readonly awaitsFreeSpace?: true;
    })
  | {
      readonly kind: 'hold-action';
      readonly group: GroupId;
      readonly resource: string;
      readonly isHeld: boolean;
      readonly mustFreeze?: true;
    }
  /** In place of a `start`, and answered like one. */
  | (OnResource & { readonly kind: 'adopt'; readonly timeoutMs: Millis })
  | (OnResource & { readonly kind: 'watch'; readonly trial?: ProbeTrial })
  /** It is answered by `writes-checked`. */
  | { readonly kind: 'check-writes'; readonly resource: string; readonly context: GroupContext }
  /** It is answered by `reloaded`. */
  | (OnResource & { readonly kind: 'reload'; readonly orderId: number })
  | { readonly kind: 'unwatch'; readonly group: GroupId; readonly resource: string }
  /** Before a planned stop. It is answered by `flushed`, unless a `cancel-flush` follows. */
  | {
      readonly kind: 'flush';
      readonly context: GroupContext;
      readonly resources: readonly ResourceDefinition[];
    }
  | { readonly kind: 'cancel-flush'; readonly group: GroupId }
  | { readonly kind: 'probe-addresses'; readonly context: GroupContext; readonly timeoutMs: Millis }
  /** Another machine may have drawn the clients of this node's addresses to itself. */
  | { readonly kind: 'announce-addresses' }
  | { readonly kind: 'check-preflight'; readonly group: GroupId }
  | { readonly kind: 'volume-call'; readonly mount: Mount; readonly call: VolumeCall }
  /** Suspends the mounts that still rely on the lease of an earlier daemon. */
  | { readonly kind: 'suspend-inherited-volumes' }
  | { readonly kind: 'self-fence'; readonly cause: string }
  | { readonly kind: 'answer'; readonly requestId: number; readonly outcome: Applied | null }
  | {
      readonly kind: 'log';
      readonly level: 'info' | 'warn' | 'error';
      readonly text: string;
      readonly facts: object;
    }
  /** The last output of each turn: the earliest deadline of all parts. */
  | { readonly kind: 'wake-at'; readonly atMs: Millis };

export type Effect = InnerEffect | Output;

export function log(level: 'info' | 'warn' | 'error', text: string, facts: object = {}): Output {
  return { kind: 'log', level, text, facts };
}

/** An owner repeats its report until the report is applied, or until the deadline. */
export function report(command: Command, deadlineMs: Millis = Infinity): Effect {
  return { kind: 'submit', asker: { kind: 'owner' }, command, deadlineMs };
}
