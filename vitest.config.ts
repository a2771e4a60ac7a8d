import { defineConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import { mutantPlugins } from './test/tools/mutants/plugin.ts';
import { filesOf, type TierName } from './test/tools/tiers.ts';

const MINUTE_MS = 60_000;

/** Each tier is a project. `test/tools/runner/` runs one at a time. */
const tier = (name: TierName, groupOrder: number, settings: object) => ({
  extends: true as const,
  test: { name, include: [...filesOf(name)], sequence: { groupOrder }, ...settings },
});

/** A laboratory is four machines on two cores, and so is a cluster of containers: one at a time. */
const ALONE = { maxWorkers: 1, testTimeout: 10 * MINUTE_MS, hookTimeout: 10 * MINUTE_MS };

/** Steps bound these tests, so their time limit only ends a hang. They share one load of the modules. */
const SHARED = {
  maxWorkers: '100%',
  isolate: false,
  testTimeout: 5 * MINUTE_MS,
  hookTimeout: 5 * MINUTE_MS,
};

/** The demo mostly waits for real daemons. If it started last, the whole tier would wait with it. */
const FIRST = ['/demo/demo.test.ts'];

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isFirst = ({ moduleId }: TestSpecification) =>
      FIRST.some((end) => moduleId.endsWith(end));
    const sorted = await super.sort(files);
    return [...sorted.filter(isFirst), ...sorted.filter((file) => !isFirst(file))];
  }
}

export default defineConfig({
  plugins: mutantPlugins(process.env['HOLDFAST_MUTANT']),
  test: {
    // The tests start hundreds of commands, which would each compile the sources again.
    env: { NODE_COMPILE_CACHE: `${import.meta.dirname}/node_modules/.cache/holdfast-tests` },
    setupFiles: ['test/tools/one-seed.ts'],
    pool: 'forks',
    sequence: { sequencer: LongestFirst },
    slowTestThreshold: 10_000,
    projects: [
      tier('fast', 0, SHARED),
      tier('wide', 1, SHARED),
      // One more than there are processors: a test that waits for a lease to run out needs none.
      tier('programs', 2, { maxWorkers: 3, testTimeout: 30_000, hookTimeout: MINUTE_MS }),
      tier('core', 3, ALONE),
      tier('long', 4, ALONE),
      tier('release', 5, ALONE),
      // No tier: see `test/tools/suite.ts`. One at a time, because a search may need gigabytes.
      {
        extends: true,
        test: {
          name: 'suites',
          include: ['test/**/*.suite.ts'],
          sequence: { groupOrder: 6 },
          ...ALONE,
        },
      },
    ],
  },
});
