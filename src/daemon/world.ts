/**
 * The ports of a node. The daemon builds a world from real parts, and the simulation builds another.
 * Only the runtime and its adapters use them. The driver never does.
 */

import type { LogWatermark, ReceiverReport } from '../detector/heartbeat.ts';
import type { Ping, PulsePacket } from '../detector/pulse.ts';
import type { FromGuardian, ToGuardian } from '../lease/guardian/messages.ts';
import type { AlarmClock } from '../lib/clock.ts';
import type { Epoch, Millis } from '../lib/ids.ts';
import type { Logger } from '../linux/logger/logger.ts';
import type { Daemons } from '../linux/network/endpoint.ts';
import type { Trial } from '../linux/network/esp-trial.ts';
import type { HoldOrder } from '../linux/network/kernel-clients.ts';
import type { Mesh, Signer } from '../mesh/mesh.ts';
import type { Question, Reply } from '../mesh/question.ts';
import type { MirrorPort, MirrorPorts } from '../mirror/port.ts';
import type { LogStore } from '../raft/log-store.ts';
import type { DataRecords, ResourceAgent } from '../resources/agent.ts';
import type { Fingerprints } from '../resources/local-files/fingerprints.ts';
import type { Prerequisites } from '../resources/prerequisites/prerequisites.ts';
import type { MountPointLocks } from '../resources/storage/mount-point-locks.ts';
import type { LockPort } from '../volume/lock-port.ts';
import type { Notify, VolumePort } from '../volume/port.ts';
import type { NodeContext } from './context.ts';
import type { GroupContext, News, Output } from './effects.ts';
import type { NodeEvent } from './events.ts';
import type { Roster, WitnessStore } from './witness/store.ts';

/**
 * What the kernel knows about the guardian.
 * - `stopped`: by a signal or a debugger.
 * - `starved`: it waits for a CPU or for the disk, or it computes.
 * - `gone`: it has ended or was killed, and its successor is not ready yet.
 */
export type GuardianCondition = 'asleep' | 'starved' | 'stopped' | 'gone';

/** Port: the guardian process. If the process dies, the port starts a new one. */
export type Guardian = {
  readonly volumes?: { endInherited(): void };
  /** The timeout of the watchdog that it feeds. Missing: it feeds none. */
  readonly watchdogMs?: Millis | undefined;
  start(handler: (message: FromGuardian) => void): Promise<void>;
  /** A message may be lost. It counts only when the guardian has acknowledged it. */
  send(message: ToGuardian): void;
  /** The handler runs when a new process has replaced a dead one. */
  onExit(handler: () => void): void;
  condition(): GuardianCondition;
  /** Ends the process without a teardown. */
  kill(): void;
  stop(): Promise<void>;
};

/** With the tag that authenticates it (`detector/io/ping-keys.ts`). */
export type Tagged<T extends Ping> = T & { readonly tag: Uint8Array };

/** Port: ICMP echo. Packets may be lost, late, repeated or forged. No call throws or waits. */
export type PingSocket = {
  /** `address`: of a member, `host:port`. */
  send(address: string, ping: Tagged<Ping>): void;
  /** The echoes that have come from the pinged addresses, and the pings that this machine's kernel has answered. */
  receive(): readonly Tagged<PulsePacket>[];
  close(): void;
};

/** Port: the clients' networks. Frames may be lost, repeated or forged. No call throws or waits. */
export type HelloSocket = {
  broadcast(device: string, payload: Uint8Array): void;
  /** Some of what has arrived on the devices of earlier broadcasts: a millisecond's work. A payload may be padded. */
  receive(): {
    readonly hellos: readonly { readonly device: string; readonly payload: Uint8Array }[];
    readonly hasMore: boolean;
  };
  /** Whether a hello may have found the buffer full since the last call. */
  hasDropped(): boolean;
  /**
   * Watches these devices, and no others, for IP packets to their addresses. Returns the devices on which one has
   * arrived since the last call, and those on which a flood of other packets may have hidden one.
   */
  watchClients(
    addresses: ReadonlyMap<string, readonly string[]>,
  ): ReadonlyMap<string, 'client' | 'flood'>;
  close(): void;
};

/**
 * Port: the TCP clients of floating addresses. A connection is a word that only this port reads, and a SYN is a
 * client's first packet. Each call may reject.
 */
export type ClientTcp = {
  /** Does the slow part of the first `hold` in advance. */
  prepare(): Promise<void>;
  /** By address: its connections on this machine. The list ends after `most` of them. */
  list(addresses: readonly string[], most: number): Promise<ReadonlyMap<string, readonly string[]>>;
  /** Makes each client of `address` find out whether its connection still exists. It ignores other addresses. */
  tickle(address: string, connections: readonly string[]): Promise<void>;
  /** SYNs get no answer, until `release` or for at most `forMs`. Only those that the firewall admits are kept. */
  hold(address: string, order: HoldOrder): Promise<void>;
  /** Ends the hold, and returns its SYNs. */
  release(address: string): Promise<readonly Uint8Array[]>;
  /** The kernel takes these SYNs as if they came now. It ignores packets that are no SYN to `address`. */
  replay(address: string, syns: readonly Uint8Array[]): Promise<void>;
};

