/**
 * Prepares this machine for `init`, `join` and `restore`. It tries everything that the daemon will need, before any
 * step that cannot be undone: an invitation works once.
 */
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { lstat, mkdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { dirname, join, resolve } from 'node:path';
import { HoldfastError } from '../../lib/error.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { refuseExposed } from '../../linux/host/own-files.ts';
import type { Identity } from '../../mesh/identity.ts';
import { expectService, SERVICE_FILE } from './systemd-unit.ts';

export type PlaceOptions = {
  readonly dataDirectory: string;
  readonly config?: string | undefined;
  /** The machine may hold the data of this member, which `old-node.ts` sets aside. */
  readonly replace?: string | undefined;
  readonly start?: boolean | undefined;
};

export type Place = {
  readonly dataDirectory: string;
  /** The path of the configuration file, which does not exist yet. */
  readonly path: string;
  /** null: the usual place. */
  readonly socketPath: string | null;
};

/** As systemd makes the directory of a service's configuration. */
const DIRECTORY_MODE = 0o755;
/** More than the configuration of a node in a cluster of a thousand. */
const TRIAL_BYTES = 262_144;

/**
 * Where the new node will have its files. Changes nothing.
 * @throws {HoldfastError} CONFIG_EXISTS, DATA_DIRECTORY_USED, and what `expectService` throws
 */
export async function placeOf(options: PlaceOptions, socketPath: string | null): Promise<Place> {
  const { start = false, config } = options;
  const dataDirectory = resolve(options.dataDirectory);
  const path = resolve(config ?? (start ? SERVICE_FILE : join(dataDirectory, 'holdfast.yaml')));
  // lstat also finds a dangling link. `prepare` reports a path that cannot be reached.
  const found = await lstat(path).catch(() => null);
  const mustBeEmpty = options.replace === undefined;
  if (mustBeEmpty && found !== null) throw new HoldfastError('CONFIG_EXISTS', { path });
  if (mustBeEmpty && existsSync(join(dataDirectory, 'log', 'CURRENT'))) {
    throw new HoldfastError('DATA_DIRECTORY_USED', { directory: dataDirectory });
  }
  if (start) await expectService(path);
  return { dataDirectory, path, socketPath };
}

/**
 * Makes the directories and the key, and tries whether the daemon can write and listen.
 * @throws {HoldfastError} IDENTITY_*, DATA_DIRECTORY_UNUSABLE, CONFIG_UNWRITABLE, SOCKET_*, PORT_IN_USE,
 *   ADDRESS_NOT_LOCAL, LISTEN_FAILED, NODE_FILES_EXPOSED
 */
export async function prepare(
  { dataDirectory, path, socketPath }: Place,
  addresses: Readonly<Record<string, string>>,
): Promise<Identity> {
  const { loadOrCreateIdentity } = await import('../../mesh/identity.ts');
  const identity = await loadOrCreateIdentity(dataDirectory);
  await tryWriting(dataDirectory, 'DATA_DIRECTORY_UNUSABLE');
  await tryWriting(dirname(path), 'CONFIG_UNWRITABLE');
  if (socketPath !== null) await trySocket(socketPath);
  await refuseExposed({ dataDirectory, path, socketPath });
  // `addressesOf` has tried TCP. The guardians use UDP.
  const { listenForEvidence } = await import('../../daemon/lease/io/evidence-listener.ts');
  for (const address of Object.values(addresses))
    await (await listenForEvidence(address, () => undefined)).stop();
  return identity;
}

async function tryWriting(directory: string, code: ProblemCode): Promise<void> {
  const trial = join(directory, `trial-${randomUUID()}`);
  try {
    await mkdir(directory, { recursive: true, mode: DIRECTORY_MODE });
    const options = { flag: 'wx', mode: 0o600, flush: true };
    await writeFile(trial, Buffer.alloc(TRIAL_BYTES), options).finally(() =>
      rm(trial, { force: true }),
    );
  } catch (error) {
    throw new HoldfastError(code, { directory, detail: String(error) }, { cause: error });
  }
}

async function trySocket(path: string): Promise<void> {
  const { listenOn } = await import('../../operator/server/socket.ts');
  const server = createServer();
  await listenOn(server, path, { group: null, mode: 0o600 });
  await new Promise((closed) => server.close(closed));
}
