/**
 * Runs a command that leaves the CPUs and the disks to other programs.
 *
 * Its I/O has the lowest ordinary priority, and not the class `idle`. mq-deadline, the usual scheduler of SCSI disks,
 * holds a read of that class back for up to 10 s while any other request is pending. Each process that needs the same
 * page waits as well.
 *
 * The command may hold a mount, so it must never stay behind. An abort kills it, and so does the end of this process.
 * A killed process needs a CPU to exit, so an abort first gives it the ordinary priority back.
 *
 * Reference: sched(7), SCHED_IDLE and "The autogroup feature"; ioprio_set(2); PR_SET_PDEATHSIG(2const);
 * Linux block/mq-deadline.c, `prio_aging_expire`.
 */

import type { Millis } from '../../lib/ids.ts';
import { monotonicClock as clock } from '../clock.ts';
import { abortable, withDeadline } from '../deadline.ts';
import { comeFirst } from '../host/scheduling.ts';
import { launch } from './launch.ts';
import { groupMembers, type ProcessMark, sendSignal } from './process.ts';
import { commandEnvironment } from './run.ts';

/** A priority counts only within a session if the kernel has autogroups. Only the shell hears of its parent's end. */
const SUPERVISOR = `exec >/dev/null 2>&1
trap 'kill -KILL 0' TERM
echo 19 > /proc/self/autogroup
chrt --idle 0 ionice --class best-effort --classdata 7 -- "$@" &
wait $!`;
const ORDINARY_NICE = 0;

/**
 * Returns the exit status, and discards the output. Null: a signal or the timeout has ended the command.
 *
 * @throws HoldfastError as `launch`; the signal's reason when it aborts, without waiting for the exit
 */
export async function runWhenIdle(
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
    if (status === null) killPromptly(child.mark);
    child.output?.destroy();
    child.errors?.destroy();
  }
}

function killPromptly(leader: ProcessMark): void {
  const members = groupMembers(leader);
  for (const { pid } of members) comeFirst(ORDINARY_NICE, pid);
  if (members.length > 0) sendSignal(-leader.pid, 'SIGKILL');
}
