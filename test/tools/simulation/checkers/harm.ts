/**
 * A history with hiccups only has no kill, no restart, no new epoch and no reset. One step is allowed: the orderly stop
 * of an application that is wedged. A kill that follows shows that the stop has not had its full time.
 *
 * Reference: src/README.md, "Slow is not dead".
 */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Ending } from '../ledger.ts';
import type { Report } from './report.ts';

const MOVES: readonly HistoryEntry['event'][] = ['released', 'assigned', 'volume-expelled'];

export class HarmChecker {
  /** No real fault has struck, or will strike while this holds. */
  isWatching = false;
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = (...what) => {
      if (this.isWatching) report(...what);
    };
  }

  applicationEnded(node: string, group: string, how: Ending, isWedged: boolean): void {
    if (how === 'killed') this.#report('no needless kill', node, `${group}/app is killed`);
    else if (!isWedged) this.#report('no needless restart', node, `${group}/app has ${how}`);
  }

  committed({ event, group, volume, node, detail }: HistoryEntry): void {
    if (MOVES.includes(event))
      this.#report('no needless move', node ?? 'world', `${volume ?? group} ${event} ${detail}`);
  }

  reset(node: string, cause: string): void {
    this.#report('no needless reset', node, cause);
  }
}
