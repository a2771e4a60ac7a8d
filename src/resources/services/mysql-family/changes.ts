/**
 * The part of MariaDB and MySQL in `services/changed-settings.ts`.
 *
 * Their own check parses each option, but opens no file and no table. So the paths among the changed options are looked
 * up here, and the running server is asked about the names that only it knows.
 */

import { isAbsolute, resolve } from 'node:path';
import { hideUnparsed } from '../../../lib/secrets.ts';
import { findKeyFault } from '../certificate.ts';
import { plainValue } from '../changed-settings.ts';
import { lackOfMemory } from '../memory.ts';
import { portsIn } from '../own-port.ts';
import type { Settings, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { runTrial } from '../trial.ts';
import { type PathUse, unusablePaths } from '../usable-paths.ts';
import { client } from './client.ts';
import type { Dialect } from './dialect.ts';
import { commandOf, enforcedOn, lastValue, type Option } from './options.ts';
import { keyFilesIn } from './tls.ts';

type Reading = {
  readonly dialect: Dialect;
  readonly site: Site;
  readonly setup: Setup;
  readonly options: readonly Option[];
};

const UNITS = { k: 2 ** 10, m: 2 ** 20, g: 2 ** 30, t: 2 ** 40 };
const POOL = 'innodb-buffer-pool-size';
/** The command line has these too, besides those of `enforcedOn`. */
const OVERRIDDEN = ['log-error', 'socket', 'bind-address', 'user'];
/** The server starts without these. */
const DISPENSABLE = /-log-file$|-pool-filename$|^(base|lc-messages-|plugin-|character-sets-)dir$/;
/** The value of any other option may be a password that only looks like a path. */
const NAMES_PATH = /(dir|directory|path|file|filename|log|index|bin)$|^ssl-/;
/** The relative value of any other option that names a directory, or is about TLS, need not be a path. */
const OF_DATA_DIRECTORY = /^(ssl-(ca|cert|key)|init-file|tmpdir)$/;
/** The variables of a session that take the same names as these options. */
const OF_SESSION: Readonly<Record<string, string>> = {
  'default-storage-engine': 'default_storage_engine',
  'default-time-zone': 'time_zone',
};
/** ER_UNKNOWN_STORAGE_ENGINE and ER_UNKNOWN_TIME_ZONE */
const UNKNOWN_NAME = /(?<=^ERROR 12(?:86|98) [^:]*: ).*/m;
/** The options of MySQL's components have a dot, and only a server with data loads a component. */
const COPY_SETTINGS = String.raw`sed -E '/^\s*loose/!s/^\s*([-a-z_]+\.[-a-z_]+\s*(=|$))/loose-\1/' \
  "$data/my.cnf" > my.cnf`;
const OF_COMPONENT = /unknown variable '[\w-]+\./;
const TIME_AND_LEVEL = /^\d{4}-\d\d-\d\d[ T\d:.Z+-]+(\[[\w-]+\] )+(Buffered error: )?/;

export function settingsOf(
  dialect: Dialect,
  site: Site,
  setup: Setup,
  options: readonly Option[],
): Settings {
  const reading = { dialect, site, setup, options };
  const effective = (names: readonly string[]) =>
    names.filter((name) => !OVERRIDDEN.includes(name) && !(name in enforcedOn(site, dialect)));
  return {
    lines: async () => options.map(({ name, value }) => [name, value]),
    async check(changed) {
      const complaints = await Promise.all([
        askParser(reading),
        missingFiles(reading, effective(changed)),
        unknownNames(reading, changed),
      ]);
      const mib = Number(plainValue(lastValue(options, POOL) ?? '', UNITS)) / UNITS.m;
      const ofMemory = changed.includes(POOL) ? lackOfMemory({ setting: POOL, mib }) : [];
      return [...complaints.flat(), ...ofMemory];
    },
    untaken: (changed, current) => untaken({ ...reading, setup: current }, effective(changed)),
    port: { setting: 'port', values: async () => portsIn(lastValue(options, 'port')) },
  };
}

const ask = async ({ dialect, site, setup }: Reading, sql: string) =>
  await setup.ask(...(await client(dialect, site, sql)));

/** Without its data, the server does not know the plugins that SQL has installed, and would refuse their options. */
async function askParser(reading: Reading): Promise<readonly string[]> {
  const { dialect, site, setup, options } = reading;
  const installed = (await ask(reading, 'select distinct dl from mysql.plugin')).stdout.match(
    /.+/g,
  );
  const named = options.filter(({ name }) => name.startsWith('plugin-load'));
  const plugins = (installed ?? []).filter(
    (file) => !named.some(({ value }) => value.includes(file.replace(/\.so$/, ''))),
  );
  const answer = await runTrial(site, setup, {
    leftOut: ['*'],
    prepare: COPY_SETTINGS,
    argv: (directory) => [
      ...commandOf({ ...site, directory, run: directory }, dialect),
      ...plugins.map((file) => `--plugin-load-add=${file}`),
      ...dialect.checkOptions(directory),
    ],
  });
  return answer === null ? [] : complaintsIn(answer.stderr, answer.status !== 0);
}

/** MariaDB's check succeeds without a plugin whose options are wrong, but a start needs that plugin. */
export function complaintsIn(stderr: string, hasFailed: boolean): readonly string[] {
  if (!hasFailed && !stderr.includes('Parsing options for plugin')) return [];
  if (OF_COMPONENT.test(stderr)) return [];
  const lines = hideUnparsed(stderr)
    .split('\n')
    .filter((line) => line !== '' && !/Aborting$/.test(line));
  const errors = lines.filter((line) => !/\[(Warning|Note|System)\]|^Warning:/.test(line));
  const complaints = (errors.length > 0 ? errors : lines.slice(-1)).map((line) =>
    line.replace(TIME_AND_LEVEL, '').replace(/^\S*(mariadbd|mysqld): /, ''),
  );
  return [...new Set(complaints)];
}

function useOf(option: string): PathUse['use'] {
  if (/^ssl-|^init-file$/.test(option)) return 'read';
  return /dir(ectory|-path)?$/.test(option) ? 'write' : 'create';
}

async function missingFiles(reading: Reading, changed: readonly string[]) {
  const { dialect, site, setup, options } = reading;
  const needsKey = !dialect.startsWithoutKey && keyFilesIn(options);
  const wanted = changed.flatMap((name) => {
    if (!NAMES_PATH.test(name) || DISPENSABLE.test(name)) return [];
    if (name.startsWith('ssl-') && !needsKey) return [];
    const values = lastValue(options, name)?.match(/[^:;]+/g) ?? [];
    const use = useOf(name);
    return values
      .filter((value) => isAbsolute(value) || use === 'create' || OF_DATA_DIRECTORY.test(name))
      .map((value) => ({ name, use, path: resolve(site.directory, value) }));
  });
  if (wanted.length === 0) return [];
  const missing = await unusablePaths(wanted, site, setup);
  if (missing.length > 0 || !needsKey || !changed.some((name) => name.startsWith('ssl-')))
    return missing;
  return (await findKeyFault(site, setup, needsKey)) ?? [];
}

/** A plugin that only the next start loads may bring an engine. */
async function unknownNames(reading: Reading, changed: readonly string[]) {
  if (changed.some((name) => name.startsWith('plugin-load'))) return [];
  const assignments = changed.flatMap((name) => {
    const value = lastValue(reading.options, name) ?? '';
    const isPlain = /^[\w/+:-]+$/.test(value);
    return Object.hasOwn(OF_SESSION, name) && isPlain ? `${OF_SESSION[name]} = '${value}'` : [];
  });
  if (assignments.length === 0) return [];
  const { stderr } = await ask(reading, `set session ${assignments.join()}`);
  return UNKNOWN_NAME.exec(stderr)?.[0] ?? [];
}

/** Neither server reads its options again, but SET GLOBAL may have given it the same value. */
async function untaken(reading: Reading, changed: readonly string[]): Promise<readonly string[]> {
  if (changed.length === 0) return [];
  const variableOf = (name: string) => OF_SESSION[name] ?? name.replace(/[^a-z\d.]/g, '_');
  const names = changed.map((name) => `'${variableOf(name)}'`).join();
  const { stdout } = await ask(reading, `show global variables where variable_name in (${names})`);
  const rows = stdout.split('\n').map((line) => line.split('\t'));
  const plain = (value: string) => plainValue(value, UNITS).split(',').toSorted().join();
  return changed.filter((name) => {
    const wanted = lastValue(reading.options, name);
    const live = rows.find(([variable]) => variable === variableOf(name))?.[1];
    if (wanted === undefined || live === undefined) return true;
    // An option without a value turns a switch on.
    return plain(live) !== plain(wanted === '' && live !== '' ? 'on' : wanted);
  });
}
