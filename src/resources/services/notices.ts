/**
 * What the monitor says about the settings of a running server: that they lock its clients out, and that a restart is
 * pending. Neither stops or moves the server.
 *
 * A look goes by the last reading of the settings, which a start or an audit has made. It is repeated after each new
 * reading, and at each monitor while it has found something, because a reload or a command can end that.
 */
import type { Outcome } from '../agent.ts';
import { outcomeOfError } from '../outcome.ts';
import { pendingChanges } from './changed-settings.ts';
import type { Inspection, Site } from './port.ts';
import type { Setup } from './setup.ts';

export type Notice = {
  /** As `Inspection.lockout`. */
  readonly lockout: string | null;
  /** The names of the settings that the running server lacks. */
  readonly pending: readonly string[];
};

type Entry = {
  readonly inspection: Inspection;
  /** The last look has used this reading, and has found nothing. */
  isCalm: boolean;
};

export const lockedOut = (detail: string): Outcome => ({
  status: 190,
  code: 'SERVICE_LOCKED_OUT',
  detail,
});

export class Notices {
  /** All three go by `Site.run`. */
  readonly #entries = new Map<string, Entry>();
  readonly #last = new Map<string, Notice>();
  /** The lockouts that `lookAfterStart` has found, and that no monitor has reported yet. */
  readonly #unreported = new Map<string, string>();

  noteReading({ run }: Site, inspection: Inspection): void {
    this.#entries.set(run, { inspection, isCalm: false });
  }

  /** The command that has started the server waits for this news, so it must not wait for the first audit. */
  async lookAfterStart(site: Site, setup: Setup): Promise<string | null> {
    const entry = this.#entries.get(site.run);
    const lockout = (await entry?.inspection.lockout?.(setup)) ?? null;
    if (lockout === null || entry !== this.#entries.get(site.run)) return null;
    this.#unreported.set(site.run, lockout);
    this.#last.set(site.run, { lockout, pending: [] });
    return lockout;
  }

  takeUnreported({ run }: Site): string | null {
    const lockout = this.#unreported.get(run) ?? null;
    this.#unreported.delete(run);
    return lockout;
  }

  /** If a command fails, the last notice stays. The audit reports such trouble. */
  async look(site: Site, setup: Setup): Promise<void> {
    const entry = this.#entries.get(site.run);
    if (entry === undefined || entry.isCalm) return;
    const { inspection } = entry;
    try {
      const lockout = (await inspection.lockout?.(setup)) ?? null;
      const pending = await pendingChanges(inspection.settings, { site, setup });
      entry.isCalm = lockout === null && pending.length === 0;
      if (entry === this.#entries.get(site.run)) this.#last.set(site.run, { lockout, pending });
    } catch (error) {
      outcomeOfError(error);
    }
  }

  last({ run }: Site): Notice {
    return this.#last.get(run) ?? { lockout: null, pending: [] };
  }

  forget({ run }: Site): void {
    for (const byRun of [this.#entries, this.#last, this.#unreported]) byRun.delete(run);
  }
}
