/** The state, the events and the tasks of `leg-run.ts`. All of them are plain data. */
import type { CommandOf } from '../cluster/command.ts';
import type { Differences } from '../cluster/mirror.ts';
import type { Age, Generation } from '../cluster/mirror-generation.ts';
import type { Millis } from '../lib/ids.ts';
import type { ProblemCode } from '../lib/problems.ts';
import type { Checkpoint, LegReading } from './port.ts';

/**
 * Each lane runs one task at a time. There are four, because a task may wait for a write that only a task of another
 * lane can release: `stack` waits for `table`, which waits for `log` and for `link`.
 */
export type Lane = 'link' | 'log' | 'table' | 'stack';

type Written = { readonly generation: Generation };
type Mark = Written & { readonly pairing: number; readonly mark: number };

export type MarkCommit =
  | ({ readonly kind: 'commit-synced' } & Mark)
  | ({ readonly kind: 'commit-checkpoint'; readonly copiedBytes: number } & Mark)
  | { readonly kind: 'commit-generation'; readonly generation: Generation };

export type Takeover = Pick<CommandOf<'mirror-alone'>, 'forgetsMark' | 'generation' | 'growth'>;

/** The tasks that need nothing but `MirrorPort`. */
export type PortStep =
  | 'hang-up'
  | 'settle'
  | 'drop-leg'
  | 'refuse'
  | 'unguard'
  | 'resume-table'
  | 'fence'
  | 'down'
  | 'remove-link'
  | 'pause'
  | 'resume'
  | 'untrack';

/** Most of them call the method of `MirrorPort` with the same name. */
export type Task =
  | { readonly kind: PortStep }
  /** Flushes and reads the own leg. It also `writes`, unless a stack shows that the leg takes writes. */
  | { readonly kind: 'check-leg'; readonly writes: boolean }
  | ({ readonly kind: 'commit-alone'; readonly detail: string } & Takeover)
  | ({ readonly kind: 'commit-join'; readonly pairing: number } & Age)
  | { readonly kind: 'commit-copy'; readonly pairing: number }
  | MarkCommit
  | ({ readonly kind: 'commit-forget' } & Pick<CommandOf<'mirror-forget'>, 'detail' | 'rollback'>)
  | ({ readonly kind: 'copy' } & Differences)
  | { readonly kind: 'up'; readonly wipesMetadata: boolean }
  /** Asks the other node for its export. */
  | { readonly kind: 'ask' }
  /** Exports the own leg, and answers the other node. */
  | { readonly kind: 'export'; readonly pairing: number }
  | { readonly kind: 'connect'; readonly pairing: number }
  /** Both also write the next generation to both legs. */
  | { readonly kind: 'mark' | 'checkpoint'; readonly pairing: number }
  /** To the own leg, which is the only one in the table. */
  | { readonly kind: 'write-generation'; readonly lineage: string }
  | { readonly kind: 'compare'; readonly from: number; readonly bytes: number };

export const LANE_OF: Readonly<Record<Task['kind'], Lane>> = {
  'hang-up': 'link',
  'check-leg': 'log',
  'commit-alone': 'log',
  'commit-join': 'log',
  'commit-copy': 'log',
  'commit-checkpoint': 'log',
  'commit-synced': 'log',
  'commit-generation': 'log',
  'commit-forget': 'log',
  copy: 'table',
  settle: 'table',
  'drop-leg': 'table',
  refuse: 'table',
  unguard: 'table',
  'resume-table': 'table',
  fence: 'stack',
  up: 'stack',
  down: 'stack',
  'remove-link': 'stack',
  pause: 'stack',
  resume: 'stack',
  untrack: 'stack',
  ask: 'stack',
  export: 'stack',
  connect: 'stack',
  mark: 'stack',
  checkpoint: 'stack',
  'write-generation': 'stack',
  compare: 'stack',
};

export type MirrorProblem = { readonly code: ProblemCode; readonly detail: string };

/** How a task has ended. A commit that is `done` is applied on this node. */
export type TaskEnd =
  | { readonly kind: 'done' }
  | { readonly kind: 'checked'; readonly reading: LegReading; readonly tookMs: Millis }
  | { readonly kind: 'offered'; readonly pairing: number }
  | ({ readonly kind: 'marked'; readonly era: number } & Written)
  | ({ readonly kind: 'checkpointed' } & Checkpoint & Written)
  | { readonly kind: 'wrote-generation'; readonly generation: Generation }
  | { readonly kind: 'compared'; readonly differing: readonly number[] }
  | ({ readonly kind: 'failed' } & MirrorProblem);

