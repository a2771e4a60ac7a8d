/** Makes a test of each case of a tier. */
import { afterAll, expect, it } from 'vitest';
import { ordered } from '../../runner/order.ts';
import type { TierName } from '../../tiers.ts';
import { Tally } from '../loop/run.ts';
import { chaos, LIMIT } from '../result-of.ts';
import type { Case } from './case.ts';
import { CasePlayer } from './play.ts';
import { casesOf } from './tiers.ts';

export function testCasesOf(tier: TierName): void {
  const lines: string[] = [];
  const tally = new Tally();
  const player = new CasePlayer(tally, (line) => lines.push(line));
  afterAll(() => player.close());

  async function play(chosen: Case, signal: AbortSignal) {
    lines.length = 0;
    // Only a command of its own can enter another system than the tier's.
    if (chosen.site.setup.system !== undefined) {
      await player.close();
      return await chaos(`--case ${chosen.name}`, signal);
    }
    const before = tally.inconclusive;
    const result = await player.play(chosen);
    return { ...result, inconclusive: tally.inconclusive - before };
  }

  for (const chosen of ordered(casesOf(tier))) {
    const options = { ...LIMIT, meta: { case: chosen.name } };
    it(`${chosen.name}: ${chosen.about}`, options, async ({ task, signal }) => {
      const { findings, pages, inconclusive } = await play(chosen, signal);
      task.meta.remarks = { inconclusive };
      expect(findings, [...lines, ...pages].join('\n')).toEqual([]);
    });
  }
}
