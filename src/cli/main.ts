/** The entry point of the command line. It runs one command, prints its error, and sets the exit status. */
import { CommanderError } from 'commander';
import { releaseVersion } from '../linux/host/release.ts';
import { problemOf, usage } from './command.ts';
import { EXIT, type ExitCode, exitCodeOf } from './exit-codes.ts';
import { failedCheck } from './inspect/check.ts';
import type { LoadDaemon } from './local.ts';
import { watchOutput } from './output.ts';
import { createParser } from './program.ts';
import { renderError } from './render/faults.ts';
import { harmless, terminalOf } from './render/terminal.ts';
import { explainMissingDaemon } from './setup/systemd-unit.ts';

/** How to report an error. It is read from the bare arguments, because the parser may fail before it gets to them. */
type Manner = Readonly<Record<'isJson' | 'isCheck' | 'isPlain', boolean>>;

/** Runs one command and sets the exit status; see exit-codes.ts. `daemon` is loaded by `run` alone. */
export async function runCommandLine(argv: readonly string[], daemon: LoadDaemon): Promise<void> {
  const manner: Manner = {
    isJson: argv.includes('--json'),
    isCheck: argv.includes('status') && argv.includes('--check'),
    isPlain: argv.includes('--no-color'),
  };
  watchOutput((error) => {
    printToStderr(error, manner);
    return statusAfter(error, manner);
  });
  const ended = (code: ExitCode): void => {
    process.exitCode = code;
  };
  try {
    const parser = createParser(releaseVersion(), ended, daemon);
    if (manner.isJson) parser.configureOutput({ writeErr: () => undefined });
    await parser.parseAsync(argv, { from: 'user' });
  } catch (error) {
    ended(report(explainMissingDaemon(error), manner));
  }
}

function report(thrown: unknown, manner: Manner): ExitCode {
  const isOfParser = thrown instanceof CommanderError;
  if (isOfParser && thrown.exitCode === 0) return EXIT.ok;
  const error = isOfParser ? usage(detailOf(thrown)) : thrown;
  if (manner.isJson) process.stdout.write(`${JSON.stringify(problemOf(error))}\n`);
  else if (manner.isCheck) process.stdout.write(`${harmless(failedCheck(thrown).line)}\n`);
  // The parser has printed its own message already.
  else if (!isOfParser) printToStderr(error, manner);
  return statusAfter(error, manner);
}

function detailOf({ code, message }: CommanderError): string {
  // For this mistake, the parser has only the help and no message.
  if (code === 'commander.help') return 'expected the name of a command';
  return message.replace(/^error: /, '').replaceAll('\n', ' ');
}

function printToStderr(error: unknown, { isPlain }: Manner): void {
  const environment = isPlain ? { ...process.env, NO_COLOR: '1' } : process.env;
  const lines = renderError(terminalOf(process.stderr, environment), error);
  process.stderr.write(`${lines.join('\n')}\n`);
}

/** A monitoring system would read the usual exit statuses as a warning or as an outage. */
function statusAfter(error: unknown, { isCheck }: Manner): ExitCode {
  return isCheck ? failedCheck(error).exitCode : exitCodeOf(error);
}
