/**
 * A service serves only the data that it has served first, until an operator accepts others.
 * The checker keeps its own account, and does not read the records in the state.
 */
import type { HistoryEntry } from '../../../../src/cluster/state.ts';
import type { Report } from './report.ts';

export class ServiceDataChecker {
  readonly #report: Report;
  /** By group: the content that its clients know. */
  readonly #served = new Map<string, string>();

  constructor(report: Report) {
    this.#report = report;
  }

  committed({ event, group }: HistoryEntry): void {
    if (event === 'data-accepted' && group !== null) this.#served.delete(group);
  }

  launched(group: string, node: string, content: string): void {
    const known = this.#served.get(group) ?? content;
    this.#served.set(group, known);
    if (content !== known) {
      this.#report(
        'a service runs on its own data',
        node,
        `${group} serves ${content}, not ${known}`,
      );
    }
  }

  hasServed(group: string): boolean {
    return this.#served.has(group);
  }
}
