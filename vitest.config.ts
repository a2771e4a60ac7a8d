import { defineConfig } from 'vitest/config';
import { mutantPlugins } from './test/tools/mutants/plugin.ts';
import { filesOf, type TierName } from './test/tools/tiers.ts';

const MINUTE_MS = 60_000;

/** Each tier is a project. `test/tools/run.ts` runs one at a time. */
const tier = (name: TierName, groupOrder: number, settings: object) => ({
  extends: true as const,
  test: { name, include: [...filesOf(name)], sequence: { groupOrder }, ...settings },
});

/** A laboratory is four machines on two cores, and so is a cluster of containers: one at a time. */
const ALONE = { maxWorkers: 1, testTimeout: 10 * MINUTE_MS, hookTimeout: 10 * MINUTE_MS };

export default defineConfig({
  plugins: mutantPlugins(process.env['HOLDFAST_MUTANT']),
  test: {
    // The tests start hundreds of commands, which would each compile the sources again.
    env: { NODE_COMPILE_CACHE: `${import.meta.dirname}/node_modules/.cache/holdfast-tests` },
    setupFiles: ['test/tools/one-seed.ts'],
    pool: 'forks',
    slowTestThreshold: 10_000,
    projects: [
      // Steps bound these tests, so their time limit only ends a hang. They share one load of the modules.
      tier('fast', 0, {
        maxWorkers: '100%',
        isolate: false,
        testTimeout: 5 * MINUTE_MS,
        hookTimeout: 5 * MINUTE_MS,
      }),
      // One more than there are processors: a test that waits for a lease to run out needs none.
      tier('programs', 1, { maxWorkers: 3, testTimeout: 30_000, hookTimeout: MINUTE_MS }),
      tier('machines', 2, ALONE),
      tier('long', 3, ALONE),
    ],
  },
});
