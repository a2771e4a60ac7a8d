/**
 * No client hangs, and none is refused during a takeover. It judges only scripts with the setting `tcp: 'judged'`,
 * whose faults leave the next owner its list of connections.
 *
 * Reference: docs/configure/clients.md.
 */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { TcpClient } from '../tcp.ts';
import type { Report } from './report.ts';

const KNOWN_AFTER_MS: Millis = 1_000;
const TOLD_WITHIN_MS: Millis = 1_000;

type Waiting = Pick<TcpClient, 'group' | 'openedMs' | 'reachableMs' | 'succeededMs'>;

export class ClientChecker {
  readonly #report: Report;

  constructor(report: Report) {
    this.#report = report;
  }

  /** The client still takes its connection for open. */
  waits({ group, openedMs, reachableMs, succeededMs }: Waiting, now: Millis): void {
    if (reachableMs - openedMs < KNOWN_AFTER_MS) return;
    if (now > (succeededMs ?? Infinity) + TOLD_WITHIN_MS)
      this.#report('no hung client', 'world', `a client of ${group} waits for an earlier owner`);
  }

  refused(group: string, node: string): void {
    this.#report('no refused client', node, `it has refused a client of ${group}`);
  }
}
