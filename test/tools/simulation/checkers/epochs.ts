/**
 * Every retry backs off, so one fault costs a group only a few epochs. The count begins again when a fault begins or
 * ends, and when an operator gives a command. It covers one minute, because a group that keeps failing gets more tries.
 *
 * Reference: src/planner/README.md, "Every retry backs off".
 */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Millis } from '../../../../src/lib/ids.ts';
import { mostEpochsOfOneFault } from '../../epoch-bound.ts';
import type { Report } from './report.ts';

const WINDOW_MS: Millis = 60_000;
const COMMANDS: readonly HistoryEntry['event'][] = ['mode', 'defined'];

export class EpochChecker {
  readonly #report: Report;
  /** By group: when each epoch since the last cause began. */
  readonly #beganMs = new Map<string, readonly Millis[]>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** A fault has begun or ended. */
  newCause(): void {
    this.#beganMs.clear();
  }

  committed(line: HistoryEntry, { now, nodes }: { now: Millis; nodes: number }): void {
    const { event, group, node, reason, detail } = line;
    const isMove =
      event === 'released' && reason === 'move' && !/^by (the |failback|to )/.test(detail);
    const isCleanup = event === 'forgotten' && !detail.endsWith('by expiry');
    if (COMMANDS.includes(event) || isMove || isCleanup) this.newCause();
    if (event !== 'assigned' || group === null) return;
    const recent = (this.#beganMs.get(group) ?? []).filter((atMs) => atMs > now - WINDOW_MS);
    this.#beganMs.set(group, [...recent, now]);
    if (recent.length < mostEpochsOfOneFault(nodes)) return;
    const words = `${group} has had ${recent.length + 1} epochs in a minute, without a new fault`;
    this.#report('few epochs', node ?? 'world', words);
  }
}
