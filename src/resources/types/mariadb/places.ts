/** Where MariaDB keeps its data: in the places that its options name, behind links, and in remote tablespaces. */
import { isAbsolute } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { essentials, filesIn } from '../../service/places.ts';
import type { Place, Site } from '../../service/port.ts';
import type { Setup } from '../../service/setup.ts';

/** The command line overrides `datadir`, and the names of the binary log and the relay log. */
const PATH_OPTIONS = [
  'innodb-data-home-dir',
  'innodb-log-group-home-dir',
  'innodb-undo-directory',
  'aria-log-dir-path',
  'log-tc',
  'log-ddl-recovery',
  'master-info-file',
  'relay-log-info-file',
  'rocksdb-datadir',
  'rocksdb-wal-dir',
];
/** Links to settings, certificates and logs may lead anywhere. */
const NO_DATA = /\.(cnf|d|pem|crt|key|sock|pid|log|err)$/;

export async function places({ directory }: Site, setup: Setup): Promise<readonly Place[]> {
  const [options, pointers] = await Promise.all([
    optionsOf(`${directory}/my.cnf`, setup),
    filesIn(directory, setup, '-type', 'l', '-o', '-name', '*.isl'),
  ]);
  // MariaDB also takes the beginning of an option's name, unless that is an option itself. The last value wins.
  const valueFor = (option: string) =>
    options.findLast(
      ({ name }) => name !== 'relay-log' && name.includes('-') && option.startsWith(name),
    )?.value;
  const configured = PATH_OPTIONS.flatMap((option): Place[] => {
    const value = valueFor(option);
    if (!value) return [];
    return [{ path: within(directory, value), origin: `the option ${option}`, use: 'written' }];
  });
  // InnoDB would create a missing first file anew, and so lose all of its tables.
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
  return [...configured, ...essentials(directory, 'mysql', ...links), ...system, ...remote];
}

/** Unlike `resolve`, this leaves `..` to the kernel, because the directory may be a link. */
const within = (directory: string, path: string) =>
  isAbsolute(path) ? path : `${directory}/${path}`;

/** Asks the server's own parser, which follows includes and knows its option groups. */
async function optionsOf(file: string, setup: Setup) {
  if (!(await setup.exists(file))) {
    throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${file} is missing` });
  }
  const printed = await setup.output('mariadbd', `--defaults-file=${file}`, '--print-defaults');
  return printed.split(/\s--/).flatMap((option) => {
    const [, name, value = ''] = /^(?:loose[-_])?([\w-]+)=(.*)$/.exec(option) ?? [];
    return name === undefined ? [] : [{ name: name.replaceAll('_', '-').toLowerCase(), value }];
  });
}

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
