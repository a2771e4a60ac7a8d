/** Where PostgreSQL keeps its data. Reference: its manual, "File Locations" and "Database File Layout". */
import { HoldfastError } from '../../../lib/error.ts';
import { essentials, filesIn, linksOfNode } from '../places.ts';
import type { Place, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { settingOf, settingsFilesOf } from './settings.ts';
import { allIncludes, requiredIncludes } from './settings-files.ts';
import { dataVersion } from './versions.ts';

/** Links to certificates, logs and temporary files may lead anywhere. */
const DATA = /^(base|global|pg_\w+)(\/|$)/;
const DISPOSABLE = /^(pg_log|pg_stat_tmp|base\/pgsql_tmp)(\/|$)/;
/** In the control file, after the system identifier and the file's own version. */
const CATALOG_VERSION_OFFSET = 12;

export async function places(site: Site, setup: Setup): Promise<readonly Place[]> {
  const { directory } = site;
  const [links, restored, included] = await Promise.all([
    filesIn(directory, setup, '-type', 'l'),
    restoredTablespaces(site, setup),
    includedFiles(site, setup),
    requireOwnDirectory(site, setup),
  ]);
  const linked = links
    .filter((name) => DATA.test(name) && !DISPOSABLE.test(name) && !isTablespace(name))
    .map((name) => essential(`${directory}/${name}`, `the link ${name}`));
  const tablespaces = [
    ...links
      .filter(isTablespace)
      .map((name) => essential(`${directory}/${name}`, `the link ${name}`)),
    ...restored.map((path) => essential(path, 'tablespace_map')),
  ];
  return [
    ...linked,
    ...(await tablesIn(tablespaces, site, setup)),
    ...essentials(directory, 'base', 'global/pg_control'),
    ...included,
    ...links.filter((name) => name.endsWith('.conf')).map((name) => read(`${directory}/${name}`)),
    ...linksOfNode(directory, links),
  ];
}

const read = (path: string, origin = path): Place => ({ path, origin, use: 'read' });
const essential = (path: string, origin: string): Place => ({ path, origin, use: 'essential' });
const isTablespace = (link: string) => link.startsWith('pg_tblspc/');

/**
 * A tablespace keeps its tables in a subdirectory with the major version and the catalog version in its name.
 * PostgreSQL starts without that subdirectory, and fails only when a client uses one of the tables.
 */
async function tablesIn(
  tablespaces: readonly Place[],
  site: Site,
  setup: Setup,
): Promise<readonly Place[]> {
  if (tablespaces.length === 0) return [];
  const control = `${site.directory}/global/pg_control`;
  const [major, catalog] = await Promise.all([
    dataVersion(site, setup),
    setup.output('od', '-An', '-tu4', `-j${CATALOG_VERSION_OFFSET}`, '-N4', control),
  ]);
  return tablespaces.map((place) => ({ ...place, path: `${place.path}/PG_${major}_${catalog}` }));
}

/** TLS files are left out, because it is normal that each node has its own. */
export function loginFiles(site: Site, setup: Setup): Promise<readonly Place[]> {
  const placeOf = async (setting: string) =>
    read(await settingOf(setting, site, setup), `the setting ${setting}`);
  return Promise.all(['hba_file', 'ident_file'].map(placeOf));
}

/** A change of these can spoil the next start: the tablespaces, the files for logins, and each include. */
export async function watchedPaths(
  site: Site,
  setup: Setup,
  logins: readonly Place[],
): Promise<readonly string[]> {
  const files = await settingsFilesOf(site, setup);
  const paths = [...logins, ...allIncludes(files)].map(({ path }) => path);
  return [`${site.directory}/pg_tblspc`, ...paths];
}

async function includedFiles(site: Site, setup: Setup): Promise<readonly Place[]> {
  const files = await settingsFilesOf(site, setup);
  const includes = await requiredIncludes(`${site.directory}/postgresql.conf`, files);
  return includes.map(({ path, file }) => read(path, `an include in ${file}`));
}

/** The links that a restore has left to the first start. */
async function restoredTablespaces({ directory }: Site, setup: Setup): Promise<readonly string[]> {
  const map = `${directory}/tablespace_map`;
  if ((await setup.metadata(map)) === null) return [];
  return (await setup.read('cut', '-d', ' ', '-f2-', map)).match(/.+/g) ?? [];
}

/** `data_directory` overrides `-D`, and Debian's postgresql.conf sets it to the node's local database. */
async function requireOwnDirectory(site: Site, setup: Setup): Promise<void> {
  const { directory } = site;
  const actual = await settingOf('data_directory', site, setup);
  if (actual === directory || (await setup.succeeds('test', actual, '-ef', directory))) return;
  const search = ['grep', '-Rsnio', '--include=*.conf', '^ *data_directory', `${directory}/`];
  const line = /^(.*:\d+):/.exec((await setup.ask(...search)).stdout)?.[1] ?? 'an included file';
  throw new HoldfastError('SERVICE_DATA_LOCAL', {
    detail: `data_directory in ${line} leads to ${actual}; copy newer data from there, and remove that line`,
  });
}
