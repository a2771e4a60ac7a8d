/**
 * Runs a long command that reads files, and for which nothing waits. It may hold a mount, so it must never stay behind:
 * an abort kills it, and so does the end of this process.
 *
 * Its I/O has the lowest ordinary priority, and not the class `idle`. mq-deadline, the usual scheduler of SCSI disks,
 * holds a read of that class back for up to 10 s while any other request is pending. Each process that needs the same
 * page waits as well. Its CPU priority is the ordinary one, because a starved process can neither read nor exit.
 *
 * Reference: ioprio_set(2); PR_SET_PDEATHSIG(2const); Linux block/mq-deadline.c, `prio_aging_expire`.
 */
import type { Millis } from '../../lib/ids.ts';
import { monotonicClock as clock } from '../clock.ts';
import { abortable, withDeadline } from '../deadline.ts';
import { launch } from './launch.ts';
import { commandEnvironment, killGroupOf } from './run.ts';

/** Only the shell hears of its parent's end. It then kills its whole process group. */
const SUPERVISOR = `exec >/dev/null 2>&1
trap 'kill -KILL 0' TERM
ionice --class best-effort --classdata 7 -- "$@" &
wait $!`;

/**
 * Returns the exit status, and discards the output. Null: a signal or the timeout has ended the command.
 *
 * @throws HoldfastError as `launch`; the signal's reason when it aborts, without waiting for the exit
 */
export async function runInBackground(
  argv: readonly string[],
  { signal, timeoutMs }: { readonly signal: AbortSignal; readonly timeoutMs: Millis },
): Promise<number | null> {
  const child = await launch({
    argv: ['setpriv', '--pdeathsig', 'TERM', 'sh', '-c', SUPERVISOR, 'sh', ...argv],
    environment: commandEnvironment(),
    directory: '/',
    input: 'nothing',
    output: 'pipes',
    signal,
  });
  child.unref();
  const work = async (bound: AbortSignal) => (await abortable(child.ended, bound)).status;
  let status: number | null = null;
  try {
    status = await withDeadline({ clock, timeoutMs, outer: signal, work, late: () => null });
    return status;
  } finally {
    if (status === null) killGroupOf(child);
    child.output?.destroy();
    child.errors?.destroy();
  }
}
