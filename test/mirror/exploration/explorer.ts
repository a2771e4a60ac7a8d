/** Visits each world of a scope, breadth first. Then it follows the fair schedule from each of them to its end. */
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { isEqual } from '../../../src/lib/equal.ts';
import { applyAll } from '../../cluster/a-cluster.ts';
import { created, createdV2, shopMirror, upgrade } from '../mirrored-cluster.ts';
import { harmsAt, isHealed } from './checks.ts';
import { Core, type Rules } from './core.ts';
import type { Scene } from './kernel.ts';
import { type Fault, MOVES, type Move } from './moves.ts';
import { newDaemon, tell } from './runner.ts';
import { ValueMap } from './value-map.ts';
import { type Budget, copyOf, HARMS, type Harm, type Machine, type World } from './world.ts';

export type Scope = Readonly<Budget> & {
  /**
   * - `created`: the disks are new, and nobody owns the group.
   * - `paired`: n1 serves, and both legs are current.
   * - `formatted`: after `paired`, both disks got an image. Then came a write, and the eras began again on n2.
   * - `upgraded`: like `paired`, but as release 0.2.0 has left it, and with new daemons. There is no generation yet.
   */
  readonly start: 'created' | 'paired' | 'formatted' | 'upgraded';
  readonly kinds: readonly Fault[];
};

/** `story` is a shortest history that ends in harm, with that harm as its last line. */
export type Result = { readonly worlds: number; readonly story: readonly string[] | null };

/** A move on one of the two machines. */
type Turn = { readonly move: Move; readonly at: 0 | 1; readonly costs: keyof Budget | null };

const BEFORE_FORMATTED = [
  ['a mark or a checkpoint is due', 0],
  ['an image of the disk is taken', 0],
  ['an image of the disk is taken', 1],
  ['the group writes and flushes', 0],
  ['an operator asks for a full copy, and the planner gives it the group', 1],
] as const;

export class Explorer {
  readonly #core: Core;
  readonly #turns: readonly Turn[];
  readonly #first: World;
  readonly #numbers = new ValueMap();
  /** By the number of a world: where it was first reached from, and by which turn. */
  readonly #parents: number[] = [];
  readonly #arrivals: Turn[] = [];
  /** By the number of a world: the next one on the fair schedule, or itself. */
  readonly #successors: number[] = [];
  readonly #isHealed: boolean[] = [];

