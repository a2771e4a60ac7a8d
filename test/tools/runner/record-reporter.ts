/** A reporter for vitest. It appends the result of each unit to the record, as soon as that unit has ended. */
import { relative } from 'node:path';
import type { Reporter, SerializedError, TestCase, TestModule } from 'vitest/node';
import { assertDefined } from '../../../src/lib/assert.ts';
import { ROOT, tierOf } from '../tiers.ts';
import { readOrder } from './order.ts';
import { appendToRecord } from './record.ts';
import type { Outcome, TestResult } from './result.ts';
import { caseId } from './units.ts';

const ERROR_LENGTH = 2_000;

function resultOf(test: TestCase): TestResult {
  const { state } = test.result();
  return {
    name: test.fullName,
    verdict: state === 'pending' ? 'skipped' : state,
    durationMs: Math.round(test.diagnostic()?.duration ?? 0),
  };
}

/** A skipped test proves nothing, and neither does a file without tests. */
function outcomeOf(
  unit: string,
  durationMs: number,
  tests: readonly TestCase[],
  otherErrors: readonly SerializedError[] = [],
): Outcome {
  const results = tests.map(resultOf);
  const [error] = [...otherErrors, ...tests.flatMap((test) => test.result().errors ?? [])];
  const hasPassed =
    error === undefined &&
    results.length > 0 &&
    results.every(({ verdict }) => verdict === 'passed');
  return {
    unit,
    verdict: hasPassed ? 'passed' : 'failed',
    durationMs: Math.round(durationMs),
    ...(error !== undefined && { error: String(error.message).slice(0, ERROR_LENGTH) }),
    tests: results,
  };
}

// biome-ignore lint/style/noDefaultExport: vitest loads a reporter by its default export.
export default class RecordReporter implements Reporter {
  readonly #order = assertDefined(readOrder(), "the runner's order");
  /** The last outcome of each file. An error outside all tests is charged to it. */
  readonly #last = new Map<string, Outcome>();

  onTestCaseResult(test: TestCase): void {
    const { case: name, remarks } = test.meta();
    if (name === undefined) return;
    const file = test.module.relativeModuleId;
    const outcome = outcomeOf(caseId(file, name), test.diagnostic()?.duration ?? 0, [test]);
    this.#append(file, { ...outcome, ...remarks });
  }

  onTestModuleEnd(module: TestModule): void {
    const file = module.relativeModuleId;
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    if (this.#order.cases.length > 0) {
      for (const error of errors) this.#charge(file, error);
      return;
    }
    // Some files do their work while they are loaded.
    const { collectDuration, duration } = module.diagnostic();
    const tests = [...module.children.allTests()];
    this.#append(file, outcomeOf(file, collectDuration + duration, tests, errors));
  }

  onTestRunEnd(_: readonly TestModule[], unhandledErrors: readonly SerializedError[]): void {
    for (const error of unhandledErrors) {
      const path = error['VITEST_TEST_PATH'];
      if (typeof path === 'string') this.#charge(relative(ROOT, path), error);
    }
  }

  #charge(file: string, { message }: SerializedError): void {
    const last = this.#last.get(file);
    if (last?.verdict !== 'passed') return;
    this.#append(file, {
      ...last,
      verdict: 'failed',
      error: String(message).slice(0, ERROR_LENGTH),
    });
  }

  #append(file: string, outcome: Outcome): void {
    this.#last.set(file, outcome);
    appendToRecord(tierOf(file), { ...this.#order.run, ...outcome });
  }
}
