/**
 * A negative control: a scenario plays with one mechanism switched off, and an observer outside must report the harm.
 * A checker that stays content here would prove nothing elsewhere. The control ends when the harm is reported.
 */

import { failuresIn, play, say } from './play.ts';
import { Report, type Scenario } from './scenario.ts';

export type Control = {
  readonly scenario: Scenario;
  readonly sabotage: string;
  readonly fault?: string;
  /** Matches the sentences that must turn out false, one on each line. */
  readonly harm: RegExp;
};

/** Returns the sentences that turned out false, one on each line. */
export async function failuresOf({ scenario, sabotage, fault, harm }: Control): Promise<string> {
  const report = new ReportUntilHarm(harm);
  await play(scenario, { report, sabotage, fault }).catch((error: unknown) => {
    if (!(error instanceof HarmReported)) throw error;
  });
  return failuresIn(report);
}

class HarmReported extends Error {}

class ReportUntilHarm extends Report {
  readonly #harm: RegExp;

  constructor(harm: RegExp) {
    super(say);
    this.#harm = harm;
  }

  override check(what: string, ok: boolean, detail?: string): boolean {
    super.check(what, ok, detail);
    if (this.#harm.test(failuresIn(this))) throw new HarmReported();
    return ok;
  }
}
