/**
 * Creates the operator's Unix socket. It removes an existing path only if that is a socket on which no process
 * listens. So a second daemon cannot take the socket, and a wrong path in the configuration deletes no file.
 */
import { once } from 'node:events';
import { chmod, chown, lstat, mkdir, unlink } from 'node:fs/promises';
import type { Server } from 'node:net';
import { dirname } from 'node:path';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { connectError } from '../../linux/network/endpoint.ts';

const DIRECTORY_MODE = 0o755;
/** Limits the socket to its owner and group between `bind` and `chmod`. */
const BIND_UMASK = 0o117;
/** A daemon that does not accept within this time still holds the socket. */
const PROBE_LIMIT_MS = 1_000;

export type SocketRights = {
  /** Number of the group that it belongs to; null: that of the process. */
  readonly group: number | null;
  readonly mode: number;
};

/**
 * Binds `server` to `path` and resolves when it listens. A dead socket is removed first.
 * @throws {HoldfastError} SOCKET_IN_USE, NOT_A_SOCKET, SOCKET_UNUSABLE
 */
export async function listenOn(
  server: Server,
  path: string,
  { group, mode }: SocketRights,
): Promise<void> {
  try {
    await createDirectory(dirname(path));
    await removeDeadSocket(path);
    await bind(server, path);
    if (group !== null) await chown(path, process.getuid?.() ?? 0, group);
    await chmod(path, mode);
  } catch (error) {
    if (error instanceof HoldfastError) throw error;
    if (codeOf(error) === 'EADDRINUSE') throw new HoldfastError('SOCKET_IN_USE', { socket: path });
    const detail = messageOf(error);
    throw new HoldfastError('SOCKET_UNUSABLE', { socket: path, detail }, { cause: error });
  }
}

/** Creates one level only, such as /run/holdfast. So a misspelt path fails. */
async function createDirectory(path: string): Promise<void> {
  await mkdir(path, { mode: DIRECTORY_MODE }).catch((error: unknown) => {
    if (codeOf(error) !== 'EEXIST') throw error;
  });
}

async function removeDeadSocket(path: string): Promise<void> {
  const found = await lstat(path).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return null;
    throw error;
  });
  if (found === null) return;
  if (!found.isSocket()) throw new HoldfastError('NOT_A_SOCKET', { path });
  if (await isAnswered(path)) throw new HoldfastError('SOCKET_IN_USE', { socket: path });
  await unlink(path);
}

/** Anything but a refusal means that a process still holds the socket. */
async function isAnswered(path: string): Promise<boolean> {
  const error = await connectError({ path }, { timeoutMs: PROBE_LIMIT_MS });
  if (error === null || error.code === 'EAGAIN' || error.code === 'ACTION_TIMED_OUT') return true;
  if (error.code === 'ECONNREFUSED' || error.code === 'ENOENT') return false;
  throw error;
}

async function bind(server: Server, path: string): Promise<void> {
  // `listen` binds before it returns, so no other code runs with this mask.
  const before = process.umask(BIND_UMASK);
  try {
    server.listen(path);
  } finally {
    process.umask(before);
  }
  await once(server, 'listening');
}

const codeOf = (error: unknown) => (error as NodeJS.ErrnoException).code;
