/** Starts `main.js`, which unmounts and reads mount tables. It never sends it into a namespace that a user has made. */
import { fileURLToPath } from 'node:url';
import { assert } from '../../../lib/assert.ts';
import { HoldfastError } from '../../../lib/error.ts';
import { isBundled } from '../../host/release.ts';
import { NO_DEBUGGER } from '../../host/signals.ts';
import { type Mount, parseMountInfo } from '../../mounts.ts';
import { type RunOptions, run } from '../../process/run.ts';
import type { Namespace } from '../mount-namespaces.ts';

export type UnmountStep = Pick<Mount, 'id' | 'directory'> & {
  /**
   * - `unmount` fails if the mount is busy.
   * - `detach` is a lazy unmount, which includes the mounts below.
   * - `detach-privately` spares the peers of the mounts below, such as the original of a chroot's /dev/pts.
   */
  readonly how: 'unmount' | 'detach' | 'detach-privately';
};

export type UnmountJob = {
  /** Null: the one of this process. */
  readonly namespace: Namespace | null;
  readonly steps: readonly UnmountStep[];
};

/** A job without steps gets the text of its namespace's mount table. */
type Answer = { readonly table: string | null; readonly errors: readonly string[] };
type Limit = Pick<RunOptions, 'timeoutMs' | 'signal'>;

export function stepsFor(how: UnmountStep['how'], mounts: readonly Mount[]): UnmountStep[] {
  return mounts.map(({ id, directory }) => ({ id, directory, how }));
}

/** Tries each step, and returns the errors. @throws the signal's reason when it aborts */
export async function unmountAll(jobs: readonly UnmountJob[], limit: Limit): Promise<string[]> {
  const wanted = jobs.filter(({ steps }) => steps.length > 0);
  return (await ask(wanted, limit)).flatMap(({ errors }) => errors);
}

/** The whole table of each namespace, also if no process lives there. Null for one that could not be read. */
export async function readTables(
  namespaces: readonly Namespace[],
  limit: Limit,
): Promise<(readonly Mount[] | null)[]> {
  const jobs = namespaces.map((namespace) => ({ namespace, steps: [] }));
  const answers = await ask(jobs, limit);
  return jobs.map((_job, at) => {
    const table = answers[at]?.table ?? null;
    return table === null ? null : parseMountInfo(table);
  });
}

async function ask(jobs: readonly UnmountJob[], limit: Limit): Promise<readonly Answer[]> {
  if (jobs.length === 0) return [];
  for (const { namespace } of jobs)
    assert(namespace === null || namespace.maker === 0, "root enters no user's namespace");
  const main = fileURLToPath(new URL(isBundled ? 'unmounter.js' : 'main.js', import.meta.url));
  const options = { ...limit, input: JSON.stringify(jobs) };
  try {
    const { status, stdout, stderr } = await run([process.execPath, NO_DEBUGGER, main], options);
    if (status === 0) return JSON.parse(stdout) as Answer[];
    return [{ table: null, errors: [`${main}: status ${status}: ${stderr.trim().slice(-300)}`] }];
  } catch (error) {
    limit.signal?.throwIfAborted();
    if (!(error instanceof HoldfastError)) throw error;
    return [{ table: null, errors: [String(error)] }];
  }
}
