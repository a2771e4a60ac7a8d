/**
 * Small messages between nodes beside Raft and heartbeats: the owner's lease, and commands on their
 * way to the leader. Each is idempotent; the mesh sends every copy over all interconnects.
 */
import type { Command } from '../cluster/command.ts';
import type { Epoch, GroupId, Millis, NodeId } from '../lib/ids.ts';

export type LeaseRefusal = {
  readonly group: GroupId;
  readonly code: string;
  readonly newestEpoch: Epoch;
};

/** A group in one epoch, as questions for leases name it. */
export type LeaseSubject = readonly [group: GroupId, epoch: Epoch];

export type ControlMessage = {
  readonly from: NodeId;
  readonly to: NodeId;
} /** For everything that the node owns: one question and one answer, however many groups it has. */ & (
  | {
      readonly kind: 'lease-round';
      readonly requestId: number;
      /** Of the daemon that asks: the next one counts from 1 again, and owns other groups. */
      readonly incarnation: number;
      readonly subjects: readonly LeaseSubject[];
    }
  /** Grants all but `refused`, after a quorum round. The owner counts the lease from when it asked. */
  | {
      readonly kind: 'lease-round-reply';
      readonly requestId: number;
      readonly incarnation: number;
      readonly refused: readonly LeaseRefusal[];
      /** Groups that are being taken over: for how long, from now on, an earlier owner may still be seen. */
      readonly waits?: readonly (readonly [group: GroupId, ms: Millis])[] | undefined;
    }
  | {
      readonly kind: 'propose';
      readonly requestId: number;
      readonly incarnation: number;
      readonly command: Command;
    }
  | {
      readonly kind: 'propose-refused';
      readonly requestId: number;
      readonly incarnation: number;
      readonly code: string;
      /** Why, in the words of who refused; earlier releases say nothing. */
      readonly detail?: string | undefined;
    }
  /** ReadIndex for a node that does not lead. */
  | { readonly kind: 'read'; readonly requestId: number; readonly incarnation: number }
  | {
      readonly kind: 'read-reply';
      readonly requestId: number;
      readonly incarnation: number;
      /** null: refused, this node does not lead. */
      readonly index: number | null;
      readonly beganMs: Millis;
    }
);
