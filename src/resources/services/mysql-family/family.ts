/** What the types `mariadb` and `mysql` share. Neither server reads /etc, which could differ between the nodes. */
import { library, neededBySetting } from '../needs.ts';
import type { Inspection, Service, Site, Usage } from '../port.ts';
import { type Setup, unsuitable } from '../setup.ts';
import { hasClosedPort } from '../shutdown.ts';
import { settingsOf } from './changes.ts';
import { client } from './client.ts';
import type { Dialect } from './dialect.ts';
import { lockout } from './lockout.ts';
import { openings } from './opening.ts';
import { commandOf, localAccessOf, type Option, optionsOf, overrides } from './options.ts';
import { pathsOfOptions, places } from './places.ts';
import { probeFor } from './probe.ts';
import { replacing } from './replacing.ts';
import { keyChecks } from './tls.ts';

export const PLUGIN_PLACES = [
  '../lib/mysql/plugin',
  '../lib64/mysql/plugin',
  '../lib64/mariadb/plugin',
  '../lib/plugin',
];

/** The part of a `Service` that is the same for both servers. */
export function familyService(dialect: Dialect, progress: 'mariadb' | 'output') {
  return {
    needsRoot: false,
    accounts: ['mysql'],
    anchor: 'mysql',
    tools: () => [dialect.clientName],
    libraryPlaces: PLUGIN_PLACES,
    application: (site) => ({
      command: commandOf(site, dialect),
      // A server that starts deletes all temporary tables in its `tmpdir`, so no two servers may share /tmp.
      environment: [`TMPDIR=${site.cache}`],
      progress,
    }),
    pidFile: ({ run }) => `${run}/pid`,
    isShuttingDown: hasClosedPort,
    localAccess: localAccessOf(dialect),
    configure: prepareLocalDirectories,
    inspect: async (site, setup) =>
      inspectionOf(dialect, site, setup, await optionsOf(site, setup)),
    probe: probeFor(dialect),
  } satisfies Partial<Service>;
}

export async function inspectionOf(
  dialect: Dialect,
  site: Site,
  setup: Setup,
  options: readonly Option[],
): Promise<Inspection> {
  return {
    places: await places(dialect, site, setup, options),
    settings: settingsOf(dialect, site, setup, options),
    lockout: (current) => lockout(dialect, site, current),
    replacing: () => replacing(site, setup, options),
    ...openings(dialect, site, setup, options),
    ...keyChecks(dialect, site, setup, options),
    usage: (current) => usage(dialect, site, current, options),
    overrides: async () => overrides(site, dialect, options),
  };
}

async function usage(
  dialect: Dialect,
  site: Site,
  setup: Setup,
  options: readonly Option[],
): Promise<Usage> {
  const of = 'a plugin or function';
  const { status, stdout } = await setup.ask(
    ...(await client(dialect, site, dialect.pluginsQuery)),
  );
  // As in `plugin-load=NAME=LIBRARY;LIBRARY`.
  const loaded = options
    .filter(({ name }) => name.startsWith('plugin-load'))
    .flatMap(({ name, value }) =>
      (value.match(/[^;=]+(?=;|$)/g) ?? []).map((file) => neededBySetting(name, library(file))),
    );
  return {
    needs: [
      ...(stdout.match(/.+/g) ?? []).toSorted().map((file) => ({ ...library(file), of })),
      ...loaded,
    ],
    paths: pathsOfOptions(dialect, site, options),
    unread: status === 0 ? [] : [of],
  };
}

export async function prepareLocalDirectories(
  { run, cache, account }: Site,
  setup: Setup,
): Promise<void> {
  await setup.asRoot.run('install', '-d', '-o', account.name, run);
  await setup.asRoot.run('install', '-dm700', '-o', account.name, cache);
}

/** @throws HoldfastError SERVICE_DATA_UNSUITABLE unless the directory has the system's database and its settings */
export async function requireDatabase(
  { directory }: Site,
  has: (name: string) => Promise<boolean>,
  optionGroup: string,
): Promise<void> {
  if (!(await has('mysql'))) {
    throw unsuitable(
      `${directory} has files, but no database "mysql"; name the directory that has it, or an empty one`,
    );
  }
  if (!(await has('my.cnf'))) {
    throw unsuitable(
      `${directory} has no my.cnf; write the line [${optionGroup}] into it, and then the old server's settings`,
    );
  }
}
