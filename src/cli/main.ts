/** The entry point of the command line. It runs one command, prints its error, and sets the exit status. */
import { CommanderError } from 'commander';
import { releaseVersion } from '../linux/host/release.ts';
import { problemOf } from './command.ts';
import { EXIT, type ExitCode, exitCodeOf } from './exit-codes.ts';
import { failedCheck } from './inspect/check.ts';
import type { LoadDaemon } from './local.ts';
import { createParser } from './program.ts';
import { renderError } from './render/faults.ts';
import { harmless, terminalOf } from './render/terminal.ts';
import { explainMissingDaemon } from './setup/systemd-unit.ts';

/** Runs one command and sets the exit status; see exit-codes.ts. `daemon` is loaded by `run` alone. */
export async function runCommandLine(argv: readonly string[], daemon: LoadDaemon): Promise<void> {
  // A reader that has seen enough (`| head`) is no error.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    process.exit(error.code === 'EPIPE' ? EXIT.ok : EXIT.internal);
  });
  const ended = (code: ExitCode): void => {
    process.exitCode = code;
  };
  try {
    await createParser(releaseVersion(), ended, daemon).parseAsync(argv, { from: 'user' });
  } catch (error) {
    ended(report(explainMissingDaemon(error), argv));
  }
}

function report(error: unknown, argv: readonly string[]): ExitCode {
  // Commander has printed its own messages already.
  if (error instanceof CommanderError && error.exitCode === 0) return EXIT.ok;
  if (argv.includes('status') && argv.includes('--check')) {
    // A monitoring system would read the usual exit statuses as a warning or as an outage.
    const { line, exitCode } = failedCheck(error);
    process.stdout.write(
      `${argv.includes('--json') ? JSON.stringify(problemOf(error)) : harmless(line)}\n`,
    );
    return exitCode;
  }
  if (error instanceof CommanderError) return EXIT.usage;
  if (argv.includes('--json')) process.stdout.write(`${JSON.stringify(problemOf(error))}\n`);
  else {
    const plain = argv.includes('--no-color') ? { NO_COLOR: '1' } : {};
    const lines = renderError(terminalOf(process.stderr, { ...process.env, ...plain }), error);
    process.stderr.write(`${lines.join('\n')}\n`);
  }
  return exitCodeOf(error);
}
