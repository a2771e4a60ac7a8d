/** A reporter for vitest. It writes the `Results` of a run into a file, for `run.ts`. */
import { writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';
import type { Duration, Results } from './tiers.ts';

/** Includes the loading of the file, because some files do their work at that time. */
function durationOf(file: TestModule): Duration {
  const { collectDuration, duration } = file.diagnostic();
  return { file: file.relativeModuleId, durationMs: collectDuration + duration };
}

// biome-ignore lint/style/noDefaultExport: vitest loads a reporter by its default export.
export default class ResultsReporter implements Reporter {
  onTestRunEnd(files: readonly TestModule[]): void {
    const count = (state: 'passed' | 'failed' | 'skipped' | 'pending'): number =>
      files.flatMap((file) => [...file.children.allTests(state)]).length;
    const results: Results = {
      passed: count('passed'),
      failed: count('failed'),
      skipped: count('skipped') + count('pending'),
      durations: files.map(durationOf),
    };
    writeFileSync(process.env['HOLDFAST_RESULTS'] ?? '', JSON.stringify(results));
  }
}
