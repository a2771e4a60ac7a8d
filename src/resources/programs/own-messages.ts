/**
 * Reads why a program has ended, and how far a starting one has come (the parameter `progress`), from its own output.
 * A refused login also writes a line into a database's log, so only the lines about recovery count.
 *
 * Reference: PostgreSQL's `log_startup_progress_interval` and `update_process_title`; proc(5).
 */

import { shortened } from '../../lib/shortened.ts';
import { readFile } from '../../linux/files.ts';
import { processesBelow } from '../../linux/process/cgroup.ts';
import type { ProgressSource } from './values.ts';

/** This much of the end of a program's output is searched. */
export const OUTPUT_BYTES = 16_384;

const LINES: Readonly<Record<ProgressSource, RegExp>> = {
  postgresql: /(?:syncing data directory|resetting unlogged relations|redo in progress).*/g,
  mariadb: /(?<=\[Note\] )(?:InnoDB: |Aria engine: |.*[Rr]ecover).*/g,
  output: /\S.*/g,
};

/** `postgres: 15/main: startup recovering 00000001000000000000002A`. The name of the cluster is optional. */
const RECOVERY_TITLE =
  /^postgres: (?:.*: )?(?:startup (recovering \w+)|checkpointer (performing end-of-recovery checkpoint))/;
const MIB = 2 ** 20;

/** Measures of progress. They consist of fixed words and short numbers, so they cannot carry what a client has sent. */
const FIGURES = [
  /^(?:recovering [0-9A-F]{24}|performing end-of-recovery checkpoint), \d{1,9} MiB written$/,
  /^redo in progress, elapsed time: [\d.]{1,9} s, current LSN: [0-9A-F]{1,8}\/[0-9A-F]{1,8}$/,
  /^(?:syncing data directory|resetting unlogged relations)/,
  /^InnoDB: (?:Starting crash recovery|Read redo log up to LSN=\d{1,15})/,
  /^InnoDB: (?:To recover:|Starting (?:final|a) batch to recover) \d{1,9} pages/,
  /(?<![\d.])\d{1,3}(?:\.\d{1,2})? ?%/,
];

/** The severities of PostgreSQL, MariaDB, nginx and most logging libraries, the worst first; then exceptions. */
const SEVERITIES = [
  /\bPANIC\b/,
  /\bFATAL\b|\[emerg\]/,
  /\bERROR\b/,
  /(?:Error|Exception):|^panic:|^\S+: error:/,
];
/** The stack that Node.js and Java print after an exception. */
const STACK_FRAME = /^(?:at \S|\.\.\. \d+ more$)/;
/** An error further back is probably about a client, and not about the program's end. */
const LAST_LINES = 5;
/** Two such lines fit into an entry of the history. */
const LINE_LENGTH = 300;

/**
 * The last line of `output`, behind the error that has led to it. A server's last line often says only "database
 * system is shut down" or "Aborting". Empty if there is no output.
 *
 * @param searchedLines Infinity for a program without clients, such as initdb, which may print pages after its error
 */
export function lastMessage(output: string, searchedLines = LAST_LINES): string {
  const lines = output
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '' && !STACK_FRAME.test(line))
    .slice(-searchedLines);
  const [cause] = SEVERITIES.flatMap((severity) => lines.filter((line) => severity.test(line)));
  const causeAt = cause === undefined ? -1 : lines.indexOf(cause);
  return lines
    .filter((_, at) => at === causeAt || at === lines.length - 1)
    .map((line) => shortened(line, LINE_LENGTH))
    .join(' | ');
}

/** The part of a message about progress that may be shown at any time (`quoting.ts`). It may be empty. */
export function figureIn(words: string): string {
  return FIGURES.map((figure) => figure.exec(words)?.[0]).find(Boolean) ?? '';
}

/** Whether the messages also show progress after the start. A hung program may print any line, at each probe. */
export function tellsOfRecovery(source: ProgressSource | undefined): boolean {
  return source !== undefined && source !== 'output';
}

/** Empty if the program has said nothing about its start. */
export async function ownMessage(
  source: ProgressSource,
  { cgroup, output }: { readonly cgroup: string | null; readonly output: string },
): Promise<string> {
  const title = source === 'postgresql' && cgroup !== null ? await recoveryTitle(cgroup) : '';
  return title || (output.match(LINES[source])?.at(-1)?.trim() ?? '');
}

/** The titles do not depend on where PostgreSQL logs. A checkpoint keeps its title, so its writes count too. */
async function recoveryTitle(cgroup: string): Promise<string> {
  const titles: string[] = [];
  let written = 0;
  for (const pid of processesBelow(cgroup)) {
    // A process may end at any moment.
    const read = (file: string) => readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '');
    const [, replay, checkpoint] = RECOVERY_TITLE.exec(await read('cmdline')) ?? [];
    const title = replay ?? checkpoint;
    if (title === undefined) continue;
    titles.push(title);
    written += Number(/^wchar: (\d+)/m.exec(await read('io'))?.[1] ?? 0);
  }
  return titles.length === 0 ? '' : `${titles.sort()[0]}, ${Math.floor(written / MIB)} MiB written`;
}
