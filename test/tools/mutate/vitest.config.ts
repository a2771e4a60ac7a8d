/** The configuration with which Stryker runs vitest. `stryker.ts` names the tests. */
import { defineConfig } from 'vitest/config';

export default defineConfig({
  test: {
    include: JSON.parse(process.env['HOLDFAST_UNIT_TESTS'] ?? '[]'),
    setupFiles: ['test/tools/one-seed.ts'],
    isolate: false,
    // Stryker has its own limit.
    testTimeout: 0,
  },
});
