/**
 * Port: how nodes reach each other. Frames may be lost, late or duplicated. The receiver checks term, epoch
 * and sequence.
 */
import type { Member } from '../cluster/definition.ts';
import type { Heartbeat } from '../detector/heartbeat.ts';
import type { Interconnect, Millis, NodeId } from '../lib/ids.ts';
import type { RaftMessage } from '../raft/types.ts';
import type { ControlMessage } from './control.ts';

/** After a change of addresses, the members make their new links one after another, within this time. */
export const RELINK_MS: Millis = 300;

/** Peer ids that may connect although they are not members. */
export type Guests = {
  /** Keys of invitations: they may ask to join, and nothing else. */
  readonly invited: readonly string[];
  /** Keys of members that were removed: the mesh tells them so and reads none of their frames. */
  readonly removed: readonly string[];
};

/** `refused`: the host is up and the port is closed. On all interconnects, this proves that the daemon died. */
export type ConnectionState = 'open' | 'closed' | 'refused';

export type ProbeResult = 'connected' | 'refused' | 'silent';

export type MeshEvent =
  | { readonly kind: 'raft'; readonly message: RaftMessage }
  | { readonly kind: 'control'; readonly message: ControlMessage }
  | { readonly kind: 'heartbeat'; readonly over: Interconnect; readonly heartbeat: Heartbeat }
  | {
      readonly kind: 'link';
      readonly node: NodeId;
      readonly over: Interconnect;
      readonly state: ConnectionState;
    }
  /** For the log: the mesh has refused a frame or a connection. */
  | {
      readonly kind: 'refusal';
      readonly code: string;
      readonly detail: string;
    };

/** A peer's version at its last connection, and the code with which the mesh refuses it now. */
export type Greeting = { readonly release: string | null; readonly refused: string | null };

/** An interconnect on which this node cannot listen, and the code of the problem. */
export type ListenProblem = { readonly interconnect: Interconnect; readonly code: string };

export type Signed = { readonly bytes: Uint8Array; readonly signature: Uint8Array };

/** Signs as this node, and checks the signatures of members. */
export type Signer = {
  sign(bytes: Uint8Array): Uint8Array;
  verify(author: string, signed: Signed): boolean;
};

export type Mesh = {
  /** Only `status` asks these two. */
  greeting?(node: NodeId, over: Interconnect): Greeting | undefined;
  listenProblems?(): readonly ListenProblem[];
  start(): Promise<void>;
  stop(): Promise<void>;
  /** Every live interconnect carries a copy; relayed by one hop when none is live. Never throws. */
  sendRaft(message: RaftMessage): void;
  sendControl(message: ControlMessage): void;
  sendHeartbeat(to: NodeId, over: Interconnect, heartbeat: Heartbeat): void;
  /** Aborts the connection and dials again. The failure detector asks for this. */
  reset(node: NodeId, over: Interconnect): void;
  /** A plain TCP connect to the member's address: is there a process behind it? */
  probe(node: NodeId, over: Interconnect, signal: AbortSignal): Promise<ProbeResult>;
  /** The committed membership; before there is one, the bootstrap list. Others are cut off. */
  admit(members: readonly Member[], guests?: Guests): void;
  /** This node's committed addresses and interconnects. The links of unchanged ones stay open. */
  listenOn?(self: Member, interconnects: readonly Interconnect[]): void;
  events(handler: (event: MeshEvent) => void): void;
};
