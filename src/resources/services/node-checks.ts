/**
 * Looks at how a running server stands on its node: what it needs there, how it sorts text, who answers its local
 * clients, and which of its settings have no effect. None of that stops the server.
 *
 * A server may have a thousand databases, and a node as many processes. So the pause between two looks grows with the
 * time that a look takes, and the last finding counts meanwhile.
 */
import { cleanLine } from '../../lib/clean-text.ts';
import type { Clock } from '../../lib/clock.ts';
import { isEqual } from '../../lib/equal.ts';
import type { Millis } from '../../lib/ids.ts';
import { OK, type Outcome } from '../agent.ts';
import type { DataOptions } from './data-directory.ts';
import { reportKeptFiles } from './kept-files.ts';
import { checkAddresses, joined, type LocalReport, linkSockets } from './local-clients.ts';
import { judgePaths } from './local-paths.ts';
import { judgeMissing, needsToRecord } from './needs.ts';
import { holdsData } from './places.ts';
import type { Inspection, Usage } from './port.ts';
import { readRemarks, remarksFileOf } from './remarks.ts';
import { knownPart, type NamedPath } from './setting-paths.ts';

/** Such a look needs no pause, which would keep the audit after a change from seeing that change. */
const QUICK_LOOK_MS: Millis = 1_000;
/** Slower looks get at most one part in so many of the time. */
const PAUSE_FACTOR = 20;
/** A stalled disk makes one look very slow. */
const LONGEST_PAUSE_MS: Millis = 600_000;

type Look = { readonly finding: Outcome; readonly usage: Usage | null; readonly untilMs: Millis };

export class NodeChecks {
  readonly #clock: Clock;
  readonly #log: (line: string) => void;
  readonly #last = new Map<string, Look>();

  constructor(clock: Clock, log: (line: string) => void) {
    this.#clock = clock;
    this.#log = log;
  }

  /**
   * Returns SERVICE_COLLATION_DIFFERS, SERVICE_NEED_MISSING, SERVICE_DATA_LOCAL, SERVICE_SHADOWED or OK.
   *
   * @throws HoldfastError if a command fails
   */
  async look(options: DataOptions, inspection: Inspection): Promise<Outcome> {
    const last = this.#last.get(options.site.run);
    const beganMs = this.#clock.now();
    if (last !== undefined && beganMs < last.untilMs) return last.finding;
    const usage = (await inspection.usage?.(options.setup)) ?? null;
    const { finding, remarks } = joined([
      await noteNeeds(options, inspection, usage),
      await checkLocalClients(options),
      { finding: OK, remarks: (await inspection.overrides?.()) ?? [] },
    ]);
    await this.#publish(options, remarks);
    const tookMs = this.#clock.now() - beganMs;
    const pauseMs = tookMs < QUICK_LOOK_MS ? 0 : Math.min(PAUSE_FACTOR * tookMs, LONGEST_PAUSE_MS);
    this.#last.set(options.site.run, { finding, usage, untilMs: beganMs + pauseMs });
    return finding;
  }

  /**
   * A client can add a need without changing any file, as with CREATE EXTENSION. The planner must know that before the
   * next move, so each monitor asks, unless the looks are slow. Only an audit looks at the node's files.
   */
  async haveNeedsChanged(options: DataOptions, inspection: Inspection): Promise<boolean> {
    const last = this.#last.get(options.site.run);
    if (this.#clock.now() < (last?.untilMs ?? 0)) return false;
    const usage = (await inspection.usage?.(options.setup)) ?? null;
    const sorted = await options.service.sortGuard?.follow(options, usage);
    const { sorting } = options.record() ?? {};
    const isSortedAlike =
      sorted === undefined ||
      (sorted.finding.status === 0 && sorted.save === null && isEqual(sorted.recorded, sorting));
    return !isEqual(usage, last?.usage ?? null) || !isSortedAlike;
  }

  /** The next look happens at once. */
  forget(run: string): void {
    this.#last.delete(run);
  }

  async #publish({ site, names, setup }: DataOptions, given: readonly string[]): Promise<void> {
    // The service's user chooses parts of these texts.
    const remarks = given.map((remark) => cleanLine(remark));
    const before = await readRemarks(site.group, names.service);
    if (isEqual(before, remarks)) return;
    for (const remark of remarks.filter((text) => !before.includes(text)))
      this.#log(`${names.service} of ${site.group}: ${remark}`);
    await setup.asRoot.generate(remarksFileOf(site.group, names.service), remarks.join('\n'));
  }
}

/** The places that hold no data may be local too. */
async function pathsOf(inspection: Inspection, usage: Usage): Promise<readonly NamedPath[]> {
  const places = [...((await inspection.readPlaces?.()) ?? []), ...inspection.places];
  const others = places
    .filter((place) => !holdsData(place))
    .map(({ path, origin = path }) => ({ path: knownPart(path), of: origin }));
  return [...(usage.paths ?? []), ...others];
}

async function noteNeeds(
  options: DataOptions,
  inspection: Inspection,
  usage: Usage | null,
): Promise<LocalReport> {
  const local = await judgePaths(options, usage === null ? [] : await pathsOf(inspection, usage));
  const used = usage && { ...usage, needs: [...(usage.needs ?? []), ...local.needs] };
  const needs = await needsToRecord(options, used, options.record()?.needs ?? []);
  const sorted = await options.service.sortGuard?.follow(options, usage);
  // An operator may have changed the record while the server was asked.
  const record = options.record();
  if (record === null) return joined([]);
  const { needs: _, ...rest } = record;
  const wanted = {
    ...rest,
    ...(needs.length > 0 && { needs }),
    ...(sorted && { sorting: sorted.recorded }),
  };
  if (!isEqual(wanted, record)) await options.commit(wanted);
  await sorted?.save?.();
  const lack = judgeMissing(needs.filter(({ isMissing }) => isMissing));
  const findings = [sorted?.finding ?? OK, lack].map((finding) => ({ finding, remarks: [] }));
  return joined([...findings, await reportKeptFiles(local, options)]);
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