/** Port: keeps the watermarks of the peers through a restart. */
export type WatermarkStore = {
  /** May write later, or fail without a word: the peers repeat their watermarks. */
  save(watermarks: readonly LogWatermark[]): void;
  /** Makes every later start fail. Never rejects. */
  condemn(): Promise<void>;
};

/** Port: the kernel's encryption, apart from the links of mirrors. Each call may reject with ENCRYPTION_UNAVAILABLE. */
export type EncryptionPort = {
  prepareTrial(daemons: Daemons, secret: string, role: 'caller' | 'called'): Promise<Trial>;
  /** The peer's lock traffic may then come with this key, or with one that is `inUse`. */
  acceptLockKey(daemons: Daemons, secret: string, inUse: readonly number[]): Promise<void>;
};

export type RollbackPorts = {
  readonly peerId: string;
  readonly signer: Signer;
  readonly store: WatermarkStore;
};

/** One step of the driver. `outputs` is null if the step threw. */
export type Step = {
  readonly atMs: Millis;
  readonly event: NodeEvent;
  readonly outputs: readonly Output[] | null;
};

export type World = {
  readonly clock: AlarmClock;
  /** Milliseconds since 1970. Dates and expiry of invitations use it; leases never do. */
  readonly wallMs: () => Millis;
  readonly log: LogStore;
  readonly mesh: Mesh;
  /** Missing: this world has no pulse. */
  readonly pings?: PingSocket;
  /** Missing: the nodes of this world do not ask for each other on the clients' networks. */
  readonly hellos?: HelloSocket;
  /** Missing: the nodes of this world neither reset nor hold the connections of clients. */
  readonly clientTcp?: ClientTcp;
  /** Only for `status`: the size of the packets that get lost on the way to a peer's address, while small ones pass. */
  readonly mtu?: { lostBytes(address: string): number | undefined };
  /** Only for `status`: the path through which another user can change this node's own files. */
  readonly ownFiles?: { readonly exposed: string | null };
  /** Only for `status`. Null: no receiver of this node's notifications fails. */
  readonly failingReceivers?: () => ReceiverReport | null;
  /** The store connects when it is first asked, and again after each failure. */
  readonly openWitness?: (address: string, roster: () => Roster) => Promise<WitnessStore>;
  /** Called when the first volume needs the port. Missing: this world has no volumes. */
  readonly openVolumes?: (notify: Notify) => Promise<VolumePort>;
  /** Called once the cluster has a volume. Missing: this world has no fcntl locks. */
  readonly openLocks?: () => Promise<LockPort>;
  /** Missing: this world has no mirrors. */
  readonly mirrors?: MirrorPorts;
  /** Missing: this world has no replicated databases. */
  readonly beforeCopy?: Pick<MirrorPort, 'runBeforeCopy'>;
  readonly encryption: EncryptionPort;
  /** The process cannot exit while one of its threads waits for a block device. Missing: it has no threads. */
  readonly hasThreadInStorage?: () => boolean;
  /** Missing: no disk of this world is ever rolled back. */
  readonly rollback?: RollbackPorts;
  readonly agents: ReadonlyMap<string, ResourceAgent>;
  /** Missing: the machines of this world do not differ. */
  readonly prerequisites?: Pick<Prerequisites, 'ofStandby' | 'ofCommands'>;
  /** Makes the reader of one group's local files. Missing: the nodes of this world compare none. */
  readonly fingerprints?: () => Pick<Fingerprints, 'read'>;
  /** Missing: this world has no directories. */
  readonly mountPoints?: Pick<MountPointLocks, 'follow' | 'judge'>;
  /** Answers an operator's question about this machine. Missing: each question fails. */
  readonly inspect?: (question: Question) => Promise<Reply>;
  readonly guardian: Guardian;
  readonly logger: Logger;
  /** Returns a new secret, for an epoch or for pings: 32 random bytes in hex. */
  readonly secret: () => string;
  /** Gets each step before its outputs are performed. Never throws. */
  readonly record: (step: Step) => void;
  readonly observe: (news: News) => void;
  /** Resets the machine. */
  readonly selfFence: (cause: string) => void;
  /** The node cannot go on, and its process must end. */
  readonly crash: (error: unknown) => void;
};

/** What an adapter gets: the ports, the node to read, and the queue for its results. `crash` stops that queue first. */
export type Ports = World & {
  readonly node: NodeContext;
  readonly post: (event: NodeEvent) => void;
  readonly dataRecords: (context: GroupContext) => DataRecords;
  /** See `ActionContext`. */
  readonly isLeaseChecked: (epoch: Epoch) => boolean;
};
