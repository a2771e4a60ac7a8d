/**
 * Searches a model of two machines. It visits each world within a budget, breadth first. Then it follows the fair
 * schedule from each of them to its end. A subclass supplies the model.
 */
import { assertDefined } from '../../../src/lib/assert.ts';
import { ValueMap } from './value-map.ts';

/**
 * A `fair` move happens sooner or later, and a `free` one may never happen. Each other move uses up the part of the
 * budget that its kind names, or else one of the `faults`. The first fair move that is possible is the fair schedule.
 */
export type Move<Scene, Kind extends string = string> = {
  readonly name: string;
  readonly kind: 'fair' | 'free' | Kind;
  /** Changes nothing. It spares the copy of the world for most moves that are not possible. */
  readonly when: (scene: Scene) => boolean;
  /** False: it is not possible after all. */
  readonly make: (scene: Scene) => unknown;
};

/** `story` is a shortest history that ends in harm, with that harm as its last line. */
export type Result = { readonly worlds: number; readonly story: readonly string[] | null };

type Budget = Record<string, number>;

type Options<Scene, Harm extends string> = {
  readonly moves: readonly Move<Scene>[];
  readonly budget: Readonly<Budget>;
  /** The kinds of faults that may happen. */
  readonly kinds: readonly string[];
  readonly harms: Readonly<Record<Harm | 'stuck', string>>;
};

/** A move on one of the two machines. */
type Turn<Scene> = {
  readonly move: Move<Scene>;
  readonly at: 0 | 1;
  readonly costs: string | null;
};

/** A scene is a world as one of its machines has it. A world's `harm` is what the last move has done. */
export abstract class PairSearch<
  Harm extends string,
  World extends { readonly budget: Budget; readonly harm: Harm | null },
  Scene extends { readonly world: World },
> {
  protected abstract readonly first: World;
  readonly #turns: readonly Turn<Scene>[];
  readonly #moves: readonly Move<Scene>[];
  readonly #harms: Options<Scene, Harm>['harms'];
  readonly #numbers = new ValueMap();
  /** By the number of a world: where it was first reached from, and by which turn. */
  readonly #parents: number[] = [];
  readonly #arrivals: Turn<Scene>[] = [];
  /** By the number of a world: the next one on the fair schedule, or itself. */
  readonly #successors: number[] = [];
  readonly #isHealed: boolean[] = [];

  constructor({ moves, budget, kinds, harms }: Options<Scene, Harm>) {
    this.#moves = moves;
    this.#harms = harms;
    this.#turns = moves.flatMap((move) => {
      const { kind } = move;
      const both = (costs: string | null) => ([0, 1] as const).map((at) => ({ move, at, costs }));
      if (kind === 'fair' || kind === 'free') return both(null);
      if (kind in budget) return both(kind);
      return kinds.includes(kind) ? both('faults') : [];
    });
  }

  protected abstract scenesOf(world: World): readonly [Scene, Scene];
  protected abstract copyOf(world: World): World;
  /** Follows each move, so that each daemon looks at what has changed. */
  protected abstract settle(scenes: readonly [Scene, Scene]): void;
  protected abstract harmsAt(scene: Scene): readonly Harm[];
  protected abstract isHealed(scene: Scene): boolean;
  /** The line of a story for a move that is about to be made. */
  protected abstract describe(scene: Scene, move: Move<Scene>): string;

  /** @param wanted the only harm that counts, for a negative control */
  run(wanted?: Harm | 'stuck'): Result {
    const story = this.#search(wanted) ?? (wanted && wanted !== 'stuck' ? null : this.#findStuck());
    return { worlds: this.#parents.length, story };
  }

  #search(wanted: Harm | 'stuck' | undefined): readonly string[] | null {
    this.#parents.push(this.#numbers.numberOf(this.first));
    let number = 0;
    for (let level = [this.first]; level.length > 0;) {
      const nextLevel: World[] = [];
      for (const world of level) {
        const scenes = this.scenesOf(world);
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
          const harms = [next.harm, ...this.scenesOf(next).flatMap((scene) => this.harmsAt(scene))];
          const harm = harms.find((each) => each !== null && each === (wanted ?? each));
          if (harm) return [...this.#replay(found).story, this.#harms[harm]];
        }
        this.#successors.push(successor ?? number);
        this.#isHealed.push(scenes.every((scene) => this.isHealed(scene)));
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
      this.followSchedule(world, story);
      return [...story, this.#harms.stuck];
    }
    return null;
  }

  /** Null: the move is not possible. */
  #after(scenes: readonly [Scene, Scene], { move, at, costs }: Turn<Scene>): World | null {
    const before = scenes[at];
    if ((costs !== null && before.world.budget[costs] === 0) || !move.when(before)) return null;
    const world = this.copyOf(before.world);
    const after = this.scenesOf(world);
    if (move.make(after[at]) === false) return null;
    if (costs !== null) world.budget[costs] = (world.budget[costs] ?? 0) - 1;
    this.settle(after);
    return world;
  }

  /** Makes a move that costs nothing, and follows the fair schedule. */
  protected readonly settleAfter = (world: World, [name, at]: readonly [string, 0 | 1]): World => {
    const move = assertDefined(
      this.#moves.find((each) => each.name === name),
      name,
    );
    return this.followSchedule(this.#tell(world, { move, at, costs: null }, []));
  };

  /** Until nothing is left to do, or a world comes again. */
  protected followSchedule(first: World, story: string[] = []): World {
    const seen = new ValueMap();
    let world = first;
    for (let count = 0; seen.numberOf(world) === count; count += 1) {
      const scenes = this.scenesOf(world);
      const turn = this.#turns.find(
        (each) => each.move.kind === 'fair' && this.#after(scenes, each),
      );
      if (turn !== undefined) world = this.#tell(world, turn, story);
    }
    return world;
  }

  #replay(last: number): { world: World; story: string[] } {
    const turns: Turn<Scene>[] = [];
    for (let at = last; at > 0; at = this.#parents[at] ?? 0)
      turns.unshift(assertDefined(this.#arrivals[at - 1], 'a turn'));
    const story: string[] = [];
    const world = turns.reduce((before, turn) => this.#tell(before, turn, story), this.first);
    return { world, story };
  }

  #tell(world: World, turn: Turn<Scene>, story: string[]): World {
    const scenes = this.scenesOf(world);
    story.push(this.describe(scenes[turn.at], turn.move));
    return assertDefined(this.#after(scenes, turn), 'the same move');
  }
}
