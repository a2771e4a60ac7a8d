/**
 * Checks that all data of a service move with its group. The program names the places of its data, and the mount
 * table says which device lies below each of them. A path alone proves nothing, because a link or another mount can
 * lead it to a local disk.
 */
import { HoldfastError } from '../../lib/error.ts';
import { requireProtected, trustedPath } from '../../linux/host/trusted-path.ts';
import { isWithin, type Mount, mounts, visibleMount } from '../../linux/mounts.ts';
import type { Place } from './port.ts';
import { isAboutMissingFile, type Setup, setupFailure } from './setup.ts';

export const holdsData = ({ use }: Place) => use === 'essential' || use === 'written';

/** Keeps a command line far below the kernel's limit. */
const PATHS_PER_COMMAND = 200;

/** The file systems that move with a group, at one moment. */
export type SharedStorage = {
  readonly table: readonly Mount[];
  /** The group's own mounts. The first one of a device is the file system itself, and later ones are binds. */
  readonly own: readonly Mount[];
  /** For a replicated service: only what lies in this directory moves with it, whatever its mount. */
  readonly copied?: string;
};

export async function sharedStorage(
  mountPoints: readonly string[],
  copied?: string,
): Promise<SharedStorage> {
  if (copied !== undefined) return { table: mounts(), own: [], copied: await trustedPath(copied) };
  const points = await Promise.all(mountPoints.map(trustedPath));
  const table = mounts();
  const own = points.flatMap((point) => {
    const mount = visibleMount(point, table);
    return mount?.directory === point ? [mount] : [];
  });
  return { table, own };
}

/**
 * Returns the group's file system that holds the path.
 *
 * @param path has no links
 * @throws HoldfastError SERVICE_DATA_LOCAL
 */
export function requireShared(storage: SharedStorage, path: string, origin: string): Mount {
  const mount = visibleMount(path, storage.table);
  if (storage.copied !== undefined) {
    if (mount !== null && isWithin(path, storage.copied)) return mount;
    const detail = `${origin} leads to ${path}, which lies outside ${storage.copied}`;
    throw new HoldfastError('SERVICE_DATA_LOCAL', { detail });
  }
  const filesystem = storage.own.find(({ device }) => device === mount?.device);
  if (filesystem !== undefined) return filesystem;
  const detail = `${origin} leads to ${path}, which lies on the mount ${mount?.directory ?? '/'}`;
  throw new HoldfastError('SERVICE_DATA_LOCAL', { detail });
}

/**
 * Returns the group's file systems that hold the places, or are mounted inside them.
 *
 * @throws HoldfastError SERVICE_DATA_LOCAL, SERVICE_DATA_MISSING, SERVICE_ACCOUNT_UNFIT
 */
export async function checkPlaces(
  places: readonly Place[],
  storage: SharedStorage,
  setup: Setup,
): Promise<readonly Mount[]> {
  const found = new Set<Mount>();
  for (let first = 0; first < places.length; first += PATHS_PER_COMMAND) {
    const batch = places.slice(first, first + PATHS_PER_COMMAND);
    const targets = await setup.list('realpath', '-mz', '--', ...batch.map(({ path }) => path));
    for (const [index, { path, origin = path, use }] of batch.entries()) {
      const target = targets[index] ?? path;
      // The packages put the same files there on every node.
      if (use === 'of-node' || (use === 'read' && isWithin(target, '/usr'))) continue;
      found.add(requireShared(storage, target, origin));
      for (const { directory } of storage.table) {
        if (isWithin(directory, target))
          found.add(requireShared(storage, directory, `a mount in ${path}`));
      }
    }
    await requirePresent(batch, setup);
  }
  return [...found];
}

async function requirePresent(places: readonly Place[], setup: Setup): Promise<void> {
  const paths = places.filter(({ use }) => use === 'essential').map(({ path }) => path);
  if (paths.length === 0) return;
  const answer = await setup.ask('stat', '-Lc%i', '--', ...paths);
  if (answer.status === 0) return;
  const [detail = ''] = answer.stderr.replace(/^stat: cannot \w+ /, '').split('\n');
  if (isAboutMissingFile(answer)) throw new HoldfastError('SERVICE_DATA_MISSING', { detail });
  if (!detail.includes('Permission denied')) throw setupFailure(detail);
  throw new HoldfastError('SERVICE_ACCOUNT_UNFIT', {
    detail: `${detail}; give these files to the user of the service with chown -R`,
  });
}

/** The parts of `directory` without which the data are incomplete. */
export function essentials(directory: string, ...names: readonly string[]): readonly Place[] {
  return names.map((name) => ({ path: `${directory}/${name}`, use: 'essential' }));
}

/** Wherever a link in the service's directory leads, a standby needs its target. */
export function linksOfNode(directory: string, links: readonly string[]): readonly Place[] {
  return links.map((name) => ({
    path: `${directory}/${name}`,
    origin: `the link ${name}`,
    use: 'of-node',
  }));
}

/** The beginning of a command that finds the entries of a directory. */
export const entriesOf = (directory: string): readonly string[] => [
  'find',
  `${directory}/`,
  '-mindepth',
  '1',
  '-maxdepth',
  '1',
];

/** The files in a directory and its direct subdirectories that pass these tests of find(1), as relative paths. */
export async function filesIn(directory: string, setup: Setup, ...tests: readonly string[]) {
  const top = ['find', `${directory}/`, '-maxdepth', '2'];
  // What the service's user cannot open is not part of the service's data.
  const closed = ['-type', 'd', '!', '-readable', '-prune'];
  const wanted = ['(', ...tests, ')', '-printf', '%P\\0'];
  const { status, stdout, stderr } = await setup.ask(...top, ...closed, '-o', ...wanted);
  // Clients remove files and directories during the search.
  const errors = stderr
    .trim()
    .split('\n')
    .filter((line) => !line.endsWith('No such file or directory'));
  if (status !== 0 && errors.length > 0)
    throw setupFailure(`find ended with status ${status}: ${errors[0]}`);
  return stdout.split('\0').slice(0, -1);
}

/**
 * For a file or directory that a server obeys as root.
 *
 * @throws HoldfastError SERVICE_DATA_MISSING; PATH_NOT_TRUSTED if another user can change it
 */
export async function requireSettings(path: string, setup: Setup): Promise<void> {
  await setup.wait(requireProtected(path));
  if ((await setup.metadata(path)) !== null) return;
  throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${path} is missing` });
}