export type LegEvent =
  /** The time, the log or the kernel may have changed. */
  | { readonly kind: 'look' }
  | { readonly kind: 'ended'; readonly lane: Lane; readonly end: TaskEnd }
  /** The other node asks for an export. It is refused unless `role` is `joining` afterwards. */
  | { readonly kind: 'asked' }
  /** Outside of all tasks, a read of the own leg has failed, or has found an old image. */
  | ({ readonly kind: 'unusable' } & MirrorProblem)
  /** The group has stopped, or the other node is about to. The next copy shall not repeat what was written so far. */
  | { readonly kind: 'mark' }
  /** The link of this pairing is not protected as it should be. */
  | { readonly kind: 'replace-link'; readonly pairing: number }
  /** An operator wants the legs compared. */
  | { readonly kind: 'compare' };

/** The steps that precede a stack or an export. The kernel cannot tell how far they have come. */
export type Role =
  | { readonly kind: 'none' }
  /** It has no export, and the log has accepted its `mirror-alone` since. So it may build a stack. */
  | { readonly kind: 'source'; readonly hasGrown: boolean }
  | { readonly kind: 'joining' }
  | { readonly kind: 'joined'; readonly pairing: number };

export type Comparison = {
  /** `unreadable`: the own leg has failed a read soon after `doneBytes`. */
  readonly state: 'running' | 'complete' | 'interrupted' | 'unreadable';
  readonly doneBytes: number;
  readonly differingRegions: number;
  /** The offset of the first one. */
  readonly firstDifference: number | null;
};

/** How long the link has had requests since it had `finished` that many. */
export type Pace = {
  readonly finished: number;
  readonly busyMs: Millis;
  /** The time of the last look. Null: the link was idle then. */
  readonly seenBusyMs: Millis | null;
};

export type LegState = {
  readonly running: Readonly<Record<Lane, Task | null>>;
  /** By lane: after a failure, its next task waits until then. */
  readonly pausedUntilMs: Readonly<Record<Lane, Millis>>;
  readonly role: Role;
  /** A check of the own leg that no commit has used yet. */
  readonly reading: LegReading | null;
  /** The pairing that the other node has exported its leg for. It serves one attempt to connect. */
  readonly offer: number | null;
  /** A mark that is not committed yet. */
  readonly newMark: MarkCommit | null;
  /** When the last mark began, and the count of writes that it covers. Null: no stack exists. */
  readonly lastMark: { readonly atMs: Millis; readonly writes: number | null } | null;
  /** The next mark shall not wait for its time. */
  readonly wantsMark: boolean;
  /** Why the mark must be forgotten. Null: it need not. */
  readonly doubt: string | null;
  /** A check has found an old image, and the log does not know that yet. */
  readonly rollback: { readonly lineage: string; readonly detail: string } | null;
  /** The own leg has failed below the present stack. */
  readonly hasFailed: boolean;
  /** Since when the link has had requests and finished none. Null: it is idle. */
  readonly progress: {
    readonly finished: number;
    readonly isBusy: boolean;
    readonly atMs: Millis;
  } | null;
  /** It begins anew whenever the link has finished enough requests. */
  readonly pace: Pace | null;
  /** Why the present or the last link must be hung up. */
  readonly linkLoss: string | null;
  /** The links since the mirror was last stable, and when the next link, or a stack for it, may be tried. */
  readonly attempts: { readonly count: number; readonly nextMs: Millis };
  /** The copies that could not read the own leg, since the last complete one. */
  readonly unreadableCopies: number;
  readonly comparison: Comparison | null;
  /** The last failure of a task, until a later step has made it pointless. */
  readonly problem: MirrorProblem | null;
};

export const FIRST_LEG_STATE: LegState = {
  running: { link: null, log: null, table: null, stack: null },
  pausedUntilMs: { link: 0, log: 0, table: 0, stack: 0 },
  role: { kind: 'none' },
  reading: null,
  offer: null,
  newMark: null,
  lastMark: null,
  wantsMark: false,
  doubt: null,
  rollback: null,
  hasFailed: false,
  progress: null,
  pace: null,
  linkLoss: null,
  attempts: { count: 0, nextMs: 0 },
  unreadableCopies: 0,
  comparison: null,
  problem: null,
};
