/** Finds the installed major versions of PostgreSQL. A database runs only with the one that has made it. */
import { basename, dirname } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { readdir } from '../../../linux/files.ts';
import type { Release, Site } from '../port.ts';
import type { Setup } from '../setup.ts';

/** Debian, PostgreSQL's own RPMs and SUSE name a directory after the version. */
const LAYOUTS = [
  { parent: '/usr/lib/postgresql', pattern: /^([\d.]+)$/ },
  { parent: '/usr', pattern: /^pgsql-([\d.]+)$/ },
  { parent: '/usr/lib', pattern: /^postgresql(\d\d)$/ },
];
/** Red Hat's packages, and a build from the source. */
const UNVERSIONED = ['/usr/bin', '/usr/local/pgsql/bin'];

/** Each directory that may hold PostgreSQL's programs. */
export async function programDirectories(): Promise<readonly string[]> {
  const versioned = LAYOUTS.map(async ({ parent, pattern }) => {
    const names = await readdir(parent).catch(() => []);
    return names.filter((name) => pattern.test(name)).map((name) => `${parent}/${name}/bin`);
  });
  return [...(await Promise.all(versioned)).flat(), ...UNVERSIONED];
}

export async function servers(): Promise<readonly string[]> {
  return (await programDirectories()).map((directory) => `${directory}/postgres`);
}

/** A start should not wait for a program if its path names the version. */
export async function identify(
  server: string,
  ask: () => Promise<string>,
): Promise<Release | null> {
  const home = dirname(dirname(server));
  const { pattern } = LAYOUTS.find(({ parent }) => parent === dirname(home)) ?? {};
  const version = pattern?.exec(basename(home))?.[1] ?? /\) (9\.\d|\d+)/.exec(await ask())?.[1];
  return version === undefined ? null : { version };
}

/** The directory of the programs of this version. @throws HoldfastError SERVICE_VERSION_UNFIT */
export function programsOf({ servers: installed }: Site, version: string): string {
  const server = installed.find((candidate) => candidate.version === version);
  if (server !== undefined) return dirname(server.path);
  const here = installed.map((candidate) => candidate.version).join(', ') || 'none';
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
