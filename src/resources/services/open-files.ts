/**
 * Asks the kernel which files a running server holds open for writing.
 *
 * Reference: proc_pid_fd(5) and proc_pid_fdinfo(5).
 */
import { constants } from '../../linux/files.ts';
import { textOf } from '../../linux/kernel-files.ts';
import { childrenOf } from '../../linux/process/process.ts';
import { pidIn } from '../programs/application/pid-file.ts';
import type { DataOptions } from './data-directory.ts';

/** A server starts its background processes first. The later ones serve clients, and may have a million files. */
const MOST_CHILDREN = 16;
const MOST_FILES = 200;
const STANDARD_STREAM = /\/[012]$/;

export type OpenFile = {
  /** Without links. */
  readonly path: string;
  /** The server can neither read it nor change what it has written, so it is a log for people. */
  readonly isAppendOnly: boolean;
};

/** The files whose paths begin like one of `prefixes`, which have no links. A deleted file does not count. */
export async function openFilesAt(
  prefixes: readonly string[],
  { service, site, setup }: DataOptions,
): Promise<readonly OpenFile[]> {
  if (prefixes.length === 0 || service.pidFile === undefined) return [];
  const main = await pidIn(service.pidFile(site));
  const tables = [main, ...childrenOf(main).slice(0, MOST_CHILDREN)].map(
    (pid) => `/proc/${pid}/fd/`,
  );
  // The mode of such a link is that of the open file. A process may end meanwhile, so the status does not count.
  const isWritten = ['-type', 'l', '-perm', '-200', '-xtype', 'f', '!', '-lname', '* (deleted)'];
  const isOfData = ['-lname', `${site.directory}/*`];
  const find = ['find', ...tables, '!', ...isOfData, ...isWritten, '-printf', '%p\\0%l\\0'];
  const { stdout } = await setup.ask(...find);
  return [...stdout.matchAll(/\/proc\/([^\0]+)\0([^\0]+)\0/g)]
    .map(([, descriptor = '', path = '']) => ({ descriptor, path }))
    .filter(({ path }) => prefixes.some((prefix) => path.startsWith(prefix)))
    .slice(0, MOST_FILES)
    .map(({ descriptor, path }) => ({
      path,
      isAppendOnly: STANDARD_STREAM.test(descriptor) || appends(descriptor),
    }));
}

/** @param descriptor as `PID/fd/NUMBER`; one that has been closed meanwhile counts as a log */
function appends(descriptor: string): boolean {
  const octal = /^flags:\s*(\d+)/m.exec(
    textOf(`/proc/${descriptor.replace('/fd/', '/fdinfo/')}`),
  )?.[1];
  if (octal === undefined) return true;
  const flags = Number.parseInt(octal, 8);
  return (flags & constants.O_APPEND) !== 0 && (flags & constants.O_RDWR) === 0;
}
