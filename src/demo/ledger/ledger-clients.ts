/** The demo's clients on a stage that runs the ledger. */

import type { Clients, Count, Tally } from '../stage.ts';
import { until } from '../until.ts';
import type { Load, LoadStatus } from './load.ts';

const LIMIT_MS = 120_000;
/** After so many answers, each client has come back. */
const ANSWERS = 20;

const newestEpoch = ({ owners }: LoadStatus) => Math.max(0, ...owners.map(({ epoch }) => epoch));

export class LedgerClients implements Clients {
  readonly #load: Load;

  constructor(load: Load) {
    this.#load = load;
  }

  async outageDuring(action: () => Promise<void>): Promise<number> {
    await this.#load.waitForAcknowledged(ANSWERS, LIMIT_MS);
    const before = await this.#answeredAfter(0);
    await action();
    await this.#answeredAfter(newestEpoch(before));
    const { outages } = await this.#load.waitForAcknowledged(ANSWERS, LIMIT_MS);
    const fresh = outages.filter(({ at }) => !before.outages.some((old) => old.at === at));
    return Math.round(Math.max(0, ...fresh.map(({ durationMs }) => durationMs)));
  }

  compare(): Promise<Tally> {
    return this.#load.verify();
  }

  async count(): Promise<Count> {
    const stale = (await this.#load.stop()).violations.length;
    const { acknowledged, lost, phantom } = await this.#load.verify();
    const findings = [
      {
        ok: acknowledged > 0 && lost === 0,
        message: `${acknowledged} records were acknowledged, and ${lost} of them are missing`,
      },
      { ok: phantom === 0, message: `${phantom} records are duplicates, or were never sent` },
      { ok: stale === 0, message: `${stale} answers came from an owner that had been replaced` },
    ];
    return { acknowledged, lost, findings };
  }

  #answeredAfter(epoch: number): Promise<LoadStatus> {
    return until(
      async () => {
        const status = await this.#load.status();
        return newestEpoch(status) > epoch && status;
      },
      {
        what: `the clients get answers from ${epoch === 0 ? 'the' : 'the next'} owner`,
        limitMs: LIMIT_MS,
        intervalMs: 100,
      },
    );
  }
}
