/**
 * A reporter for vitest that appends the results of units to the record.
 *
 * A run may be killed at any moment, so a failure is appended as soon as vitest reports it, and a pass only when its
 * unit has ended. A unit may therefore get several lines in one run, and the last one holds.
 */
import { relative } from 'node:path';
import type {
  Reporter,
  TestCase,
  TestModule,
  TestRunEndReason,
  TestSpecification,
  Vitest,
} from 'vitest/node';
import { assertDefined } from '../../../src/lib/assert.ts';
import { ROOT, tierOf } from '../tiers.ts';
import { readOrder } from './order.ts';
import { appendToRecord } from './record.ts';
import type { Outcome, TestResult } from './result.ts';
import { caseId } from './units.ts';

const ERROR_LENGTH = 2_000;
const CRASHED = 'its process ended without a verdict';

/** An error that no test has caught. vitest notes where it was at that time. */
type Unhandled = {
  readonly message: unknown;
  readonly VITEST_TEST_PATH?: string;
  readonly VITEST_TEST_NAME?: string;
};

function resultOf(test: TestCase): TestResult {
  const { state } = test.result();
  return {
    name: test.fullName,
    verdict: state === 'pending' ? 'skipped' : state,
    durationMs: Math.round(test.diagnostic()?.duration ?? 0),
  };
}

/** A skipped test proves nothing, and neither does a file without tests. */
function outcomeOf(unit: string, durationMs: number, tests: readonly TestCase[]): Outcome {
  const results = tests.map(resultOf);
  const hasPassed = results.length > 0 && results.every(({ verdict }) => verdict === 'passed');
  const [error] = tests.flatMap((test) => test.result().errors ?? []);
  return {
    unit,
    verdict: hasPassed ? 'passed' : 'failed',
    durationMs: Math.round(durationMs),
    ...(error !== undefined && { error: abridged(error.message) }),
    tests: results,
  };
}

const abridged = (message: unknown): string => String(message).slice(0, ERROR_LENGTH);

function unitOf(test: TestCase): string {
  const [file, name] = [test.module.relativeModuleId, test.meta().case];
  return name === undefined ? file : caseId(file, name);
}

const outcomeOfTest = (test: TestCase): Outcome => ({
  ...outcomeOf(unitOf(test), test.diagnostic()?.duration ?? 0, [test]),
  ...test.meta().remarks,
});

// biome-ignore lint/style/noDefaultExport: vitest loads a reporter by its default export.
export default class RecordReporter implements Reporter {
  readonly #order = assertDefined(readOrder(), "the runner's order");
  #unhandled: () => readonly Unhandled[] = () => [];
  #unhandledCharged = 0;
  /** The tests of each file of this run. A file has none until it is loaded. */
  readonly #tests = new Map<string, readonly TestCase[]>();
  /** The last line of each unit. */
  readonly #outcomes = new Map<string, Outcome>();
  /** For a unit, the first error outside its tests. */
  readonly #errors = new Map<string, string>();

  onInit(vitest: Vitest): void {
    this.#unhandled = () => vitest.state.getUnhandledErrors() as Unhandled[];
  }

  onTestRunStart(files: readonly TestSpecification[]): void {
    for (const { moduleId } of files) this.#tests.set(relative(ROOT, moduleId), []);
  }

  onTestModuleCollected(module: TestModule): void {
    this.#tests.set(module.relativeModuleId, [...module.children.allTests()]);
  }

  onTestCaseResult(test: TestCase): void {
    this.#chargeUnhandled();
    const file = test.module.relativeModuleId;
    const isFirstFailure = test.result().state === 'failed' && !this.#outcomes.has(unitOf(test));
    // The last case ends with its file, whose hooks may still fail.
    const endsUnit = test.meta().case !== undefined && test !== this.#tests.get(file)?.at(-1);
    if (isFirstFailure || endsUnit) this.#append(file, outcomeOfTest(test));
  }

  onTestModuleEnd(module: TestModule): void {
    this.#chargeUnhandled();
    const file = module.relativeModuleId;
    const tests = [...module.children.allTests()];
    const errors = [module, ...module.children.allSuites()].flatMap((suite) => suite.errors());
    for (const { message } of errors) this.#charge(file, this.#testAt(file), message);
    // Some files do their work while they are loaded.
    const { collectDuration, duration } = module.diagnostic();
    const last = tests.at(-1);
    const endsWithCase = last?.meta().case !== undefined;
    this.#append(
      file,
      endsWithCase ? outcomeOfTest(last) : outcomeOf(file, collectDuration + duration, tests),
    );
  }

  onTestRunEnd(_files: unknown, _errors: unknown, reason: TestRunEndReason): void {
    this.#chargeUnhandled();
    if (reason === 'interrupted') return;
    for (const file of this.#tests.keys()) {
      const test = this.#testAt(file);
      if (!this.#outcomes.has(test === undefined ? file : unitOf(test)))
        this.#charge(file, test, CRASHED);
    }
  }

  /** The test with this name. Without one, the test that the file has got to. */
  #testAt(file: string, name?: string): TestCase | undefined {
    const tests = this.#tests.get(file) ?? [];
    return (
      tests.find((test) => test.name === name) ??
      tests.find((test) => !this.#outcomes.has(unitOf(test))) ??
      tests.at(-1)
    );
  }

  #chargeUnhandled(): void {
    const errors = this.#unhandled().slice(this.#unhandledCharged);
    this.#unhandledCharged += errors.length;
    for (const { message, VITEST_TEST_PATH: path, VITEST_TEST_NAME: name } of errors) {
      // The runner blames an error without a file on all files.
      if (path === undefined) continue;
      const file = relative(ROOT, path);
      this.#charge(file, this.#testAt(file, name), message);
    }
  }

  /** Fails the unit of this test, whatever its tests say. */
  #charge(file: string, test: TestCase | undefined, message: unknown): void {
    const unit = test === undefined ? file : unitOf(test);
    if (this.#errors.has(unit)) return;
    this.#errors.set(unit, abridged(message));
    this.#append(
      file,
      this.#outcomes.get(unit) ?? { ...outcomeOf(unit, 0, []), ...test?.meta().remarks },
    );
  }

  #append(file: string, ofTests: Outcome): void {
    const error = this.#errors.get(ofTests.unit);
    const outcome: Outcome =
      error === undefined ? ofTests : { error, ...ofTests, verdict: 'failed' };
    this.#outcomes.set(outcome.unit, outcome);
    appendToRecord(tierOf(file), { ...this.#order.run, ...outcome });
  }
}
