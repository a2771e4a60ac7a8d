/**
 * Removes the lock files that a crash has left. The lock file of a dead node may name an unrelated process of this
 * node, and PostgreSQL would then refuse to start. But the lock of a living server must stay, also if
 * `outside-servers.ts` has not taken that server in, because two servers would destroy the data.
 *
 * Reference: CreateLockFile in PostgreSQL's src/backend/utils/init/miscinit.c; proc_sysvipc(5).
 */
import { dirname } from 'node:path';
import { textOf } from '../../../linux/kernel-files.ts';
import { findProcesses } from '../../../linux/process/find.ts';
import { statusOf } from '../../../linux/process/process.ts';
import { searchPath } from '../../../linux/process/run.ts';
import type { Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { programDirectories } from './versions.ts';

/** Only a crash leaves this file behind. It begins with the server's process id. */
export function socketLockOf({ run, port }: Site): string {
  return `${run}/.s.PGSQL.${port}.lock`;
}

/** @throws HoldfastError SERVICE_SETUP_FAILED */
export async function removeStaleLocks(site: Site, setup: Setup): Promise<void> {
  const { directory } = site;
  const lock = `${directory}/postmaster.pid`;
  const file = await setup.metadata(lock);
  // A lock file that appears from now on belongs to a server that an operator has just started.
  if (file === null) {
    if (await setup.metadata(socketLockOf(site))) await setup.run('rm', '-f', socketLockOf(site));
    return;
  }
  if ((await holderOfLock(site, setup)) === null)
    await setup.run('rm', '-f', lock, socketLockOf(site));
}

/** The process id of the server that runs on the data. Null: there is none. */
export async function holderOfLock(site: Site, setup: Setup): Promise<number | null> {
  const { directory } = site;
  const lock = `${directory}/postmaster.pid`;
  const file = await setup.metadata(lock);
  // A server for a single user writes its number with a minus.
  const pid = Math.abs(Number(await setup.read('head', '-n1', lock)));
  const isHeld =
    statusOf(pid, 'Uid') === file?.uid &&
    (hasCreatedSharedMemory(pid) || (await runsPostgres(pid, site))) &&
    // Only root can look into every process.
    (await setup.asRoot.succeeds('test', directory, '-ef', `/proc/${pid}/cwd`));
  return isHeld ? pid : null;
}

/** Each server does so a moment after it has taken the lock, wherever it is installed. Column 5 is the creator. */
function hasCreatedSharedMemory(pid: number): boolean {
  const segments = textOf('/proc/sysvipc/shm').split('\n');
  return segments.some((line) => Number(line.trim().split(/\s+/)[4]) === pid);
}

async function runsPostgres(pid: number, { server, account }: Site): Promise<boolean> {
  const directories = async () => [
    dirname(server.path),
    ...(await programDirectories()),
    ...searchPath(),
  ];
  const wanted = { programs: ['postgres'], directories, user: account.name };
  return (await findProcesses(wanted)).some((found) => found.isInstalled && found.pid === pid);
}
