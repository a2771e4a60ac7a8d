/** A reporter for vitest. It writes the `Counts` of a run into a file, for `run.ts`. */
import { writeFileSync } from 'node:fs';
import type { Reporter, TestModule } from 'vitest/node';
import type { Counts } from './tiers.ts';

// biome-ignore lint/style/noDefaultExport: vitest loads a reporter by its default export.
export default class CountsReporter implements Reporter {
  onTestRunEnd(files: readonly TestModule[]): void {
    const count = (state: 'passed' | 'failed' | 'skipped' | 'pending'): number =>
      files.flatMap((file) => [...file.children.allTests(state)]).length;
    const counts: Counts = {
      passed: count('passed'),
      failed: count('failed'),
      skipped: count('skipped') + count('pending'),
    };
    writeFileSync(process.env['HOLDFAST_COUNTS'] ?? '', JSON.stringify(counts));
  }
}