  constructor({ start, kinds, ...budget }: Scope, rules: Rules) {
    this.#core = new Core(rules);
    this.#turns = MOVES.flatMap((move) => turnsOf(move, kinds));
    const first = this.#created(
      budget,
      start === 'upgraded' ? applyAll(created, upgrade) : createdV2,
    );
    const settled = start === 'created' ? first : this.#followSchedule(first, []);
    if (start === 'formatted') this.#first = BEFORE_FORMATTED.reduce(this.#settleAfter, settled);
    else this.#first = start === 'upgraded' ? this.#withoutGenerations(settled) : settled;
  }

  #withoutGenerations(settled: World): World {
    const world = copyOf(settled);
    const state = this.#core.cluster(world.log);
    const { generation: _, markGeneration: __, ...mirror } = shopMirror(state);
    world.log = this.#core.logOf({ ...state, mirrors: { 'shop/mirror': mirror } });
    for (const machine of world.machines) {
      machine.disk.generation = null;
      machine.daemon = newDaemon(this.#core);
    }
    for (const scene of this.#scenesOf(world)) tell(scene);
    return world;
  }

  /** Makes a move that costs nothing, and follows the fair schedule. */
  readonly #settleAfter = (world: World, [name, at]: readonly [string, 0 | 1]): World => {
    const move = assertDefined(
      MOVES.find((each) => each.name === name),
      name,
    );
    return this.#followSchedule(this.#tell(world, { move, at, costs: null }, []), []);
  };

  /** @param wanted the only harm that counts, for a negative control */
  run(wanted?: Harm): Result {
    const story = this.#search(wanted) ?? (wanted && wanted !== 'stuck' ? null : this.#findStuck());
    return { worlds: this.#parents.length, story };
  }

  #search(wanted: Harm | undefined): readonly string[] | null {
    this.#parents.push(this.#numbers.numberOf(this.#first));
    let number = 0;
    for (let level = [this.#first]; level.length > 0;) {
      const nextLevel: World[] = [];
      for (const world of level) {
        const scenes = this.#scenesOf(world);
        let successor: number | null = null;
        for (const turn of this.#turns) {
          const next = this.#after(scenes, turn);
          if (next === null) continue;
          const found = this.#numbers.numberOf(next);
          if (turn.move.kind === 'fair') successor ??= found;
          if (found < this.#parents.length) continue;
          this.#parents.push(number);
          this.#arrivals[found - 1] = turn;
          nextLevel.push(next);
          const harms = [next.harm, ...this.#scenesOf(next).flatMap(harmsAt)];
          const harm = harms.find((each) => each !== null && each === (wanted ?? each));
          if (harm) return [...this.#replay(found).story, HARMS[harm]];
        }
        this.#successors.push(successor ?? number);
        this.#isHealed.push(scenes.every(isHealed));
        number += 1;
      }
      level = nextLevel;
    }
    return null;
  }

  /** The schedule ends in a cycle, mostly of one world. Each world of that cycle must be healed. */
  #findStuck(): readonly string[] | null {
    const successorOf = (number: number) => this.#successors[number] ?? number;
    const walkOf = new Int32Array(this.#successors.length).fill(-1);
    for (let start = 0; start < walkOf.length; start += 1) {
      let at = start;
      for (; walkOf[at] === -1; at = successorOf(at)) walkOf[at] = start;
      if (walkOf[at] !== start) continue;
      const cycle = [at];
      for (let next = successorOf(at); next !== at; next = successorOf(next)) cycle.push(next);
      if (cycle.every((number) => this.#isHealed[number])) continue;
      const { world, story } = this.#replay(start);
      story.push('from now on, the schedule is fair');
      this.#followSchedule(world, story);
      return [...story, HARMS.stuck];
    }
    return null;
  }

  /** Null: the move is not possible. Afterwards, each daemon has looked at what has changed. */
  #after(scenes: readonly [Scene, Scene], { move, at, costs }: Turn): World | null {
    const before = scenes[at];
    if ((costs !== null && before.world.budget[costs] === 0) || !move.when(before)) return null;
    const world = copyOf(before.world);
    const after = this.#scenesOf(world);
    if (move.make(after[at]) === false) return null;
    if (costs !== null) world.budget[costs] -= 1;
    if (world.late.length > 0) world.late = world.late.filter((late) => this.#mayLand(world, late));
    for (const scene of after) tell(scene);
    for (const scene of after) this.#keepBooks(scene);
    return world;
  }

  /** Updates what only the checks know. */
  #keepBooks(scene: Scene): void {
    const { world, me } = scene;
    me.disk.isRestored &&= me.stack === null && me.export === null;
    const { written } = world.covered;
    if (
      written !== null &&
      isEqual(written.generation, this.#core.standing(world.log, me.node).generation)
    )
      world.covered = { written: null, committed: written.acknowledged };
  }

  /** Without this, each command that can never be accepted again would double the worlds. */
  #mayLand({ log }: World, command: Command): boolean {
    const { epoch, pairings } = this.#core.standing(log, 'n1');
    if (command.kind === 'mirror-alone' && command.expectedEpoch === epoch) return true;
    if (command.kind === 'mirror-join' && command.pairing > pairings) return true;
    return this.#core.commit(log, command) !== 'refused';
  }

  #scenesOf(world: World): [Scene, Scene] {
    const core = this.#core;
    return [
      { core, world, me: world.machines[0] },
      { core, world, me: world.machines[1] },
    ];
  }

  #created(budget: Budget, state: ClusterState): World {
    const machine = (node: string, data: number): Machine => {
      const content = { data, notes: { era: 0, chunkEra: 0 } };
      const disk = {
        cached: content,
        durable: content,
        generation: null,
        isRestored: false,
        health: 'good',
      } as const;
      return {
        node,
        disk: { ...disk },
        image: null,
        stack: null,
        link: null,
        export: null,
        daemon: newDaemon(this.#core),
        isStuck: false,
      };
    };
    // New disks differ.
    const machines = [machine('n1', 1), machine('n2', 0)] as const;
    const log = this.#core.logOf(state);
    const world = {
      log,
      late: [],
      machines,
      budget,
      written: 1,
      acknowledged: 0,
      covered: { written: null, committed: null },
      harm: null,
    };
    for (const scene of this.#scenesOf(world)) tell(scene);
    return world;
  }

  /** Until nothing is left to do, or a world comes again. */
  #followSchedule(first: World, story: string[]): World {
    const seen = new ValueMap();
    let world = first;
    for (let count = 0; seen.numberOf(world) === count; count += 1) {
      const scenes = this.#scenesOf(world);
      const turn = this.#turns.find(
        (each) => each.move.kind === 'fair' && this.#after(scenes, each),
      );
      if (turn !== undefined) world = this.#tell(world, turn, story);
    }
    return world;
  }

  #replay(last: number): { world: World; story: string[] } {
    const turns: Turn[] = [];
    for (let at = last; at > 0; at = this.#parents[at] ?? 0)
      turns.unshift(assertDefined(this.#arrivals[at - 1], 'a turn'));
    const story: string[] = [];
    const world = turns.reduce((before, turn) => this.#tell(before, turn, story), this.#first);
    return { world, story };
  }

  #tell(world: World, turn: Turn, story: string[]): World {
    const { name, lane } = turn.move;
    const { node, daemon } = world.machines[turn.at];
    const task = lane && daemon && this.#core.state(daemon.state).running[lane];
    story.push(`${node}: ${name}${task ? ` ${task.kind}` : ''}`);
    return assertDefined(this.#after(this.#scenesOf(world), turn), 'the same move');
  }
}

function turnsOf(move: Move, kinds: readonly Fault[]): readonly Turn[] {
  const { kind } = move;
  const both = (costs: Turn['costs']) => ([0, 1] as const).map((at) => ({ move, at, costs }));
  if (kind === 'fair' || kind === 'free') return both(null);
  if (kind === 'writes' || kind === 'marks' || kind === 'assigns' || kind === 'images')
    return both(kind);
  return kinds.includes(kind) ? both('faults') : [];
}
