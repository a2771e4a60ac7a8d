/**
 * The real rules, behind caches: `applyEntry`, `standingOf` and `step`. A world holds only the numbers of their states.
 *
 * The time is always 0. So each wait lasts until a move ends it, and no back-off grows.
 */
import { applyEntry } from '../../../src/cluster/apply/apply.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { NodeId } from '../../../src/lib/ids.ts';
import { mapValues } from '../../../src/lib/map.ts';
import { type Situation, type Standing, standingOf } from '../../../src/replica/situation.ts';
import { FIRST_STATE, type ReplicaEvent, type ReplicaState } from '../../../src/replica/state.ts';
import { type Begun, isInVain, step } from '../../../src/replica/step.ts';
import { SHOP, shopMirror } from '../../mirror/mirrored-cluster.ts';
import { type LogId, Logs } from '../../tools/exploration/logs.ts';
import { Interned } from '../../tools/exploration/tables.ts';
import { ValueMap } from '../../tools/exploration/value-map.ts';

export type StateId = number;

/** A negative control replaces a part of this. */
export type Rules = {
  readonly step: typeof step;
  readonly apply: typeof applyEntry;
  /** What the adapter or the runner does wrong. */
  readonly flaw: 'no-checkpoints' | 'no-rewind' | 'login-stays' | 'no-check' | 'no-take' | null;
};

export const REAL: Rules = { step, apply: applyEntry, flaw: null };

export type View = Omit<Situation, 'standing' | 'detectionMs' | 'now'> & {
  readonly node: NodeId;
  readonly log: LogId;
};

type Stepped = {
  readonly state: StateId;
  readonly tasks: readonly Begun[];
  readonly isWorkInVain: boolean;
};

export class Core extends Logs<Standing> {
  readonly rules: Rules;
  readonly #states = new Interned<ReplicaState>();
  readonly #steps = { keys: new ValueMap(), results: [] as Stepped[] };

  constructor(rules: Rules) {
    super({
      apply: rules.apply,
      recordOf: shopMirror,
      standingOf: (state, node) => standingOf(state, SHOP, node),
    });
    this.rules = rules;
  }

  /** States that differ only in their problems, or in the length of a wait, count as one. */
  idOf(state: ReplicaState): StateId {
    const pauses = mapValues(state.pauses, ({ untilMs }) => ({
      untilMs: Math.sign(untilMs),
      failures: 0,
    }));
    const plain: ReplicaState = {
      ...state,
      pauses: pauses as ReplicaState['pauses'],
      joins: FIRST_STATE.joins,
      advanced: state.advanced && { atMs: 0, position: 0 },
      problems: FIRST_STATE.problems,
    };
    return this.#states.add(JSON.stringify(plain), () => plain);
  }

  state(id: StateId): ReplicaState {
    return this.#states.at(id);
  }

  step(id: StateId, event: ReplicaEvent, view: View): Stepped {
    const { keys, results } = this.#steps;
    const at = keys.numberOf([id, event, view]);
    if (at === results.length) {
      const standing = this.standing(view.log, view.node);
      const situation = { ...view, standing, detectionMs: 500, now: 0 };
      const { state, tasks } = this.rules.step(this.state(id), event, situation);
      const isWorkInVain = state.running.work !== null && isInVain(state.running.work, situation);
      results.push({ state: this.idOf(state), tasks, isWorkInVain });
    }
    return assertDefined(results[at], 'a result');
  }
}
