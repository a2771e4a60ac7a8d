/** The little that one node remembers about its leg. A new daemon begins with none of it, and loses only time. */
import type { Generation } from '../cluster/mirror-generation.ts';
import type { Epoch, Millis } from '../lib/ids.ts';
import type { Problem } from './situation.ts';

/** Each lane runs one task at a time. `work` may take hours, so nothing that clients wait for is in it. */
export const LANES = ['log', 'switch', 'work', 'update'] as const;
export type Lane = (typeof LANES)[number];

export type Task =
  /** `generation` is set only in a takeover. */
  | {
      readonly kind: 'commit-alone';
      readonly detail: string;
      readonly generation?: Generation | null;
    }
  | { readonly kind: 'commit-join' | 'commit-copy'; readonly pairing: number }
  | { readonly kind: 'commit-synced'; readonly pairing: number; readonly generation: Generation }
  | { readonly kind: 'commit-generation'; readonly generation: Generation }
  | ({ readonly kind: 'commit-forget' } & Rollback)
  | { readonly kind: 'require'; readonly pairing: number }
  | { readonly kind: 'release' }
  /** For a join, it also runs `before-copy`. */
  | { readonly kind: 'check-leg'; readonly purpose: 'take' | 'join' }
  | { readonly kind: 'open' | 'invite' | 'confirm' | 'follow'; readonly pairing: number }
  | { readonly kind: 'stop' }
  /** Writes the generation to the own leg first. `pairing` null: the other leg gets nothing. */
  | {
      readonly kind: 'update';
      readonly pairing: number | null;
      readonly generation: Generation | null;
    };

export type TaskEnd =
  | { readonly kind: 'done' }
  | { readonly kind: 'checked'; readonly generation: Generation | null }
  | { readonly kind: 'confirmed'; readonly position: number }
  | ({ readonly kind: 'failed' } & Problem);

export type ReplicaEvent =
  | { readonly kind: 'look' }
  /** The group is about to start or promote its server. `withdraw` follows in any case. */
  | { readonly kind: 'take' | 'withdraw' }
  | { readonly kind: 'invited'; readonly pairing: number }
  | ({ readonly kind: 'rolled-back' } & Rollback)
  | { readonly kind: 'ended'; readonly lane: Lane; readonly end: TaskEnd };

/** A check has found an old image. The log ignores that if these two values have changed since. */
export type Rollback = {
  readonly detail: string;
  readonly rollback: { readonly lineage: string; readonly pairings: number };
};

export type Takeover =
  | { readonly kind: 'none' | 'wanted' | 'done' }
  | { readonly kind: 'checked'; readonly generation: Generation | null }
  | { readonly kind: 'failed'; readonly problem: Problem };

/** How far the owner has come with one pairing. */
export type Lead = { readonly pairing: number } & (
  | { readonly kind: 'opened' | 'invited' | 'connected' }
  /** Once the standby has replayed `position`, it has each commit that did not wait for it. */
  | { readonly kind: 'confirmed'; readonly position: number }
  | { readonly kind: 'failed'; readonly detail: string }
);

/** How far the standby has come. It follows only an invitation to its own join, and only once. */
export type Join =
  | { readonly kind: 'none' }
  | { readonly kind: 'checked'; readonly generation: Generation | null }
  | { readonly kind: 'joined' | 'invited'; readonly pairing: number };

/** The standby has flushed no more than `flushed` from `sinceMs` to `lastMs`, although the primary had more. */
export type Stall = {
  readonly flushed: number;
  readonly sinceMs: Millis;
  readonly lastMs: Millis;
};

export type ReplicaState = {
  readonly running: Readonly<Record<Lane, Task | null>>;
  /** A lane whose task has failed waits until then. */
  readonly pauses: Readonly<Record<Lane, { readonly untilMs: Millis; readonly failures: number }>>;
  readonly takeover: Takeover;
  readonly lead: Lead | null;
  readonly join: Join;
  /** The last pairing whose standby this daemon has seen streaming. */
  readonly followed: number | null;
  /** The joins of this node in one epoch, since its leg was last current for long. */
  readonly joins: { readonly epoch: Epoch; readonly count: number; readonly lastMs: Millis };
  readonly stall: Stall | null;
  /** It is on each leg in use, and waits for its commit. */
  readonly written: { readonly pairing: number | null; readonly generation: Generation } | null;
  /** When this daemon has last begun a generation, and the primary's position then. */
  readonly advanced: { readonly atMs: Millis; readonly position: number } | null;
  readonly nextUpdateMs: Millis;
  readonly rollback: Rollback | null;
  /** Why the last task of this lane has failed. */
  readonly problems: Readonly<Record<Lane, Problem | null>>;
};

export const NO_PAUSE = { untilMs: 0, failures: 0 } as const;

export const FIRST_STATE: ReplicaState = {
  running: { log: null, switch: null, work: null, update: null },
  pauses: { log: NO_PAUSE, switch: NO_PAUSE, work: NO_PAUSE, update: NO_PAUSE },
  takeover: { kind: 'none' },
  lead: null,
  join: { kind: 'none' },
  followed: null,
  joins: { epoch: 0, count: 0, lastMs: 0 },
  stall: null,
  written: null,
  advanced: null,
  nextUpdateMs: 0,
  rollback: null,
  problems: { log: null, switch: null, work: null, update: null },
};
