/**
 * The daemon uses its configuration, its data and its socket by name. Whoever can change one of them can run any
 * command as root, on every node. An unprivileged daemon is left alone, because its user's umask decides there.
 */
import { dirname } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import { textOf } from '../kernel-files.ts';
import { exposedPart } from './trusted-path.ts';

export type OwnFiles = {
  /** The configuration file. */
  readonly path: string;
  readonly dataDirectory: string;
  readonly socketPath: string | null;
  readonly traceDirectory?: string | undefined;
};

/** The first file or directory through which another user can change one of these. Null: there is none. */
export async function exposedAmong(files: OwnFiles): Promise<string | null> {
  if (/^CapEff:\s*0+$/m.test(textOf('/proc/self/status'))) return null;
  const { path, dataDirectory, socketPath, traceDirectory } = files;
  for (const place of [path, dataDirectory, socketPath && dirname(socketPath), traceDirectory]) {
    // The first use of the place reports any other error.
    const exposed = place ? await exposedPart(place).catch(linkOf) : null;
    if (exposed !== null) return exposed;
  }
  return null;
}

/** @throws HoldfastError NODE_FILES_EXPOSED */
export async function refuseExposed(files: OwnFiles): Promise<void> {
  const exposed = await exposedAmong(files);
  if (exposed !== null)
    throw new HoldfastError('NODE_FILES_EXPOSED', { detail: `another user can change ${exposed}` });
}

/** The walk refuses to follow another user's link. */
function linkOf(error: unknown): string | null {
  const link = error instanceof HoldfastError ? error.context['link'] : undefined;
  return typeof link === 'string' ? link : null;
}
