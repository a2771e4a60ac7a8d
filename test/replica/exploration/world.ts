/** The state of the model: the log, and two machines with a data directory each. A move changes a copy of it. */
import type { Command } from '../../../src/cluster/command.ts';
import type { Generation } from '../../../src/cluster/mirror-generation.ts';
import type { Epoch, NodeId } from '../../../src/lib/ids.ts';
import type { Server } from '../../../src/replica/port.ts';
import type { Standing } from '../../../src/replica/situation.ts';
import type { Lane, TaskEnd } from '../../../src/replica/state.ts';
import type { LogId } from '../../tools/exploration/logs.ts';
import type { Core, StateId } from './core.ts';

/** All of it is durable. `wal` has the numbers of the commits. */
export type Data = {
  readonly holds: 'nothing' | 'primary' | 'standby' | 'half-copy';
  readonly wal: readonly number[];
  readonly generation: Generation | null;
};

/** The node whose open login it fits. Null: none, or it is out of date. */
export type Password = NodeId | null;

export type Primary = {
  readonly kind: 'primary';
  phase: 'starting' | 'ready' | 'stopping';
  /** The required pairing goes from the file to the server's processes, and last to its checkpointer. */
  required: number | null;
  loaded: number | null;
  waits: boolean;
  /** The commits that are not acknowledged yet. */
  waiting: readonly number[];
  /** `flushed` counts commits. `isCut`: no packet passes, and the primary does not know. */
  stream: { readonly pairing: number; readonly flushed: number; readonly isCut: boolean } | null;
};

export type Standby = {
  readonly kind: 'standby';
  /** Null: the programs of a copy run. */
  pairing: number | null;
  password: Password;
  hasUpdate: boolean;
  /** A fault has struck its stream, so the owner has a reason to give it up. */
  isTroubled: boolean;
};

/** `promotes`: the start has found a standby before its takeover. */
export type Group = {
  readonly epoch: Epoch;
  readonly phase: 'taking' | 'taken' | 'running' | 'stopping';
  readonly promotes: boolean;
};

/** How far a task has come. `log` is the one for which it was chosen. `end`: the core does not know it yet. */
export type Work = {
  readonly log: LogId | null;
  readonly phase: number;
  readonly end: TaskEnd | null;
};

export type Daemon = {
  state: StateId;
  /** Null: its replica is up to date. */
  lagsAt: LogId | null;
  /** What the port still shows. Null: it shows the truth. */
  oldLook: Server | null;
  isEnding: boolean;
  /** Of the invitation that it has made or received. */
  password: Password;
  work: Record<Lane, Work | null>;
};

export type Machine = {
  readonly node: NodeId;
  isOff: boolean;
  data: Data;
  image: Data | null;
  /** It has got an old image, and no copy since. `passed`: a primary has been launched on that image. */
  restored: 'no' | 'unused' | 'passed';
  isLoginOpen: boolean;
  server: Primary | Standby | null;
  group: Group | null;
  daemon: Daemon | null;
};

export type Message = { readonly to: NodeId; readonly pairing: number } & (
  | { readonly kind: 'invitation'; readonly password: Password }
  | { readonly kind: 'update'; readonly generation: Generation | null }
);

/** How many of these moves a history may still contain. */
export type Budget = {
  writes: number;
  generations: number;
  assigns: number;
  images: number;
  faults: number;
};

export const HARMS = {
  lostCommit: 'P3: a current leg lacks an acknowledged commit',
  lateAcknowledgement: 'P2: an old owner acknowledges a commit that the promoted leg lacks',
  staleServes: 'a server is promoted or launched on a leg that is not the only current one',
  overwritten: 'a copy writes to a leg that the log calls current or stale',
  diverged: 'a standby follows a primary from which it has diverged',
  openLogin: 'the login is open although both legs are current',
  falseRollback: 'a current leg that has got no image lacks the committed generation',
  needless: 'the owner gives up a standby to which nothing has happened',
  stuck: 'the database does not heal',
} as const;
export type Harm = keyof typeof HARMS;

export type World = {
  log: LogId;
  /** Commands and messages whose senders no longer wait. Each arrives at any time, or never. */
  late: readonly Command[];
  mail: readonly Message[];
  readonly machines: readonly [Machine, Machine];
  readonly budget: Budget;
  acknowledged: readonly number[];
  /**
   * Only while an image exists: how many commits were acknowledged when the last generation was written, and when the
   * last committed one was. A restored leg may pass as current if it lacks only later commits.
   */
  covered: {
    readonly generation: Generation | null;
    readonly written: number;
    readonly committed: number;
  };
  harm: Harm | null;
};

export type Scene = {
  readonly core: Core;
  readonly world: World;
  readonly me: Machine;
  readonly other: Machine;
};

export function flipped(scene: Scene): Scene {
  return { ...scene, me: scene.other, other: scene.me };
}

/** What the log really says. */
export function standing({ core, world, me }: Scene): Standing {
  return core.standing(world.log, me.node);
}

export function copyOf(world: World): World {
  const [first, second] = world.machines;
  const machines = [copyOfMachine(first), copyOfMachine(second)] as const;
  return { ...world, machines, budget: { ...world.budget }, harm: null };
}

function copyOfMachine(machine: Machine): Machine {
  const { server, daemon } = machine;
  return {
    ...machine,
    server: server && { ...server },
    daemon: daemon && { ...daemon, work: { ...daemon.work } },
  };
}
