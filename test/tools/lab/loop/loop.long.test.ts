/** The loop's own promises, on real daemons. `drawn.ts` has the runs that search for faults of Holdfast. */
import { readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { NATIVE } from '../cases/sites.ts';
import { applicationKill } from '../faults/process.ts';
import { run } from '../kernel/host.ts';
import { chaos } from '../result-of.ts';
import type { Round } from './round.ts';
import { openSite, playUntilConclusive, Tally } from './run.ts';

it('a violation fails the run, and leaves a page with the command that repeats it', async ({
  signal,
}) => {
  const argv = '--workload ledger --sabotage self-silencing --faults isolate --seed 4 --rounds 3';
  const result = await chaos(argv, signal);
  expect(result).toMatchObject({
    ok: false,
    rounds: expect.any(Number),
    inconclusive: expect.any(Number),
    faults: expect.toSatisfy((count: number) => count > 0),
    acknowledged: expect.toSatisfy((count: number) => count > 0),
    lost: 0,
    violations: expect.toSatisfy((count: number) => count > 0),
    findings: expect.arrayContaining([expect.stringMatching(/^one-speaker: /)]),
  });
  const page = assertDefined(result.pages[0], 'a page');
  onTestFinished(() => rmSync(dirname(page), { recursive: true }));
  expect(readFileSync(page, 'utf8')).toMatch(
    /npm run chaos -- .*--sabotage self-silencing --schedule 'isolate /,
  );
});

it('a stall of the host makes a round inconclusive, and the repeat is judged', async () => {
  const say = () => {};
  const site = await openSite(NATIVE, say);
  onTestFinished(() => site.close());
  const takeAllCpus = `for cpu in $(seq ${availableParallelism()}); do
    chrt -f 60 timeout 0.3 chrt -f 50 sh -c 'while :; do :; done' & done; wait`;
  const tally = new Tally();
  const play = async (round: Round) => {
    await round.inject(applicationKill, round.roles().owner, { isSecret: true });
    if (tally.rounds === 0) await run(['chrt', '-f', '70', 'sh', '-c', takeAllCpus]);
  };
  const { violations, suspicions } = await playUntilConclusive(
    site,
    { title: '', again: '', play },
    { tally, say },
  );
  expect(tally.inconclusive).toBeGreaterThan(0);
  expect(tally.rounds).toBeGreaterThan(1);
  // A busy host may stall in the repeats too.
  expect([...violations, ...suspicions].map(({ checker }) => checker)).toContain('needless-harm');
});
