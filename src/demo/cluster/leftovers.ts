/**
 * Removes a local cluster whose owner, the demo, was killed and could not clean up.
 *
 * The owner holds a pipe to a second process (`sweeper.ts`), which removes the cluster when the pipe closes. If that
 * process is killed too, the next owner finds the directory, because nobody listens on its socket any more.
 * Neither way needs root or any program but Node.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { HoldfastError, messageOf } from '../../lib/error.ts';
import { argvOf } from '../programs.ts';
import { until } from '../until.ts';
import { marked, removeControlGroups, signalAll } from './processes.ts';

const PREFIX = 'holdfast-';
/** Unlike a process id, a socket is not reused, and means the same in every pid namespace. */
const OWNER_SOCKET = 'local-cluster.sock';
const CLUSTER_ID = 'cluster-id';

/** The path of a Unix socket has at most 107 bytes, and the name of an emulated disk has no space and no `#`. */
const USABLE_ROOT = /^[!"$-~]{1,64}$/;

/** @throws {HoldfastError} DEMO_FAILED if the cluster cannot run there */
function temporaryRoot(): string {
  const root = resolve(tmpdir());
  const refusal = (why: string) =>
    new HoldfastError('DEMO_FAILED', { detail: `${why}; set TMPDIR to another directory` });
  if (!USABLE_ROOT.test(root))
    throw refusal(
      `the path "${root}" may have at most 64 characters of ASCII, without a space or #`,
    );
  try {
    accessSync(`${root}/.`, constants.R_OK | constants.W_OK | constants.X_OK);
  } catch (error) {
    throw refusal(`the temporary directory is not usable (${messageOf(error)})`);
  }
  return root;
}

/** Makes a temporary directory. When this process ends, it is removed with all processes marked with it. */
export async function ownDirectory(clusterId: string): Promise<string> {
  const directory = mkdtempSync(join(temporaryRoot(), PREFIX));
  // In a session of its own, the sweeper survives a signal to the whole process group.
  const [node, ...args] = argvOf('demo-sweeper');
  spawn(node, [...args, directory], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  }).unref();
  writeFileSync(join(directory, CLUSTER_ID), clusterId);
  const server = createServer((connection) => connection.destroy()).unref();
  await once(server.listen(join(directory, OWNER_SOCKET)), 'listening');
  return directory;
}

/** Kills the cluster's processes, and removes its cgroups and its directory. */
export async function removeCluster(directory: string): Promise<void> {
  // A daemon may start another process just before it is killed.
  const killAll = () => {
    const pids = marked(directory).map(({ pid }) => pid);
    signalAll(pids, 'SIGKILL');
    return pids.length === 0;
  };
  await until(killAll, { what: `the processes of ${directory} have ended` });
  const idFile = join(directory, CLUSTER_ID);
  if (existsSync(idFile)) await removeControlGroups(readFileSync(idFile, 'utf8'));
  rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
}

/** Removes this user's clusters whose owner is dead. A failure is printed, and does not stop the start. */
export async function removeAbandoned(parent = temporaryRoot()): Promise<void> {
  for (const name of readdirSync(parent).filter((entry) => entry.startsWith(PREFIX))) {
    const directory = join(parent, name);
    try {
      if (await isAbandoned(directory)) await removeCluster(directory);
    } catch (error) {
      console.error(`failed to remove the old cluster in ${directory}: ${messageOf(error)}`);
    }
  }
}

async function isAbandoned(directory: string): Promise<boolean> {
  const stats = lstatSync(directory, { throwIfNoEntry: false });
  if (!stats?.isDirectory() || stats.uid !== process.geteuid?.()) return false;
  const socket = connect(join(directory, OWNER_SOCKET));
  // A directory without that socket belongs to something else, such as a test.
  const isRefused = await once(socket, 'connect').then(
    () => false,
    ({ code }: NodeJS.ErrnoException) => code === 'ECONNREFUSED',
  );
  socket.destroy();
  return isRefused;
}
