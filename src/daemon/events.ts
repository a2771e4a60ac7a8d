/**
 * Everything that can happen to a node. Events are plain data: the trace records them, and replay feeds
 * them back. `Driver.step` says which part gets each one.
 */

import type { Command } from '../cluster/command.ts';
import type { Reach } from '../detector/client-network.ts';
import type { DetectorEvent } from '../detector/detector.ts';
import type { PulseEffect } from '../detector/pulse.ts';
import type { GuardianEvidence } from '../lease/guardian/messages.ts';
import type { LeaseEnd, LeaseEvent } from '../lease/node-lease.ts';
import type { Epoch, GroupId, Millis } from '../lib/ids.ts';
import type { DriverMessage } from '../mesh/control.ts';
import type { MeshEvent } from '../mesh/mesh.ts';
import type { RunEvent } from '../owner/run-types.ts';
import type { LogProblem } from '../raft/log-store.ts';
import type { RaftEvent } from '../raft/types.ts';
import type { KernelRequest } from '../volume/lock-port.ts';
import type { Failure, RunCall } from '../volume/member-run.ts';
import type { Notice } from '../volume/port.ts';
import type { Handover } from './owner/handover.ts';
import type { WitnessAnswer } from './witness/store.ts';

/** The members of a union that have one of these kinds. */
export type OfKind<Union extends { readonly kind: string }, Kind extends Union['kind']> = Extract<
  Union,
  { readonly kind: Kind }
>;

/** One group in one epoch. */
export type Ownership = { readonly group: GroupId; readonly epoch: Epoch };

/** From the event loop (`reactor.ts`). */
type LoopEvent =
  | { readonly kind: 'start' }
  /** The time of the last `wake-at` effect has come. */
  | { readonly kind: 'deadline' }
  /** The process was paused or starved. */
  | { readonly kind: 'woke-late'; readonly byMs: Millis }
  /** The process has stalled for a whole `detection`. Its addresses are not announced before the next grant. */
  | { readonly kind: 'check-lease' }
  /** A late loop still reads its sockets. The node sends signs of life and decides nothing. */
  | { readonly kind: 'beat' }
  /** The queue is empty. `wallMs`: milliseconds since 1970. */
  | { readonly kind: 'turn-ended'; readonly wallMs: Millis };

/** From an operator. An `answer` effect repeats the `requestId`. */
type RequestEvent =
  | {
      readonly kind: 'command';
      readonly requestId: number;
      readonly command: Command;
      readonly deadlineMs: Millis;
    }
  /** Asks a majority whether the replica is current. */
  | { readonly kind: 'confirm-read'; readonly requestId: number; readonly deadlineMs: Millis }
  /** A new daemon follows within this time. The node gets a lease that lasts this long. */
  | { readonly kind: 'restart'; readonly withinMs: Millis }
  /** The daemon is about to end. Its groups stop gracefully, unless they are ready for a restart. */
  | { readonly kind: 'leave' };

/** From the resource agents and the guardian, about a group that runs here. */
export type OwnershipEvent = Ownership &
  (
    | OfKind<RunEvent, 'action-done' | 'action-frozen' | 'broken' | 'progress'>
    /** `code` says why a running resource is degraded. Null: it is well again. */
    | {
        readonly kind: 'health';
        readonly resource: string;
        readonly code: string | null;
        /** The monitor's own words, without the resource and the code. */
        readonly detail: string;
        /** It waits for something that all nodes share (`resources/verdict.ts`). */
        readonly isStalled?: true;
        /** If it is stalled, suspect or busy: the time since the resource was last found well. */
        readonly lastedMs?: Millis;
        /** Its probe has failed, but not often enough yet. */
        readonly isSuspect?: true;
        /** As `Outcome.pendingRestart`. */
        readonly pendingRestart?: string;
      }
    /** How long the application would recover if it crashed now. Null: that is no longer known. */
    | {
        readonly kind: 'recovery-estimate';
        readonly resource: string;
        readonly recoveryMs: Millis | null;
      }
    /** A new probe has succeeded for the first time, or has failed with this `detail` (`owner/group-changes.ts`). */
    | { readonly kind: 'probe-tried'; readonly resource: string; readonly detail: string | null }
    /** `code` null: it has succeeded. */
    | {
        readonly kind: 'reloaded';
        readonly resource: string;
        readonly orderId: number;
        readonly code: string | null;
        readonly detail: string;
      }
    | OfKind<RunEvent, 'writes-checked'>
    /** `detail` names the resources that have failed to flush, or is empty. */
    | { readonly kind: 'flushed'; readonly detail: string }
    /** The guardian holds a secret with this hash. The secret itself never reaches the driver. */
    | {
        readonly kind: 'guarded';
        readonly secretHash: string;
        /** The agents can tell the guardian how to freeze each application. */
        readonly canFreeze?: true;
      }
    /** During a lapse, an agent has had no steps for the guardian's freeze after all. */
    | { readonly kind: 'unfreezable' }
    | { readonly kind: 'addresses-probed'; readonly isAnswered: boolean }
    | { readonly kind: 'torn-down' }
  );

