/**
 * Reads how far a starting program has come, from what the program says anyway (the parameter `progress`).
 * A refused login also writes a line into a database's log, so only the lines about recovery count.
 *
 * Reference: PostgreSQL's `log_startup_progress_interval` and `update_process_title`; proc(5).
 */

import { readFile } from '../../linux/files.ts';
import { processesBelow } from '../../linux/process/cgroup.ts';
import type { ProgressSource } from './values.ts';

/** So much of the end of a program's output is searched. */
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

/** Whether the words also show progress after the start. A hung program may print any line, at each probe. */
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
