/**
 * The reporter of files that run side by side. It prints a line of progress now and then, and each failure in full,
 * with what the failed test has logged. `main.ts` prints the totals.
 */
import { MinimalReporter, type TestModule, type TestSpecification } from 'vitest/node';

const PROGRESS_INTERVAL_MS = 15_000;

// biome-ignore lint/style/noDefaultExport: vitest loads a reporter by its default export.
export default class SummaryReporter extends MinimalReporter {
  #files = 0;
  #finished = 0;
  #printedAtMs = performance.now();

  override onTestRunStart(files: readonly TestSpecification[]): void {
    super.onTestRunStart(files);
    this.#files = files.length;
  }

  override onTestModuleEnd(file: TestModule): void {
    super.onTestModuleEnd(file);
    this.#finished += 1;
    const isDue = performance.now() - this.#printedAtMs >= PROGRESS_INTERVAL_MS;
    if (!isDue && this.#finished < this.#files) return;
    this.#printedAtMs = performance.now();
    this.log(`  ran     ${this.#finished} of ${this.#files} test files`);
  }

  override reportTestSummary(): void {
    // The totals of `main.ts` include the checks.
  }
}
