/** The committed states of a search of the nodes n1 and n2, and `applyEntry` behind a cache. */
import type { applyEntry } from '../../../src/cluster/apply/apply.ts';
import type { Command } from '../../../src/cluster/command.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import type { NodeId } from '../../../src/lib/ids.ts';
import type { ProblemCode } from '../../../src/lib/problems.ts';
import { Interned } from './tables.ts';
import { ValueMap } from './value-map.ts';

/** The number under which `Logs` keeps a cluster state. */
export type LogId = number;

type Options<Standing> = {
  readonly apply: typeof applyEntry;
  /** States with the same record and the same standings count as one. */
  readonly recordOf: (state: ClusterState) => unknown;
  readonly standingOf: (state: ClusterState, node: NodeId) => Standing;
};

type Log<Standing> = { readonly state: ClusterState; readonly standings: Record<NodeId, Standing> };

export class Logs<Standing> {
  readonly #options: Options<Standing>;
  readonly #logs = new Interned<Log<Standing>>();
  readonly #commits = { keys: new ValueMap(), results: [] as (LogId | ProblemCode)[] };

  constructor(options: Options<Standing>) {
    this.#options = options;
  }

  logOf(state: ClusterState): LogId {
    const { recordOf, standingOf } = this.#options;
    const standings = { n1: standingOf(state, 'n1'), n2: standingOf(state, 'n2') };
    const key = JSON.stringify([recordOf(state), standings]);
    return this.#logs.add(key, () => ({ state, standings }));
  }

  cluster(log: LogId): ClusterState {
    return this.#logs.at(log).state;
  }

  standing(log: LogId, node: NodeId): Standing {
    return assertDefined(this.#logs.at(log).standings[node], node);
  }

  commit(log: LogId, command: Command): LogId | 'refused' {
    const outcome = this.outcomeOf(log, command);
    return typeof outcome === 'number' ? outcome : 'refused';
  }

  /** The next log, or the code of the refusal. */
  outcomeOf(log: LogId, command: Command): LogId | ProblemCode {
    const { keys, results } = this.#commits;
    const at = keys.numberOf([log, command]);
    if (at === results.length) {
      const { state, outcome } = this.#options.apply(this.cluster(log), 1, { command });
      results.push(outcome.ok ? this.logOf(state) : outcome.code);
    }
    return assertDefined(results[at], 'a result');
  }
}
