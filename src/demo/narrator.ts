/** Prints the demo: each line with the time since the start, and with `--json` the report as the last line. */
import { renderTimeline } from '../cli/render/chart.ts';
import { terminalOf } from '../cli/render/terminal.ts';
import type { Timeline } from '../operator/api/operator.ts';
import { failureLines } from './failure.ts';
import { type DemoReport, INDENT, type Output } from './scenario.ts';

type Options = { readonly json: boolean; readonly patient: boolean };

const CLOCK_WIDTH = 8;

export class Narrator implements Output {
  /** With `--json`, standard output has only the report. */
  readonly stream: NodeJS.WriteStream;
  readonly #options: Options;
  readonly #beganMs = performance.now();

  constructor(options: Options) {
    this.#options = options;
    this.stream = options.json ? process.stderr : process.stdout;
  }

  readonly say = (line: string): void => {
    const seconds = (performance.now() - this.#beganMs) / 1000;
    const clock = `${seconds.toFixed(1)} s `.padStart(CLOCK_WIDTH);
    this.stream.write(line === '' ? '\n' : `${clock} ${line}\n`);
  };

  readonly draw = (timeline: Timeline): void => {
    const terminal = terminalOf(this.stream, process.env);
    const width = terminal.width - CLOCK_WIDTH - 1 - INDENT.length;
    for (const line of renderTimeline({ ...terminal, width }, timeline))
      this.say(`${INDENT}${line}`);
  };

  /** Also sets the exit status. `more` joins the JSON. */
  report(report: DemoReport, more: object = {}): void {
    this.#conclude({ ...report, ...more });
  }

  fail(error: unknown): void {
    for (const line of failureLines(error, this.#options)) this.say(line);
    this.#conclude({ ok: false, error: String(error) });
  }

  #conclude(result: { readonly ok: boolean; readonly error?: string }): void {
    if (this.#options.json) process.stdout.write(`${JSON.stringify(result)}\n`);
    process.exitCode = result.ok ? 0 : 1;
  }
}
