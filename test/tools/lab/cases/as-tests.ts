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

  /** Only a command of its own can enter another system than the tier's. */
  async function playInCommand({ name }: Case, signal: AbortSignal) {
    await player.close();
    const result = await chaos(`--case ${name}`, signal);
    tally.inconclusive += result.inconclusive;
    tally.unsafe += result.unsafe;
    return result;
  }

  for (const chosen of ordered(casesOf(tier))) {
    const options = { ...LIMIT, meta: { case: chosen.name } };
    it(`${chosen.name}: ${chosen.about}`, options, async ({ task, signal }) => {
      lines.length = 0;
      const before = { ...tally };
      try {
        const { findings, pages } = await (chosen.site.setup.system === undefined
          ? player.play(chosen)
          : playInCommand(chosen, signal));
        expect(findings, [...lines, ...pages].join('\n')).toEqual([]);
      } finally {
        task.meta.remarks = {
          isUnsafe: tally.unsafe > before.unsafe && chosen.isControlOf === undefined,
          inconclusive: tally.inconclusive - before.inconclusive,
        };
      }
    });
  }
}
