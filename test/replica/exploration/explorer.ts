/** The search of a replicated database: its first world, and what follows each move. */
import type { Command } from '../../../src/cluster/command.ts';
import { isEqual } from '../../../src/lib/equal.ts';
import { PairSearch } from '../../tools/exploration/pair-search.ts';
import { created } from '../replicated-cluster.ts';
import { harmsAt, isHealed } from './checks.ts';
import { Core, type Rules } from './core.ts';
import { type Fault, MOVES, type Move } from './moves.ts';
import { acknowledge } from './postgresql.ts';
import { newDaemon, stateOf, tell } from './runner.ts';
import {
  type Budget,
  copyOf,
  type Data,
  HARMS,
  type Harm,
  type Machine,
  type Scene,
  standing,
  type World,
} from './world.ts';

export type Scope = Readonly<Budget> & {
  /** `created`: n1 has the first data, and nobody owns the group. `paired`: n1 serves, and both legs are current. */
  readonly start: 'created' | 'paired';
  readonly kinds: readonly Fault[];
};

export class Explorer extends PairSearch<Harm, World, Scene> {
  protected readonly first: World;
  protected copyOf = copyOf;
  protected harmsAt = harmsAt;
  protected isHealed = isHealed;
  readonly #core: Core;

  constructor({ start, kinds, ...budget }: Scope, rules: Rules) {
    super({ moves: MOVES, budget, kinds, harms: HARMS });
    this.#core = new Core(rules);
    const first: World = {
      log: this.#core.logOf(created),
      late: [],
      mail: [],
      machines: [this.#machine('n1', 'primary'), this.#machine('n2', 'nothing')],
      budget,
      acknowledged: [],
      covered: { generation: null, written: 0, committed: 0 },
      harm: null,
    };
    this.first = start === 'created' ? first : this.followSchedule(first);
  }

  protected scenesOf(world: World): [Scene, Scene] {
    const [first, second] = world.machines;
    return [
      { core: this.#core, world, me: first, other: second },
      { core: this.#core, world, me: second, other: first },
    ];
  }

  protected settle(scenes: readonly [Scene, Scene]): void {
    const [{ world }] = scenes;
    if (world.late.length > 0) world.late = world.late.filter((late) => this.#mayLand(world, late));
    for (const scene of scenes) acknowledge(scene);
    for (const scene of scenes) tell(scene);
    const { generation, written } = world.covered;
    if (generation !== null && isEqual(generation, standing(scenes[0]).generation))
      world.covered = { generation: null, written, committed: written };
  }

  protected describe(scene: Scene, { name, lane }: Move): string {
    const task = lane && stateOf(scene).running[lane];
    return `${scene.me.node}: ${name}${task ? ` ${task.kind}` : ''}`;
  }

  /** Without this, each command that can never be accepted again would double the worlds. */
  #mayLand({ log }: World, command: Command): boolean {
    const { epoch } = this.#core.standing(log, 'n1');
    if (command.kind === 'mirror-alone' && command.expectedEpoch === epoch) return true;
    return this.#core.commit(log, command) !== 'refused';
  }

  #machine(node: string, holds: Data['holds']): Machine {
    return {
      node,
      isOff: false,
      data: { holds, wal: [], generation: null },
      image: null,
      restored: 'no',
      isLoginOpen: false,
      server: null,
      group: null,
      daemon: newDaemon(this.#core),
    };
  }
}
