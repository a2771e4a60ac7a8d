/**
 * Looks at how a running server stands on its node: what it needs there, who answers its local clients, and which of
 * its settings have no effect. None of that stops a start.
 *
 * A server may have a thousand databases, and a node as many processes. So the pause between two looks grows with the
 * time that a look takes, and the last finding counts meanwhile.
 */
import type { Clock } from '../../lib/clock.ts';
import { isEqual } from '../../lib/equal.ts';
import type { Millis } from '../../lib/ids.ts';
import { OK, type Outcome } from '../agent.ts';
import type { DataOptions } from './data-directory.ts';
import { checkAddresses, joined, type LocalReport, linkSockets } from './local-clients.ts';
import { judgeMissing, needsToRecord } from './needs.ts';
import type { Inspection } from './port.ts';
import { readRemarks, remarksFileOf } from './remarks.ts';

/** The looks get at most one part in so many of the time. */
const PAUSE_FACTOR = 20;
/** A stalled disk makes one look very slow. */
const LONGEST_PAUSE_MS: Millis = 600_000;

export class NodeChecks {
  readonly #clock: Clock;
  readonly #log: (line: string) => void;
  readonly #last = new Map<string, { readonly finding: Outcome; readonly untilMs: Millis }>();

  constructor(clock: Clock, log: (line: string) => void) {
    this.#clock = clock;
    this.#log = log;
  }

  /** Returns SERVICE_NEED_MISSING, SERVICE_SHADOWED or OK. @throws HoldfastError if a command fails */
  async look(options: DataOptions, inspection: Inspection): Promise<Outcome> {
    const last = this.#last.get(options.site.run);
    const beganMs = this.#clock.now();
    if (last !== undefined && beganMs < last.untilMs) return last.finding;
    const { finding, remarks } = joined([
      await noteNeeds(options, inspection),
      await checkLocalClients(options),
      { finding: OK, remarks: (await inspection.overrides?.()) ?? [] },
    ]);
    await this.#publish(options, remarks);
    const pauseMs = Math.min(PAUSE_FACTOR * (this.#clock.now() - beganMs), LONGEST_PAUSE_MS);
    this.#last.set(options.site.run, { finding, untilMs: beganMs + pauseMs });
    return finding;
  }

  /** The next look happens at once. */
  forget(run: string): void {
    this.#last.delete(run);
  }

  async #publish({ site, names, setup }: DataOptions, given: readonly string[]): Promise<void> {
    // The service's user chooses parts of these texts.
    const remarks = given.map((remark) => remark.replace(/\p{Cc}+/gu, ' ').trim());
    const before = await readRemarks(site.group, names.service);
    if (isEqual(before, remarks)) return;
    for (const remark of remarks.filter((text) => !before.includes(text)))
      this.#log(`${names.service} of ${site.group}: ${remark}`);
    await setup.asRoot.generate(remarksFileOf(site.group, names.service), remarks.join('\n'));
  }
}

async function noteNeeds(options: DataOptions, inspection: Inspection): Promise<LocalReport> {
  const record = options.record();
  if (record === null) return joined([]);
  const { needs: recorded = [], ...rest } = record;
  const usage = (await inspection.usage?.()) ?? null;
  const needs = await needsToRecord(options, usage, recorded);
  if (!isEqual(needs, recorded)) await options.commit(needs.length > 0 ? { ...rest, needs } : rest);
  return { finding: judgeMissing(needs.filter(({ isMissing }) => isMissing)), remarks: [] };
}

async function checkLocalClients({ service, site, setup }: DataOptions): Promise<LocalReport> {
  const { localAccess: access, pidFile } = service;
  if (access === undefined || pidFile === undefined) return joined([]);
  const wanted = await access.wanted(site, setup);
  return joined([
    await checkAddresses({ access, site, setup }, wanted, pidFile(site)),
    await linkSockets({ access, site, setup }, wanted),
  ]);
}