/** Why a mount gets a deadline. After a `lapse`, a grant may resume it; after the `last-suspension`, nothing does. */
export type DeadlineSource =
  | { readonly kind: 'grant'; readonly requestId: number }
  | { readonly kind: 'lapse' | 'last-suspension' };

type CallEnd = { readonly failure: Failure | null };

/** From the volume port: the end of a `volume-call`, or a notice. */
export type VolumeEvent = { readonly volume: string; readonly epoch: Epoch } & (
  | (CallEnd & { readonly kind: 'volume-checked'; readonly initiators?: readonly string[] })
  | (CallEnd & {
      readonly kind: 'volume-registered';
      readonly source: DeadlineSource;
      readonly end: LeaseEnd;
    })
  | (CallEnd & {
      readonly kind: 'volume-done';
      readonly verb: RunCall['verb'];
      readonly warning?: Failure;
      readonly isStopped?: boolean;
    })
  | { readonly kind: 'volume-notice'; readonly notice: Notice }
);

export type NodeEvent =
  | VolumeEvent
  | LoopEvent
  | RequestEvent
  | (KernelRequest & { readonly kind: 'lock-request' })
  | OwnershipEvent
  | DriverMessage
  | OfKind<MeshEvent, 'heartbeat' | 'link' | 'refusal'>
  | OfKind<DetectorEvent, 'probe'>
  | OfKind<PulseEffect, 'pulse' | 'marked'>
  | OfKind<RaftEvent, 'message' | 'durable' | 'compacted' | 'transfer'>
  | { readonly kind: 'witness-answer'; readonly answer: WitnessAnswer }
  | { readonly kind: 'log-problem'; readonly problem: LogProblem | null }
  /** `code` says why this node cannot take the group; null: it can. */
  | {
      readonly kind: 'preflight-checked';
      readonly group: GroupId;
      readonly code: string | null;
      /** What will probably keep the service from working here. The node stays eligible. */
      readonly warning?: string;
      /** The cause of `code` or of `warning`. */
      readonly detail?: string;
      /** A digest of the uids and gids of the group's users here. */
      readonly accounts?: number;
      /** The names of this node at the group's storage, read after the check. */
      readonly initiators?: readonly string[];
    }
  /** The comparison of the group's local files has another result, which the next check will report. */
  | { readonly kind: 'files-compared'; readonly group: GroupId }
  /** This node's connection to the clients' networks of these groups. Null: the group has none here. */
  | {
      readonly kind: 'reach-changed';
      readonly changes: readonly { readonly group: GroupId; readonly reach: Reach | null }[];
    }
  /** The guardian has taken a running group over from the guardian of an earlier daemon. */
  | (LeaseEnd & {
      readonly kind: 'inherited';
      readonly handover: Handover;
      /** The guardian can freeze the group. It may have done so already, if `serveUntilMs` has passed. */
      readonly canFreeze?: true;
      /** Only for the history: the group is frozen, and is killed at this time. */
      readonly graceEndMs?: Millis;
    })
  | OfKind<LeaseEvent, 'renewed'>
  | { readonly kind: 'guardian-state'; readonly state: 'answering' | 'silent' }
  /** A guardian has published the secret of an epoch that it tore down. */
  | { readonly kind: 'evidence'; readonly evidence: GuardianEvidence };
