/**
 * Finds the main process of a program that has gone into the background.
 *
 * A file that a dead node has left may name any process of this node. So the file counts only if it has changed since
 * the start, and if it names a member of the application's cgroup.
 */

import { basename, dirname, join } from 'node:path';
import type { Millis } from '../../../lib/ids.ts';
import { realpath, stat } from '../../../linux/files.ts';
import { readRegular } from '../../../linux/host/trusted-path.ts';
import { isMember } from '../../../linux/process/cgroup.ts';
import { markOf, type ProcessMark } from '../../../linux/process/process.ts';
import type { ActionContext } from '../../agent.ts';
import type { ApplicationRun } from '../application-run.ts';

const LOOK_EVERY_MS: Millis = 10;
const MOST_BYTES = 4096;

export type PidFile = { readonly path: string; readonly changedBefore: number | null };

/** Call it before the program starts. */
export async function openPidFile(path: string): Promise<PidFile> {
  return { path, changedBefore: await changeOf(path) };
}

/** Makes the named process the main one of the run. False if the run or the time ends first. */
export async function followPidFile(
  file: PidFile,
  run: ApplicationRun,
  timeoutMs: Millis,
  { signal, storageClock }: Pick<ActionContext, 'signal' | 'storageClock'>,
): Promise<boolean> {
  const { clock, cgroup } = run.surroundings;
  const startClock = storageClock ?? clock;
  const untilMs = startClock.now() + timeoutMs;
  while (cgroup !== null && startClock.now() < untilMs && (await run.lives())) {
    const mark = await namedProcess(file, cgroup);
    if (mark !== null) {
      if (mark.pid !== run.mainMark?.pid) run.adopt(mark);
      return true;
    }
    await clock.after(LOOK_EVERY_MS, signal);
  }
  return false;
}

async function namedProcess(
  { path, changedBefore }: PidFile,
  cgroup: string,
): Promise<ProcessMark | null> {
  const changed = await changeOf(path);
  if (changed === null || changed === changedBefore) return null;
  const pid = await pidIn(path);
  return isMember(cgroup, pid) ? markOf(pid) : null;
}

/** NaN if the file is missing, or does not begin with a number. */
export async function pidIn(path: string): Promise<number> {
  return Number.parseInt(await firstBytes(path).catch(() => ''), 10);
}

/** Empty if the file is missing. */
export async function linesOfPidFile(path: string): Promise<readonly string[]> {
  return (await firstBytes(path).catch(() => '')).split('\n').map((line) => line.trim());
}

/** Reads a small file, which the program's user can replace by a link or a pipe at any moment. */
export async function firstBytes(path: string): Promise<string> {
  // Deployments often reach the directory through a link of their own user, so only the last part must be trusted.
  return await readRegular(join(await realpath(dirname(path)), basename(path)), MOST_BYTES);
}

/** The time of the last change; null if there is no small regular file. */
async function changeOf(path: string): Promise<number | null> {
  const found = await stat(path).catch(() => null);
  return found?.isFile() === true && found.size <= MOST_BYTES ? found.ctimeMs : null;
}
