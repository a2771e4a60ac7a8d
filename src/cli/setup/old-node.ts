/**
 * `holdfast join --replace` on a machine that still holds the old member's key, log or configuration.
 *
 * The new key waits in a folder of its own. The old files move only when the cluster has admitted that key,
 * so a refused join changes nothing. No file is deleted.
 */
import { existsSync } from 'node:fs';
import { copyFile, mkdtemp, rename, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { checkedConfig } from '../../config/new-file.ts';
import { readConfigText } from '../../config/source.ts';
import { FIRST_START_FILE } from '../../daemon/raft/io/first-start.ts';
import { LevelLogStore } from '../../daemon/raft/io/level-log-store.ts';
import { syncPath, unusable } from '../../daemon/raft/io/open-database.ts';
import { HoldfastError, hasCode } from '../../lib/error.ts';
import { IDENTITY_FILE } from '../../mesh/identity.ts';
import { DEFAULT_SOCKET } from '../../operator/api/client.ts';
import type { Place } from './new-node.ts';

type Owner = { readonly clusterId: string; readonly node: string };

/** The key goes first. With the old key and no log, a daemon could vote twice. */
const FILES = [IDENTITY_FILE, 'log', FIRST_START_FILE];

/** Takes the data directory and the socket from the old file, unless the command line names them. */
export async function withOldPaths(
  place: Place,
  node: string,
  namesDirectory: boolean,
): Promise<Place> {
  const { path } = place;
  if (!existsSync(path)) return place;
  const old = checkedConfig(path, await readConfigText(path), node);
  const { dataDirectory } = namesDirectory ? place : old;
  const oldSocket = old.socketPath === DEFAULT_SOCKET ? null : old.socketPath;
  return { path, dataDirectory, socketPath: place.socketPath ?? oldSocket };
}

/**
 * Null: no daemon has run on this machine.
 * @throws {HoldfastError} DATA_DIRECTORY_LOCKED while the daemon runs, or an error about another node's files
 */
export async function findOldNode(place: Place, owner: Owner) {
  const { dataDirectory, path } = place;
  const directory = join(dataDirectory, 'log');
  if (![path, directory, join(dataDirectory, FIRST_START_FILE)].some((file) => existsSync(file)))
    return null;
  const configText = existsSync(path) ? await readConfigText(path) : undefined;
  if (
    configText !== undefined &&
    checkedConfig(path, configText, owner.node).clusterId !== owner.clusterId
  ) {
    throw new HoldfastError('CONFIG_EXISTS', { path });
  }
  try {
    if (existsSync(directory)) await (await LevelLogStore.open({ directory, ...owner })).close();
  } catch (error) {
    // A damaged log is a reason to be here.
    if (!hasCode(error, 'DATABASE_CORRUPT')) throw error;
  }
  const staging = { ...place, dataDirectory: join(dataDirectory, 'replacement') };
  return { configText, staging, setAside: () => setAside(place, staging.dataDirectory) };
}

/** Returns the folder that holds the old files now. */
async function setAside({ dataDirectory, path }: Place, staging: string): Promise<string> {
  try {
    const aside = await mkdtemp(join(dataDirectory, 'replaced-'));
    for (const name of FILES.filter((file) => existsSync(join(dataDirectory, file)))) {
      await rename(join(dataDirectory, name), join(aside, name));
    }
    if (existsSync(path)) await copyFile(path, join(aside, basename(path)));
    await rm(path, { force: true });
    await rename(join(staging, IDENTITY_FILE), join(dataDirectory, IDENTITY_FILE));
    await rm(staging, { recursive: true });
    await syncPath(dataDirectory);
    return aside;
  } catch (cause) {
    throw unusable(dataDirectory, cause);
  }
}
