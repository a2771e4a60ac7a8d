/** No journal of a volume is replayed while its owner can write. That includes a write that the target still holds. */
import type { Epoch } from '../../../../src/lib/ids.ts';
import type { Report } from './report.ts';

export class JournalChecker {
  readonly #report: Report;
  readonly #replayed = new Set<Epoch>();

  constructor(report: Report) {
    this.#report = report;
  }

  replays(host: string, owner: { readonly epoch: Epoch; readonly canWrite: boolean }): void {
    this.#replayed.add(owner.epoch);
    if (owner.canWrite)
      this.#report('no replay before the fence', host, `epoch ${owner.epoch} can still write`);
  }

  landed(nexus: string, epoch: Epoch): void {
    if (this.#replayed.has(epoch))
      this.#report('no write after the replay', nexus, `a write of epoch ${epoch} lands`);
  }
}
