/**
 * Random histories of whole clusters: power losses, kills, freezes, cuts, sick resources, hasty
 * operators, in any mixture. A failing seed is printed with its log; one seed has one history.
 *
 * HOLDFAST_SEEDS: how many (default 120). HOLDFAST_FIRST_SEED: where to begin. HOLDFAST_LONG=1: 3000.
 */
import { describe, expect, it } from 'vitest';
import { callWithMutant } from '../mutants/call.ts';
import { firstHarm, isolateOwner } from './controls.ts';
import { type RunOutcome, randomRun } from './random-run.ts';

const LONG = process.env['HOLDFAST_LONG'] === '1';
const SEEDS = Number(process.env['HOLDFAST_SEEDS'] ?? (LONG ? 3_000 : 120));
const FIRST = Number(process.env['HOLDFAST_FIRST_SEED'] ?? 1);
const BATCH = 20;
const BATCH_LIMIT_MS = 600_000;
const CONTROLS_FILE = 'test/node/controls.ts';

function story({ seed, broken, log }: RunOutcome): string {
  return [`seed ${seed}`, ...broken, ...log.slice(-200)].join('\n');
}

const batches = Array.from({ length: Math.ceil(SEEDS / BATCH) }, (_, i) => FIRST + i * BATCH);

describe('whatever happens, nothing breaks, and when it is over everything is served', () => {
  it.each(batches)(
    'seeds from %i on',
    async (first) => {
      const end = Math.min(first + BATCH, FIRST + SEEDS);
      for (let seed = first; seed < end; seed += 1) {
        const outcome = await randomRun({ seed });
        expect(outcome.broken, story(outcome)).toEqual([]);
      }
    },
    BATCH_LIMIT_MS,
  );
});

describe('what went wrong once', () => {
  it.each([
    [5035, 'a start that ignores its signal comes up nine seconds late, beside its successor'],
    [5194, 'a standby that waited behind a cut is applied after the operator said online'],
    [5285, 'a daemon is stopped while its guardian is being started anew'],
  ])(
    'seed %i: %s',
    async (seed) => {
      const outcome = await randomRun({ seed });
      expect(outcome.broken, story(outcome)).toEqual([]);
    },
    BATCH_LIMIT_MS,
  );
});

describe('one seed has one history', () => {
  it.each([3, 7])(
    'seed %i, twice',
    async (seed) => {
      const first = await history(seed);
      const second = await history(seed);
      expect(first.lines).toBeGreaterThan(1_000);
      expect(second).toEqual(first);
    },
    BATCH_LIMIT_MS,
  );
});

describe('a mechanism that is switched off is missed', { timeout: BATCH_LIMIT_MS }, () => {
  it('without the fence', async () => {
    expect(await firstHarm({ noFence: true })).toMatch(/write|writable/);
  });

  it.each(['no-lease', 'no-guardian', 'no-epoch'])('with the mutant %s', async (mutant) => {
    expect(await callWithMutant(mutant, CONTROLS_FILE, firstHarm)).toMatch(/ on .* and /);
  });

  it('without leases, two nodes show the address of a group', async () => {
    expect(await isolateOwner()).toEqual({ served: true, crashes: [], violations: [] });
    const harmed = await callWithMutant('no-lease', CONTROLS_FILE, isolateOwner);
    expect(harmed).toMatchObject({ served: true, crashes: [] });
    expect(harmed.violations).not.toEqual([]);
  });
});

/** Every event of every node, in order: a number for all of it, and the last lines for the reader. */
async function history(seed: number): Promise<{ sum: number; lines: number; last: string[] }> {
  let sum = 0;
  let lines = 0;
  const last: string[] = [];
  const trace = (line: string): void => {
    for (let i = 0; i < line.length; i += 1) sum = (Math.imul(sum, 31) + line.charCodeAt(i)) | 0;
    lines += 1;
    last.push(line);
    if (last.length > 5) last.shift();
  };
  await randomRun({ seed, trace });
  return { sum, lines, last };
}
