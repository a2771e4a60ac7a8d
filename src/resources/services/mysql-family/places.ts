/** Where MariaDB or MySQL keeps its data: in the places of its options, behind links, and in remote tablespaces. */
import { isAbsolute } from 'node:path';
import { includedFrom } from '../includes.ts';
import { essentials, filesIn, linksOfNode } from '../places.ts';
import type { Place, Site } from '../port.ts';
import { type NamedPath, pathsOfSettings } from '../setting-paths.ts';
import type { Setup } from '../setup.ts';
import type { Dialect } from './dialect.ts';
import { type Option, optionValue } from './options.ts';

/** Links to settings, certificates and logs do not prevent a start, wherever they lead. */
const NO_DATA = /\.(cnf|d|pem|crt|key|sock|pid|log|err)$/;
const SETTINGS = /\.(cnf|d)$/;
/** Holdfast's command line overrides these options, and a server starts without the socket of the X Protocol. */
const HARMLESS = ['datadir', 'pid-file', 'socket', 'log-error', 'mysqlx-socket'];
/** Prints each include in these files or directories. */
const FIND_INCLUDES = 'for path; do grep -sh "^\\s*!include" "$path" "$path"/*.cnf; done';
/** The server's own limit. */
const DEEPEST_INCLUDE = 10;

export async function places(
  dialect: Dialect,
  { directory }: Site,
  setup: Setup,
  options: readonly Option[],
): Promise<readonly Place[]> {
  const [pointers, included] = await Promise.all([
    // The user's `socket` becomes a link into /run, under any name.
    filesIn(
      directory,
      setup,
      '-type',
      'l',
      '!',
      '-lname',
      '/run/holdfast.*/socket',
      '-o',
      '-name',
      '*.isl',
    ),
    includedFrom(`${directory}/my.cnf`, (paths) => includesIn(paths, setup), DEEPEST_INCLUDE),
  ]);
  const valueFor = (option: string) => optionValue(options, option);
  const configured = dialect.dataOptions.flatMap((option) =>
    (valueFor(option)?.match(/[^;]+/g) ?? []).map(
      (path): Place => ({
        path: within(directory, path),
        origin: `the option ${option}`,
        use: 'written',
      }),
    ),
  );
  // InnoDB would create a missing first file again, and so lose all of its tables.
  const home = within(directory, valueFor('innodb-data-home-dir') ?? '');
  const system = (valueFor('innodb-data-file-path') ?? 'ibdata1').split(';').map(
    (file, index): Place => ({
      path: within(home, file.replace(/:.*/, '')),
      origin: 'the option innodb-data-file-path',
      use: index === 0 ? 'essential' : 'written',
    }),
  );
  const links = pointers.filter((name) => !name.endsWith('.isl') && !NO_DATA.test(name));
  const hasRemote = pointers.some((name) => name.endsWith('.isl'));
  const remote = hasRemote ? await remoteTablespaces(directory, setup) : [];
  // Without these keys, encrypted tables are unreadable. It is normal that each node has its own TLS files.
  const keys = [
    valueFor('file-key-management-filename'),
    /^FILE:(.+)/.exec(valueFor('file-key-management-filekey') ?? '')?.[1],
  ].flatMap((key) => (key ? read(within(directory, key), 'a key of the encryption') : []));
  const keyrings = options
    .filter(
      ({ name, value }) =>
        /^keyring-.*(data|file)$/.test(name) && !/conf/.test(name) && value !== '',
    )
    .map(
      ({ name, value }): Place => ({
        path: within(directory, value),
        origin: `the option ${name}`,
        use: 'keys',
      }),
    );
  const linkedSettings = pointers
    .filter((name) => SETTINGS.test(name))
    .map((name) => read(`${directory}/${name}`));
  return [
    ...configured,
    ...essentials(directory, ...dialect.essentials, ...links),
    ...system,
    ...remote,
    ...keys,
    ...keyrings,
    ...included,
    ...linkedSettings,
    ...linksOfNode(
      directory,
      pointers.filter((name) => NO_DATA.test(name)),
    ),
  ];
}

/** The paths in all options that have an effect. */
export function pathsOfOptions(
  dialect: Dialect,
  { directory }: Site,
  options: readonly Option[],
): readonly NamedPath[] {
  const last = new Map(options.map(({ name, value }) => [name, value]));
  for (const name of [...HARMLESS, ...dialect.replacedOptions]) last.delete(name);
  return pathsOfSettings(last, directory);
}

const read = (path: string, origin = path): Place => ({ path, origin, use: 'read' });

async function includesIn(paths: readonly string[], setup: Setup): Promise<readonly Place[]> {
  const { stdout } = await setup.ask('sh', '-c', FIND_INCLUDES, 'sh', ...paths);
  // The server reads its settings while its working directory is still the root.
  return [...stdout.matchAll(/!include(?:dir)?[ \t]+(.*\S)/g)].map(([, path = '']) =>
    read(within('', path), 'an !include'),
  );
}

/** Unlike `resolve`, this leaves `..` to the kernel, because the directory may be a link. */
const within = (directory: string, path: string) =>
  isAbsolute(path) ? path : `${directory}/${path}`;

/** `CREATE TABLE … DATA DIRECTORY` leaves a file that holds the path of the table. */
async function remoteTablespaces(directory: string, setup: Setup): Promise<readonly Place[]> {
  const paths = await setup.output(
    'sh',
    '-c',
    'printf "%s\\0" "$0"/*/*.isl | xargs -0 sed -sn 1p',
    directory,
  );
  return (paths.match(/[^\n\0]+/g) ?? []).map((path) => ({
    path: within(directory, path),
    origin: 'the DATA DIRECTORY of a table',
    // A crash in CREATE TABLE can leave a path without a file.
    use: 'written',
  }));
}
