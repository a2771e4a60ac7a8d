/**
 * The real rules, behind caches: `applyEntry`, `standingOf` and `step`. A world holds only the numbers of their states.
 *
 * The time is always 0. So each wait lasts until the move "time passes", and the back-off does not grow.
 */
import { applyEntry } from '../../../src/cluster/apply/apply.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { NodeId } from '../../../src/lib/ids.ts';
import { mapValues } from '../../../src/lib/map.ts';
import { isServing, step } from '../../../src/mirror/leg-run.ts';
import type { LegEvent, LegState, Task } from '../../../src/mirror/leg-state.ts';
import { nextReleaseStep } from '../../../src/mirror/release.ts';
import { type Situation, type Standing, standingOf } from '../../../src/mirror/situation.ts';
import { type LogId, Logs } from '../../tools/exploration/logs.ts';
import { Interned } from '../../tools/exploration/tables.ts';
import { ValueMap } from '../../tools/exploration/value-map.ts';
import { SHOP, shopMirror } from '../mirrored-cluster.ts';
import type { StateId } from './world.ts';

/** A negative control replaces a part of this. */
export type Rules = {
  readonly step: typeof step;
  readonly apply: typeof applyEntry;
  readonly release: typeof nextReleaseStep;
  /** What the kernel does wrong. */
  readonly flaw:
    | 'no-hold'
    | 'no-flush'
    | 'half-plan'
    | 'no-guard'
    | 'generation-without-link'
    | null;
};

export const REAL: Rules = { step, apply: applyEntry, release: nextReleaseStep, flaw: null };
export const DETECTION_MS = 500;

type Stepped = {
  readonly state: StateId;
  readonly tasks: readonly Task[];
  readonly isServing: boolean;
};
export type View = Pick<Situation, 'facts' | 'peer' | 'demand'> & {
  readonly node: NodeId;
  readonly log: LogId;
};

export class Core extends Logs<Standing> {
  readonly rules: Rules;
  readonly #states = new Interned<LegState>();
  readonly #steps = { keys: new ValueMap(), results: [] as Stepped[] };

  constructor(rules: Rules) {
    super({
      apply: rules.apply,
      recordOf: shopMirror,
      standingOf: (state, node) => assertDefined(standingOf(state, SHOP, node), 'a standing'),
    });
    this.rules = rules;
  }

  /** States that differ only in texts, or in the length of a wait, count as one. */
  idOf(state: LegState): StateId {
    const plain: LegState = {
      ...state,
      pausedUntilMs: mapValues(state.pausedUntilMs, Math.sign) as LegState['pausedUntilMs'],
      attempts: { count: 0, nextMs: Math.sign(state.attempts.nextMs) },
      unreadableCopies: 0,
      lastMark: state.lastMark && { atMs: state.lastMark.atMs, writes: null },
      doubt: state.doubt === null ? null : 'a doubt',
      rollback: state.rollback && { ...state.rollback, detail: 'an old image' },
      linkLoss: state.linkLoss === null ? null : 'a loss',
      problem: null,
    };
    return this.#states.add(JSON.stringify(plain), () => plain);
  }

  state(id: StateId): LegState {
    return this.#states.at(id);
  }

  step(id: StateId, event: LegEvent, view: View): Stepped {
    const { keys, results } = this.#steps;
    const at = keys.numberOf([id, event, view]);
    if (at === results.length) {
      const { facts, peer, demand } = view;
      const standing = this.standing(view.log, view.node);
      const situation = {
        standing,
        facts,
        peer,
        demand,
        stallsGroup: false,
        detectionMs: DETECTION_MS,
        now: 0,
      };
      const { state, tasks } = this.rules.step(this.state(id), event, situation);
      results.push({ state: this.idOf(state), tasks, isServing: isServing(state, situation) });
    }
    return assertDefined(results[at], 'a result');
  }
}
