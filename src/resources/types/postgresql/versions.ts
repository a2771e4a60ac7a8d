/** Finds the installed major versions of PostgreSQL. A database runs only with the one that has made it. */
import { HoldfastError } from '../../../lib/error.ts';
import { readdir } from '../../../linux/files.ts';
import { isInstalled, searchPath } from '../../../linux/process/run.ts';
import { compareVersions, versionOf } from '../../service/installation.ts';
import type { Site } from '../../service/port.ts';
import type { Setup } from '../../service/setup.ts';

/** Debian's packages and PostgreSQL's own RPMs name a directory after the version. */
const LAYOUTS = [
  { parent: '/usr/lib/postgresql', pattern: /^([\d.]+)$/ },
  { parent: '/usr', pattern: /^pgsql-([\d.]+)$/ },
];

/** The directory of the programs for each major version, newest first. */
export async function installations(): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  if (await isInstalled('/usr/bin/postgres')) {
    found.set(await versionOf(['/usr/bin/postgres'], /\) (9\.\d|\d+)/), '/usr/bin');
  }
  for (const [version, programs] of await versionedDirectories()) found.set(version, programs);
  return new Map([...found].sort(([a], [b]) => compareVersions(b, a)));
}

/** Each directory from which an operator may run PostgreSQL's programs. Unlike `installations`, it runs none. */
export async function programDirectories(): Promise<readonly string[]> {
  return [...(await versionedDirectories()).values(), ...searchPath()];
}

async function versionedDirectories(): Promise<ReadonlyMap<string, string>> {
  const found = new Map<string, string>();
  for (const { parent, pattern } of LAYOUTS) {
    for (const name of await readdir(parent).catch(() => [])) {
      const version = pattern.exec(name)?.[1];
      const programs = `${parent}/${name}/bin`;
      if (version && (await isInstalled(`${programs}/postgres`))) found.set(version, programs);
    }
  }
  return found;
}

/** @throws HoldfastError SERVICE_VERSION_UNFIT */
export async function programsOf(version: string | 'newest'): Promise<string> {
  const installed = await installations();
  const programs = version === 'newest' ? [...installed.values()][0] : installed.get(version);
  if (programs !== undefined) return programs;
  const here = [...installed.keys()].join(', ') || 'none';
  throw new HoldfastError('SERVICE_VERSION_UNFIT', {
    detail: `the data need version ${version}, but this node has ${here}; pg_upgrade converts older data`,
  });
}

/** The major version that has made the data. @throws HoldfastError SERVICE_DATA_MISSING */
export async function dataVersion({ directory }: Site, setup: Setup): Promise<string> {
  const path = `${directory}/PG_VERSION`;
  const version = await setup.read('head', '-c8', path);
  if (/^[\d.]+$/.test(version)) return version;
  throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${path} is missing or damaged` });
}
