/** Two machines never take one disk under one initiator name. The storage could not keep the first one out. */
import type { Report } from './report.ts';

export class TwinChecker {
  readonly #report: Report;
  /** By group and initiator name: the machine that took the disk last. */
  readonly #takers = new Map<string, string>();

  constructor(report: Report) {
    this.#report = report;
  }

  /** The machine no longer reaches the storage under its old name. */
  renamed(host: string): void {
    for (const [key, taker] of this.#takers) if (taker === host) this.#takers.delete(key);
  }

  taken(group: string, host: string, initiator: string): void {
    const key = `${group} as ${initiator}`;
    const before = this.#takers.get(key) ?? host;
    this.#takers.set(key, host);
    if (before !== host)
      this.#report('no takeover from a twin', host, `${before} also took ${key}`);
  }
}
