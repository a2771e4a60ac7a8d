/**
 * The paths in those settings of MySQL that are no options: the variables of SET PERSIST, and the settings of the
 * components that load before InnoDB, such as a keyring. A manifest beside the server lists those components, and each
 * has a file of settings in the directory of the plugins or of the data.
 *
 * Reference: the MySQL manual, "Keyring Component Installation"; components/keyrings/keyring_file/config/config.cc.
 */
import { dirname, resolve } from 'node:path';
import { searchPath } from '../../../linux/process/run.ts';
import { PLUGIN_PLACES } from '../mysql-family/family.ts';
import { type Option, optionValue } from '../mysql-family/options.ts';
import type { Place, Site } from '../port.ts';
import { pathsOfSettings } from '../setting-paths.ts';
import type { Setup } from '../setup.ts';

/** Prints the name and the text of each of these files that exists. */
const PRINT = `for file; do [ ! -f "$file" ] || { printf '%s\\0' "$file"; cat "$file"; printf '\\0'; }; done`;
const PERSISTED = /"([\w.]+)"\s*:\s*\{\s*"Value"\s*:\s*"([^"]*\/[^"]*)"/g;
const COMPONENT = /file:\/\/([\w-]+)/g;
const PATH = /"(\w+)"\s*:\s*"(\/[^"]*)"/g;

export async function placesBesideOptions(
  site: Site,
  setup: Setup,
  options: readonly Option[],
): Promise<readonly Place[]> {
  const persisted = await setup.read('cat', `${site.directory}/mysqld-auto.cnf`);
  const settings = persisted
    .matchAll(PERSISTED)
    .map(([, name = '', value = '']) => [name, value] as const);
  return [
    ...pathsOfSettings(settings, site.directory).map(
      ({ path, of }): Place => ({ path, origin: of, use: 'of-node' }),
    ),
    ...(await componentPlaces(site, setup, options)),
  ];
}

async function componentPlaces(
  { server, directory }: Site,
  setup: Setup,
  options: readonly Option[],
): Promise<readonly Place[]> {
  const read = async (paths: readonly string[]) => {
    const { stdout } = await setup.ask('sh', '-c', PRINT, 'sh', ...new Set(paths));
    const files = stdout.matchAll(/([^\0]+)\0([^\0]*)\0/g);
    return [...files].map(([, path = '', text = '']) => ({ path, text }));
  };
  const programs = searchPath().map((home) => resolve(home, server.path));
  const [manifest] = await read(programs.map((program) => `${program}.my`));
  if (manifest === undefined) return [];
  const own = await read([`${directory}/${manifest.path.split('/').at(-1)}`]);
  const names = [manifest, ...own].flatMap(({ text }) => [...text.matchAll(COMPONENT)]);
  const chosen = optionValue(options, 'plugin-dir');
  const homes = chosen
    ? [chosen]
    : PLUGIN_PLACES.map((place) => resolve(dirname(manifest.path), place));
  const settingsIn = (places: readonly string[]) =>
    read(places.flatMap((home) => names.map(([, name]) => `${home}/${name}.cnf`)));
  const global = await settingsIn(homes);
  const hasOwn = global.some(({ text }) => /"read_local_config"\s*:\s*true/.test(text));
  const keys = (hasOwn ? await settingsIn([directory]) : global).flatMap(({ path: file, text }) =>
    [...text.matchAll(PATH)].map(
      ([, name, path = '']): Place => ({
        path,
        origin: `"${name}" in ${file}`,
        use: name === 'path' ? 'keys' : 'of-node',
      }),
    ),
  );
  const ofNode = [manifest, ...global].map(
    ({ path }): Place => ({ path, origin: 'a component of the server', use: 'of-node' }),
  );
  return [...keys, ...ofNode];
}
