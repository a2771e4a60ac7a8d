/** The search of a mirror: its first world, and what follows each move. */
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { isEqual } from '../../../src/lib/equal.ts';
import { applyAll } from '../../cluster/a-cluster.ts';
import { PairSearch } from '../../tools/exploration/pair-search.ts';
import { created, createdV2, shopMirror, upgrade } from '../mirrored-cluster.ts';
import { harmsAt, isHealed } from './checks.ts';
import { Core, type Rules } from './core.ts';
import type { Scene } from './kernel.ts';
import { type Fault, MOVES, type Move } from './moves.ts';
import { newDaemon, tell } from './runner.ts';
import { type Budget, copyOf, HARMS, type Harm, type Machine, type World } from './world.ts';

export type Scope = Readonly<Budget> & {
  /**
   * - `created`: the disks are new, and nobody owns the group.
   * - `paired`: n1 serves, and both legs are current.
   * - `formatted`: after `paired`, both disks got an image. Then came a write, and the eras began again on n2.
   * - `upgraded`: like `paired`, but from feature level 2, and with new daemons. There is no generation yet.
   */
  readonly start: 'created' | 'paired' | 'formatted' | 'upgraded';
  readonly kinds: readonly Fault[];
};

const BEFORE_FORMATTED = [
  ['a mark or a checkpoint is due', 0],
  ['an image of the disk is taken', 0],
  ['an image of the disk is taken', 1],
  ['the group writes and flushes', 0],
  ['an operator asks for a full copy, and the planner gives it the group', 1],
] as const;

export class Explorer extends PairSearch<Harm, World, Scene> {
  protected readonly first: World;
  readonly #core: Core;

  constructor({ start, kinds, ...budget }: Scope, rules: Rules) {
    super({ moves: MOVES, budget, kinds, harms: HARMS });
    this.#core = new Core(rules);
    const first = this.#created(
      budget,
      start === 'upgraded' ? applyAll(created, upgrade) : createdV2,
    );
    const settled = start === 'created' ? first : this.followSchedule(first);
    if (start === 'formatted') this.first = BEFORE_FORMATTED.reduce(this.settleAfter, settled);
    else this.first = start === 'upgraded' ? this.#withoutGenerations(settled) : settled;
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
    for (const scene of this.scenesOf(world)) tell(scene);
    return world;
  }

  protected copyOf = copyOf;
  protected harmsAt = harmsAt;
  protected isHealed = isHealed;

  protected settle(after: readonly [Scene, Scene]): void {
    const [{ world }] = after;
    if (world.late.length > 0) world.late = world.late.filter((late) => this.#mayLand(world, late));
    for (const scene of after) tell(scene);
    for (const scene of after) this.#keepBooks(scene);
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

  protected scenesOf(world: World): [Scene, Scene] {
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
    for (const scene of this.scenesOf(world)) tell(scene);
    return world;
  }

  protected describe({ core, me: { node, daemon } }: Scene, { name, lane }: Move): string {
    const task = lane && daemon && core.state(daemon.state).running[lane];
    return `${node}: ${name}${task ? ` ${task.kind}` : ''}`;
  }
}
