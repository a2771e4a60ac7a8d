/**
 * The exceptions of P4 for an owner that voters have reported dark (docs/limits.md).
 *
 * - A machine that was frozen, or whose daemon stood still, is excused until it has run for 1.5 detection times.
 *   So long, the voters' daemons must run too, because their marks tell it. Its lease ends the excuse in any case.
 * - A new daemon knows nothing of the promise. It may serve for the rest of the lease that it has inherited.
 * - Its groups are excused only after a new owner has asked for their address in vain.
 * - An application that starts or stops cannot be frozen. It is excused until the hard expiry.
 */
import type { Millis } from '../../../src/lib/ids.ts';
import type { Daemon, Machine } from './machine.ts';

const LEARNS_WITHIN_DETECTIONS = 1.5;

export class DarkExcuse {
  readonly #machine: Machine;
  /** The reports whose lease may still run. `hostMs` is on this machine's clock, which may stand still. */
  #reports: { atMs: Millis; hostMs: Millis; voter: Machine; daemon: Daemon | null }[] = [];
  readonly #unanswered = new Set<string>();
  #ranAgainMs: Millis = -Infinity;
  #startedMs: Millis = -Infinity;

  constructor(machine: Machine) {
    this.#machine = machine;
  }

  reportedBy(voter: Machine): void {
    if (this.#current().length === 0) this.#unanswered.clear();
    const { cluster, hostNow: hostMs } = this.#machine;
    this.#reports.push({ atMs: cluster.clock.now(), hostMs, voter, daemon: voter.daemon });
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
    return this.#current().some(({ atMs }) => this.#isUnaware(atMs, 0));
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
      ({ atMs }) =>
        cluster.clock.now() <= atMs + endsWithinMs || this.#isUnaware(atMs, endsWithinMs),
    );
  }

  #isUnaware(reportedMs: Millis, slackMs: Millis): boolean {
    const { cluster } = this.#machine;
    const learnsMs = LEARNS_WITHIN_DETECTIONS * cluster.longestDetectionMs;
    if (this.#startedMs >= reportedMs - learnsMs) return true;
    if (this.#hinderedMs < reportedMs - learnsMs) return false;
    const sinceMs = cluster.clock.now() - learnsMs - slackMs;
    const cannotMark = this.#reports.some(
      ({ voter, daemon }) => voter.daemon !== daemon || voter.darkExcuse.#hinderedMs >= sinceMs,
    );
    return this.#hinderedMs >= sinceMs || cannotMark;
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
