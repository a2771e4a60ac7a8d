/**
 * What P4 and P5 excuse on an owner that voters have reported dark (docs/reference/guarantees.md).
 *
 * - A machine that was frozen, or whose daemon stalled, is excused until it has run for 1.5 detection times.
 *   If a reporter's daemon does not run, that time counts from any reporter's mark.
 *   Its lease ends the excuse in any case.
 * - A new daemon knows nothing of the guarantee. It may serve for the rest of the lease that it has inherited.
 * - Its groups are excused only after a new owner has asked for their address in vain.
 * - P5: the applications of a group that starts or stops are excused until the hard expiry. Its addresses are not.
 */
import type { Millis } from '../../../src/lib/ids.ts';
import type { Daemon, Machine } from './machine.ts';

const LEARNS_WITHIN_DETECTIONS = 1.5;

/** `hostMs` is on the owner's clock, which may stand still. `toldMs`: when the owner read its first mark since. */
type Report = {
  atMs: Millis;
  hostMs: Millis;
  toldMs: Millis;
  voter: Machine;
  daemon: Daemon | null;
};

export class DarkExcuse {
  readonly #machine: Machine;
  /** The reports whose lease may still run. */
  #reports: Report[] = [];
  readonly #unanswered = new Set<string>();
  #ranAgainMs: Millis = -Infinity;
  #startedMs: Millis = -Infinity;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  reportedBy(voter: Machine): void {
    if (this.#current().length === 0) this.#unanswered.clear();
    const { cluster, hostNow: hostMs } = this.#machine;
    const atMs = cluster.clock.now();
    this.#reports.push({ atMs, hostMs, toldMs: Infinity, voter, daemon: voter.daemon });
  }

  markedBy(node: string): void {
    if (!this.#current().some(({ voter }) => voter.name === node)) return;
    const now = this.#machine.cluster.clock.now();
    for (const report of this.#reports) report.toldMs = Math.min(report.toldMs, now);
  }

  unanswered(group: string): void {
    this.#unanswered.add(group);
  }

  /** Call it just before a thaw, or the end of a slowness. */
  runsAgain(): void {
    this.#ranAgainMs = this.#hinderedMs;
  }

  daemonStarts(): void {
    this.#startedMs = this.#machine.cluster.clock.now();
  }

  /** The next boot inherits no excuse. */
  end(): void {
    this.#reports = [];
  }

  /** It may not know yet that it was given up. */
  get holds(): boolean {
    return this.#current().some((report) => this.#isUnaware(report, 0));
  }

  coversAddress(group: string): boolean {
    return this.#unanswered.has(group) && this.holds;
  }

  coversApplication(group: string): boolean {
    if (this.coversAddress(group)) return true;
    const { cluster, daemon, name } = this.#machine;
    if (this.#current().length === 0 || !this.#unanswered.has(group)) return false;
    if ((daemon?.driver.groups.owned(group)?.run.phase ?? 'serving') === 'serving') return false;
    const endsWithinMs =
      cluster.checkers.lease.termsOf(name).teardownMs + cluster.timeouts.shortWaitMs;
    return this.#reports.some(
      (report) =>
        cluster.clock.now() <= report.atMs + endsWithinMs || this.#isUnaware(report, endsWithinMs),
    );
  }

  #isUnaware({ atMs: reportedMs, toldMs }: Report, slackMs: Millis): boolean {
    const { cluster } = this.#machine;
    const learnsMs = LEARNS_WITHIN_DETECTIONS * cluster.longestDetectionMs;
    if (this.#startedMs >= reportedMs - learnsMs) return true;
    if (this.#hinderedMs < reportedMs - learnsMs) return false;
    const sinceMs = cluster.clock.now() - learnsMs - slackMs;
    const cannotMark = this.#reports.some(
      ({ voter, daemon }) => voter.daemon !== daemon || voter.darkExcuse.#hinderedMs >= sinceMs,
    );
    return this.#hinderedMs >= sinceMs || (cannotMark && toldMs >= sinceMs);
  }

  /** The last moment at which its daemon did not run in time. */
  get #hinderedMs(): Millis {
    const { cluster, isAwake, slowMs } = this.#machine;
    return isAwake && slowMs === 0 ? this.#ranAgainMs : cluster.clock.now();
  }

  #current() {
    if (this.#reports.length === 0) return this.#reports;
    const { cluster, name, hostNow } = this.#machine;
    const { leaseMs } = cluster.checkers.lease.termsOf(name);
    this.#reports = this.#reports.filter(({ hostMs }) => hostNow <= hostMs + leaseMs);
    return this.#reports;
  }
}
