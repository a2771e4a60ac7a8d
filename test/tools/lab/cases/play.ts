/** Plays cases one after the other. It keeps a cluster for as long as the cases share it and leave it well. */
import { keepEvidence } from '../loop/evidence.ts';
import {
  findingsOf,
  openSite,
  type Played,
  playUntilConclusive,
  type Tally,
  violationText,
} from '../loop/run.ts';
import type { Result } from '../loop/search.ts';
import type { Site, SiteChoice } from '../loop/site.ts';
import type { Case } from './case.ts';

export class CasePlayer {
  readonly #tally: Tally;
  readonly #say: (line: string) => void;
  #open: { readonly choice: SiteChoice; readonly site: Site } | undefined;

  constructor(tally: Tally, say: (line: string) => void) {
    this.#tally = tally;
    this.#say = say;
  }

  async play(chosen: Case): Promise<Result> {
    const { name, about, play, recoveryLimitMs } = chosen;
    const site = await this.#siteFor(chosen.site);
    const again = `--case ${name}`;
    const round = { title: `${name}: ${about}`, again, play, recoveryLimitMs };
    const played = await playUntilConclusive(site, round, {
      tally: this.#tally,
      say: this.#say,
      // A case in which nothing is found has passed, also beside a stall.
      mayRepeat: ({ suspicions }) => suspicions.length > 0 && chosen.isControlOf === undefined,
    });
    const findings = failuresOf(chosen, played).map((failure) => `${name}: ${failure}`);
    const pages =
      findings.length === 0
        ? []
        : [await keepEvidence(site, `npm run chaos -- ${again}`, [played])];
    if (findingsOf(played).length > 0 || chosen.isControlOf !== undefined) await this.close();
    return { findings, pages };
  }

  async close(): Promise<void> {
    const open = this.#open;
    this.#open = undefined;
    await open?.site.close();
  }

  async #siteFor(choice: SiteChoice): Promise<Site> {
    if (this.#open?.choice !== choice) await this.close();
    this.#open ??= { choice, site: await openSite(choice, this.#say) };
    return this.#open.site;
  }
}

/** A suspicion counts like a violation here, because it has lasted through the repeats. */
function failuresOf({ isControlOf }: Case, { violations, suspicions }: Played): readonly string[] {
  const reported = [...violations, ...suspicions].map(violationText);
  const missing = (pattern: RegExp) =>
    reported.some((text) => pattern.test(text)) ? [] : [`no violation matches ${pattern}`];
  return isControlOf === undefined ? reported : isControlOf.flatMap(missing);
}

export async function playCases(
  cases: readonly Case[],
  tally: Tally,
  say: (line: string) => void,
): Promise<Result> {
  const player = new CasePlayer(tally, say);
  const results: Result[] = [];
  try {
    for (const chosen of cases) {
      const result = await player.play(chosen);
      say(result.findings.length === 0 ? `${chosen.name} passes` : `${chosen.name} FAILS`);
      results.push(result);
    }
  } finally {
    await player.close();
  }
  return {
    findings: results.flatMap(({ findings }) => findings),
    pages: results.flatMap(({ pages }) => pages),
  };
}
