/**
 * Port: one mirror on this machine. It has no policy, and keeps nothing that it cannot read from the kernel again.
 * So a new daemon goes on where the last one has ended. README.md explains the maps and the tables.
 */
import type { Differences, MirrorName } from '../cluster/mirror.ts';
import type { Millis } from '../lib/ids.ts';
import type { Geometry } from './geometry.ts';
import type { Label } from './label.ts';

/**
 * The table that carries the writes.
 * - `alone`: the own leg acknowledges them. A flush that it fails is held.
 * - `copying`: like `paired`, but the kernel still copies some regions, and writes to those reach only the own leg.
 * - `paired`: both legs acknowledge them. A write or a flush that one leg fails is held.
 * - `refusing`: all writes fail. So do all flushes, unless the table before was `alone`.
 */
export type Table = 'alone' | 'copying' | 'paired' | 'refusing';

export type StackFacts = {
  readonly table: Table;
  /** A change of table was interrupted, and all requests wait. */
  readonly isSuspended: boolean;
  /** With the table `copying`. */
  readonly uncopiedBytes: number;
  readonly hasOwnLegFailed: boolean;
  readonly hasOtherLegFailed: boolean;
  /** With the table `copying`: a read of the own leg has failed. That is not `hasOwnLegFailed`. */
  readonly isSourceUnreadable?: true;
  /** The map below the era metadata. `holding`: it has caught a failed write. `off`: it lets errors through. */
  readonly guard: 'missing' | 'on' | 'holding' | 'off';
  /** The device that the group uses. `untracked`: it no longer notes which chunks are written. */
  readonly top: 'missing' | 'tracking' | 'untracked';
  readonly isPaused: boolean;
  /** A mount, a map or a process has the top device open. */
  readonly isOpen: boolean;
  /** Changes with each write to the top device. */
  readonly writes: number;
};

export type LinkFacts = {
  readonly pairing: number;
  /** False for ever once either side has hung up. */
  readonly isOpen: boolean;
  /** 0 only if no request waits for the other leg, not even a flush. */
  readonly inFlight: number;
  /** Counts the requests that have ended. */
  readonly finished: number;
  /** How long the other machine has left repeated packets unacknowledged. 0: it acknowledges them. */
  readonly unansweredMs: Millis;
};

export type Facts = {
  /** `ended`: the program is gone, and its map still claims the disk. */
  readonly export: 'none' | 'running' | 'ended';
  readonly stack: StackFacts | null;
  readonly link: LinkFacts | null;
  /** Something of a stack or a link exists. `down` removes it. */
  readonly hasRemains: boolean;
};

export type Disk = {
  readonly bytes: number;
  readonly blockBytes: number;
  readonly label: Label | null;
  /** Apart from a label, its first two MiB are zero. So no partition table, volume or file system begins there. */
  readonly isBlank: boolean;
};

export type LegReading = {
  readonly label: Label | null;
  /** The newest era in its metadata. Null: it has none. */
  readonly era: number | null;
  /** All of the metadata can be read. That means something only with `flushes`, and while no stack exists. */
  readonly isSound: boolean;
};

/** The copy had reached this offset in the data before this era began. */
export type Checkpoint = { readonly era: number; readonly copiedBytes: number };

/** `host` is an address or a name. Each packet of the link is signed with `secret`. */
export type LinkEnd = { readonly host: string; readonly secret: string };

/** Each call may reject with a HoldfastError, and may take as long as a disk hangs. None has a deadline. */
export type MirrorPort = {
  /** Waits for no disk. */
  look(): Facts;
  /** What this machine lacks for a mirror, such as a program or a module. Null: nothing. */
  lacks(): Promise<string | null>;
  /** Changes nothing. */
  readDisk(device: string): Promise<Disk>;
  /** Rejects unless nothing on this machine claims the disk. Also erases the era metadata. */
  writeLabel(device: string, label: Label): Promise<void>;
  /**
   * With `flushes`, it first makes the disk's cache durable, which proves that the disk still works. While a stack
   * exists, it reads the disk below that stack, whatever `device` says.
   */
  readLeg(device: string, options: { readonly flushes: boolean }): Promise<LegReading>;
  /** Rewrites the era metadata unchanged. Rejects unless the disk has this label, and nothing here claims it. */
  tryWrite(device: string, label: Label): Promise<void>;
  /** Reads from the disk below the stack. */
  probe(): Promise<void>;

  /** Exports the leg for one connection. Returns the TCP port. Rejects unless the disk has this label. */
  export(device: string, label: Label, end: LinkEnd): Promise<number>;
  /** Ends the export. Resolves when none of its writes can reach the disk any more. */
  fence(): Promise<void>;

  /** Builds the stack with the table `alone`. Rejects unless the disk has this label. */
  up(device: string, label: Label, options: { readonly wipesMetadata: boolean }): Promise<void>;
  /** Removes the stack and the link. Rejects while the top device is open. */
  down(): Promise<void>;

  connect(
    geometry: Geometry,
    pairing: number,
    end: LinkEnd & { readonly port: number },
  ): Promise<void>;
  /** Fails each request on the link, now and later. It never waits for the other machine. */
  hangUp(): Promise<void>;
  /** Removes a link that was hung up, and that no table uses. */
  removeLink(): Promise<void>;

  /** Resolves when no request is under way through the top device. `resume` begins a new era. */
  pause(): Promise<void>;
  resume(): Promise<void>;
  /** Begins a new era and returns it. All writes of earlier eras are then durable on each leg of the table. */
  mark(geometry: Geometry): Promise<number>;
  /** Like `mark`, with the table `copying`. It pauses briefly. */
  checkpoint(geometry: Geometry): Promise<Checkpoint>;
  /** Takes dm-era out of the top device, and resumes it. */
  untrack(geometry: Geometry): Promise<void>;
  /**
   * Returns the offsets of the regions in this range of the data in which the legs differ, or which the other leg
   * cannot read. It may pause briefly. Rejects with MIRROR_LEG_UNREADABLE if the own leg cannot read one.
   */
  compare(range: { readonly from: number; readonly bytes: number }): Promise<readonly number[]>;

  /**
   * alone -> copying, while paused: copies the chunks in which the legs may differ.
   * Rejects with MIRROR_METADATA_DAMAGED, and changes nothing, if it cannot tell which chunks those are.
   * Rejects with MAP_REFUSED if another process has ended the pause.
   */
  copy(geometry: Geometry, differences: Differences): Promise<void>;
  /** copying -> paired. Rejects, and stays `copying`, unless the copy is complete and no leg has failed. */
  settle(geometry: Geometry): Promise<void>;
  /** copying | paired -> alone. Held writes go to the own leg. */
  dropLeg(geometry: Geometry): Promise<void>;
  /** alone | paired -> refusing, after `hangUp`. Held writes fail. */
  refuse(geometry: Geometry): Promise<void>;
  /** Lets the guard pass errors on. */
  unguard(geometry: Geometry): Promise<void>;
  /** Ends `isSuspended`, and keeps the table. */
  resumeTable(): Promise<void>;
};

/** Several clusters may have a node on one machine. */
export type LegHolder = Pick<Label, 'cluster' | 'node'>;

/** `legBytes` gives the same geometry as the label does. */
export type HeldMirror = { readonly name: MirrorName; readonly legBytes: number };

/** Port: the mirrors of this machine. */
export type MirrorPorts = {
  open(mirror: MirrorName): MirrorPort;
  /** The mirrors of which the kernel has a stack, a link or an export for this node. Waits for no disk. */
  held(holder: LegHolder): readonly HeldMirror[];
};
