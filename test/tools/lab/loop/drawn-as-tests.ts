/** Makes a test of each run of the fault loop in a tier. */
import { randomInt } from 'node:crypto';
import { expect, it } from 'vitest';
import { ordered } from '../../runner/order.ts';
import type { TierName } from '../../tiers.ts';
import { chaos, LIMIT } from '../result-of.ts';
import { DRAWN } from './drawn.ts';
import { LARGEST_SEED } from './schedule.ts';

export function testDrawnRunsOf(tier: TierName): void {
  const runs = ordered(DRAWN.filter((run) => run.tier === tier));
  for (const { name, argv, seed = randomInt(LARGEST_SEED) } of runs) {
    const seeded = `${argv} --seed ${seed}`;
    const options = { ...LIMIT, meta: { case: name, remarks: { seed } } };
    it(`${name}: npm run chaos -- ${seeded}`, options, async ({ task, signal }) => {
      process.stderr.write(`npm run chaos -- ${seeded}\n`);
      const result = await chaos(seeded, signal);
      task.meta.remarks = { seed, inconclusive: result.inconclusive };
      expect(result).toMatchObject({ ok: true, lost: 0, findings: [] });
    });
  }
}
