/**
 * Port: one leg of a replicated database, which is a data directory and the server that runs on it. Each step may be
 * repeated, and rejects with a HoldfastError. When a step ends, `look` already shows its result.
 *
 * The primary is started, promoted and stopped by its own resource. This port starts and stops only a standby.
 */
import type { Generation } from '../cluster/mirror-generation.ts';
import type { Millis } from '../lib/ids.ts';
import type { Invitation, Label, LegReading, Update } from './exchange.ts';

/** The connection of a standby, as the primary sees it. Each position is a count of bytes in the WAL. */
export type Stream = {
  readonly pairing: number;
  /** The primary's settings name it. Commits need not wait for it yet: see `ReplicaPort.confirm`. */
  readonly isSynchronous: boolean;
  readonly flushed: number;
  readonly replayed: number;
};

/** One answer of a primary that accepts writes. If it refuses to answer, a sample still tells the end of its stream. */
export type Sample = {
  readonly atMs: Millis;
  /** What it has flushed. */
  readonly position: number;
  /** The server has loaded `required`, and no other setting overrides it. */
  readonly isInForce: boolean;
  /** A standby with the right password could connect. */
  readonly isLoginOpen: boolean;
  /** That of the newest pairing. */
  readonly stream: Stream | null;
};

export type Server =
  | { readonly kind: 'none' }
  /** This port has started it, and no start of the group has taken it. `pairing` null: that is not known. */
  | { readonly kind: 'standby'; readonly pairing: number | null }
  /** Any other server on the data, also one that an operator has started. */
  | {
      readonly kind: 'primary';
      /** The pairing whose standby the commits are told to wait for. */
      readonly required: number | null;
      /** An operator has started it without Holdfast's settings, so it cannot be told to wait for a standby. */
      readonly isUntold?: boolean;
      /** The last one, even if the server hangs now. Null: it starts, stops or recovers. */
      readonly sample: Sample | null;
    };

export type CopyProgress = { readonly doneBytes: number; readonly totalBytes: number };

export type Following = {
  readonly pairing: number;
  /** The owner's address on the interconnect of this pairing. */
  readonly host: string;
  readonly invitation: Invitation;
  /** Only data of this lineage can be rewound. */
  readonly lineage: string;
  readonly progress: (progress: CopyProgress) => void;
};

/** Asks whether the other leg may need a copy of the database with this identifier. Never rejects. */
export type MayCopy = (identifier: string) => Promise<boolean>;

export type ReplicaPort = {
  /** As of the last `refresh` or step. It does no I/O. */
  look(): Server;
  /** Never rejects. It ends when the server has answered, which may take any time. */
  refresh(): Promise<void>;
  /** Ends this daemon's session with the server, and leaves the server alone. */
  close(): void;

  readLeg(): Promise<LegReading>;
  /** Durable. It creates the resource's directory. */
  writeLabel(label: Label): Promise<void>;
  /** Durable. It never replaces a later generation. */
  writeGeneration(generation: Generation): Promise<void>;
  /** Writes to the leg's disk, and then tells its use as statfs(2) does. @throws MIRROR_LEG_FAILED */
  measure(): Promise<Space>;

  /** Lets one standby log in with this password, and keeps the WAL that it needs. */
  open(password: string, signal: AbortSignal, mayCopy: MayCopy): Promise<Invitation>;
  /** Closes the login, and tells the commits to wait for the connection that this pairing has now. */
  require(pairing: number): Promise<void>;
  /** Resolves when each new commit does wait, with a position behind all commits that have not. */
  confirm(signal: AbortSignal): Promise<number>;
  /** Lets commits go on without a standby, ends all streams, and closes the login. */
  release(): Promise<void>;
  /** Keeps the WAL for an absent standby from filling the disk. */
  tend(): Promise<void>;
  /** Also works after the primary has stopped. `digest` is that of the settings that the standby has. */
  gather(digest: string | null): Promise<Update>;

  /**
   * Overwrites the leg with the owner's data, and starts a standby. It resolves when that server streams.
   * It rewinds if it can. If a rewind has failed, or its result cannot follow, the next call copies in full.
   */
  follow(following: Following, signal: AbortSignal): Promise<void>;
  /** Refuses unless the standby of this pairing runs. Resolves with the digest of the leg's settings. */
  accept(pairing: number, update: Update): Promise<string>;
  /** Ends any server on the data. */
  stop(): Promise<void>;
};

export type Space = Readonly<
  Record<'bsize' | 'blocks' | 'bfree' | 'bavail' | 'files' | 'ffree', number>
>;
