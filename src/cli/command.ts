/** The context that every command gets. A command returns its exit status, and does not end the process itself. */

import { HoldfastError } from '../lib/error.ts';
import { monotonicClock } from '../linux/clock.ts';
import { Client, DEFAULT_SOCKET } from '../operator/api/client.ts';
import type { Answer, GroupStatus } from '../operator/api/operator.ts';
import { EXIT, type ExitCode } from './exit-codes.ts';
import {
  harmless,
  type Lines,
  paint,
  type Terminal,
  terminalOf,
  wrapped,
} from './render/terminal.ts';

type GlobalOptions = { socket?: string; json?: boolean; because?: string; color?: boolean };

export type CommandContext = ReturnType<typeof contextOf>;

export function contextOf({ socket, json = false, because, color }: GlobalOptions) {
  const { env, stdout, stderr } = process;
  let lastProgress = '';
  return {
    json,
    /** The value of `--socket`, without any default. */
    socket,
    terminal: terminalOf(stdout, color === false ? { ...env, NO_COLOR: '1' } : env),
    client: new Client(socket ?? (env['HOLDFAST_SOCKET'] || DEFAULT_SOCKET), because),
    clock: monotonicClock,
    print: (lines: Lines): void =>
      void stdout.write(lines.map((line) => `${harmless(line)}\n`).join('')),
    printJson: (value: unknown): void => void stdout.write(`${JSON.stringify(value)}\n`),
    notice: (line: string): void => void stderr.write(`note: ${line}\n`),
    /** Writes to stderr, unless the line repeats the previous one or `--json` is set. */
    progress(line: string): void {
      if (!json && line !== lastProgress) stderr.write(`${harmless(line)}\n`);
      lastProgress = line;
    },
  };
}

/** Prints `value` with `--json`, and `lines` without. */
export function printResult(context: CommandContext, value: unknown, lines: Lines): ExitCode {
  if (context.json) context.printJson(value);
  else context.print(lines);
  return EXIT.ok;
}

/** Prints the answer to a question, after a warning if it is stale. */
export function printAnswer<T>(
  context: CommandContext,
  answer: Answer<T>,
  render: (terminal: Terminal, data: T) => Lines,
): ExitCode {
  const { terminal } = context;
  if (context.json) context.printJson(answer);
  else context.print([...renderStaleness(terminal, answer), ...render(terminal, answer.data)]);
  return EXIT.ok;
}

export function renderStaleness(terminal: Terminal, answer: Answer<unknown>): Lines {
  if (!answer.stale) return [];
  const alarm = `STALE: ${answer.answeredBy} cannot reach a majority of the cluster.`;
  return [
    ...wrapped(alarm, terminal.width).map((line) => paint(terminal, 'alarm', line)),
    `This is its last known state (log index ${answer.appliedIndex}). It may be out of date.`,
    '',
  ];
}

/** The output of a failed command with `--json`. */
export function problemOf(error: unknown): object {
  if (error instanceof HoldfastError) return { ok: false, problem: error.toProblem() };
  return problemOf(new HoldfastError('INTERNAL', { detail: String(error) }));
}

/** While `work` runs, Ctrl-C, SIGTERM and SIGHUP only abort its signal, so that it can clean up. */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const ending = new AbortController();
  const end = () => ending.abort();
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, end);
  try {
    return await work(ending.signal);
  } finally {
    for (const signal of signals) process.off(signal, end);
  }
}

export const usage = (detail: string) => new HoldfastError('USAGE', { detail });

type Asker = Pick<CommandContext, 'client'>;

export const statusOf = ({ client }: Asker) => client.call('status', {});
export const snapshotOf = ({ client }: Asker) => client.call('snapshot', {});
export const stateOf = async (asker: Asker) => (await snapshotOf(asker)).data.state;

export async function groupStatusOf({ client }: Asker, group: string): Promise<GroupStatus> {
  const { data } = await client.call('groups', {});
  const found = data.find((candidate) => candidate.group === group);
  if (found === undefined) throw new HoldfastError('UNKNOWN_GROUP', { group });
  return found;
}
