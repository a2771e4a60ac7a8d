/** The state of the model: the log, and two machines with one chunk of data each. A move changes a copy of it. */
import type { Command } from '../../../src/cluster/command.ts';
import type { Generation } from '../../../src/cluster/mirror-generation.ts';
import type { Epoch, NodeId } from '../../../src/lib/ids.ts';
import type { Lane, TaskEnd } from '../../../src/mirror/leg-state.ts';
import type { StackFacts } from '../../../src/mirror/port.ts';
import type { LogId } from '../../tools/exploration/logs.ts';

/** The number under which `Core` keeps the state of one daemon's core. */
export type StateId = number;

/** dm-era's metadata: the present era, and the last one in which the chunk was written. 0: none. */
export type Notes = { readonly era: number; readonly chunkEra: number };
/** `data` is the number of a write. */
export type Content = { readonly data: number; readonly notes: Notes };
export type Part = keyof Content;

export type Disk = {
  /** What a read returns. */
  cached: Content;
  durable: Content;
  /** It is durable at once. */
  generation: Generation | null;
  /** It has got an old image while the log called it current, and has had neither a stack nor a copy since. */
  isRestored: boolean;
  /** A disk that is `failing` works again at some time. */
  health: 'good' | 'failing' | 'dead';
};

export type Image = Readonly<Pick<Disk, 'durable' | 'generation'>>;

/** One request to the table. A write of the notes is durable at once, and makes nothing else durable. */
export type Io =
  | { readonly kind: 'data'; readonly value: number }
  | { readonly kind: 'notes'; readonly value: Notes }
  | { readonly kind: 'flush' };

/** A write of the group with its note and its flush, or what a task needs. A stack does one at a time. */
export type Operation = {
  /** The first one is under way. */
  ios: readonly Io[];
  isOnOwnLeg: boolean;
  isOnOtherLeg: boolean;
  /** A leg has failed it, so it waits for the next table. */
  isHeld: boolean;
  readonly by: 'group' | 'task';
  /** The write that is acknowledged as durable at its end. 0: none. */
  readonly syncs: number;
  readonly beganOnStaleLeg: boolean;
};

type Mutable<T> = { -readonly [Key in keyof T]: T[Key] };

export type Stack = Mutable<
  Omit<StackFacts, 'uncopiedBytes' | 'isSourceUnreadable' | 'isOpen' | 'writes'>
> & {
  uncopied: readonly Part[];
  /** The copy has failed to read the own leg. */
  isUnreadable: boolean;
  operation: Operation | null;
  /** The operation of a task has ended with an error, which that task has not seen yet. */
  hasError: boolean;
  /** The epoch in which the group has opened the top device. */
  openedIn: Epoch | null;
};

export type Export = {
  readonly pairing: number;
  /** `cut`: its connection is dead, and it does not know yet. */
  readonly state: 'listening' | 'connected' | 'cut' | 'ended';
  /** A write that was on its way when the connection died. It may still reach the disk. */
  readonly stray: Io | null;
};

/** How far a task has come. `end`: it has taken effect, and the core does not know yet. */
/** What the kernel reports of a mark or a checkpoint. */
export type Mark =
  | { readonly kind: 'marked'; readonly era: number }
  | { readonly kind: 'checkpointed'; readonly era: number; readonly copiedBytes: number };

export type Work = {
  readonly phase: number;
  readonly command: Command | null;
  /** What the generation of a mark will be. Null: the task writes none. */
  readonly next: Omit<Generation, 'count'> | null;
  /** The result of a mark whose generation is not on all legs yet. */
  readonly marked: (Mark & { readonly generation?: Generation }) | null;
  readonly end: TaskEnd | null;
};

export type Daemon = {
  state: StateId;
  /** Null: its replica is up to date. */
  lagsAt: LogId | null;
  /** It sees nothing, but the tasks that it has begun go on. */
  isFrozen: boolean;
  isEnding: boolean;
  /** The other node's question for an export. `forsaken`: that node no longer waits for the answer. */
  question: 'none' | 'awaited' | 'forsaken';
  work: Record<Lane, Work | null>;
};

export type Machine = {
  readonly node: NodeId;
  readonly disk: Disk;
  image: Image | null;
  stack: Stack | null;
  link: { readonly pairing: number; readonly isOpen: boolean } | null;
  export: Export | null;
  daemon: Daemon | null;
  /** The last daemon has ended, but one of its threads waits for the stack's operation. No next one can start. */
  isStuck: boolean;
};

/** How many of these moves a history may still contain. */
export type Budget = {
  writes: number;
  marks: number;
  assigns: number;
  images: number;
  faults: number;
};

export const HARMS = {
  lostWrite: 'P3: a current leg lacks an acknowledged write',
  lateWrite: 'P2: a write of an old owner has reached the current leg',
  lateAcknowledgement: 'P2: a write that began after the takeover is acknowledged',
  staleServes: 'a stale leg serves',
  leftOut: 'the table leaves out a current leg',
  unequal: 'the legs differ although they are paired and quiet',
  spoiled: 'a copy writes to a leg that the log still offers as stale',
  falseRollback: 'the log calls a leg rolled back that has got no image',
  misuse: 'a task breaks the contract of the port or of the runner',
  stuck: 'the mirror does not heal',
} as const;
export type Harm = keyof typeof HARMS;

export type World = {
  log: LogId;
  /** Commands whose senders no longer wait. Each lands at any time, or never. */
  late: readonly Command[];
  readonly machines: readonly [Machine, Machine];
  readonly budget: Budget;
  /** The number of the newest write, and of the newest one whose flush is acknowledged. */
  written: number;
  acknowledged: number;
  /**
   * Only while an image exists. `written`: the last generation, and `acknowledged` at that time. `committed`: the same
   * number for the last one that the log has. A restored leg may pass as current if it lacks only later writes.
   */
  covered: {
    readonly written: { readonly generation: Generation; readonly acknowledged: number } | null;
    readonly committed: number | null;
  };
  /** What the last move has done. */
  harm: Harm | null;
};

export function otherOf({ machines }: World, machine: Machine): Machine {
  return machines[0] === machine ? machines[1] : machines[0];
}

export function copyOf(world: World): World {
  const [first, second] = world.machines;
  const machines = [copyOfMachine(first), copyOfMachine(second)] as const;
  return { ...world, machines, budget: { ...world.budget }, harm: null };
}

function copyOfMachine(machine: Machine): Machine {
  const { disk, stack, daemon } = machine;
  return {
    ...machine,
    disk: { ...disk },
    stack: stack && { ...stack, operation: stack.operation && { ...stack.operation } },
    daemon: daemon && { ...daemon, work: { ...daemon.work } },
  };
}
