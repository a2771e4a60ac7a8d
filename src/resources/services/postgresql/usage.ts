/**
 * Asks a running PostgreSQL what it uses on its node, and which of its settings Holdfast overrides.
 *
 * Reference: the PostgreSQL manual, "System Catalogs" and "System Views".
 */
import type { Need } from '../../../cluster/service-data.ts';
import { library, neededBySetting } from '../needs.ts';
import type { Site, Usage } from '../port.ts';
import { overridden } from '../remarks.ts';
import { pathsOfSettings } from '../setting-paths.ts';
import type { Setup } from '../setup.ts';
import { collationOf, defaultCollations, OTHER_COLLATIONS } from './collations.ts';
import { itemsOf, OWN_DATABASE, psql, type Row, rowsIn, selectJson } from './psql.ts';
import { remarkOn, risksOf } from './replication/remarks.ts';
import { ONLY_IN_RECOVERY } from './replication/standby-options.ts';

const isOn = (name: string) =>
  `exists (select from files where name = '${name}' and setting ~* '^(on|t|y|1|a)')`;

/** The values that the next start would get. */
export const NEXT_SETTINGS = `select name, coalesce(
    (select f.setting from pg_file_settings f where lower(f.name) = s.name order by seqno desc limit 1),
    case when source = 'configuration file' or pending_restart then boot_val else setting end, '') as setting
  from pg_settings s
  where name ~ '^(lc_(messages|monetary|numeric|time)|ssl(_.*_file)?)$'
    or name in ('shared_preload_libraries', 'session_preload_libraries', 'archive_library')`;
/** For a query that has `NEXT_SETTINGS` as `next`. */
export const NEXT_USES_TLS = `exists (select from next where name = 'ssl' and setting ~* '^(on|t|y|1)')`;
/** The harmless exceptions, each with the condition under which the server does not use its setting. */
const UNUSED = `name in ('data_directory', 'external_pid_file', 'promote_trigger_file')
  or name ~ '^ssl_' and not ${NEXT_USES_TLS}
  or name ~ '^log_(directory|filename)$' and not ${isOn('logging_collector')}
  or name = 'archive_command' and not ${isOn('archive_mode')}
  or name ~ '^(primary_conninfo|(restore|archive_cleanup|recovery_end)_command)$' and not pg_is_in_recovery()
  or name in (select name from pg_settings where source = 'command line')`;
/** Also has the settings of extensions that are not loaded yet. */
const OF_FILES = `select distinct on (1) lower(name) as name, setting from pg_file_settings
  where name is not null and setting is not null order by 1, seqno desc`;
/** A login would wait for a transaction that renames or drops its database, whatever the timeouts are. */
const LOCKED = `select objid from pg_locks where classid = 'pg_database'::regclass and mode = 'AccessExclusiveLock'`;
/** Each row is a kind, a name, and the setting or database that uses it. */
const OF_SERVER = `with next as (${NEXT_SETTINGS}), files as (${OF_FILES})
  select case when oid in (${LOCKED}) then 'locked' else 'database' end, datname::text, ''
    from pg_database where datallowconn
  union select 'locale', unnest(array[datcollate::text, datctype::text]), 'the database ' || datname from pg_database
  union select 'library', plugin::text, 'the slot ' || slot_name from pg_replication_slots where plugin is not null
  union select 'setting', setting, name from next
    where name !~ '^ssl'
  union select 'value', setting, name from files where (setting ~ '/' or name ~ 'command$') and not (${UNUSED})`;
/** initdb makes a collation for each locale of its machine, so only those count that something depends on. */
const OF_DATABASE = `select 'library', probin, '' from pg_proc where probin is not null and oid >= 16384
  union select 'locale', unnest(array[collcollate::text, collctype::text]), '' from pg_collation
    where collprovider = 'c' and oid in (select refobjid from pg_depend where refclassid = 'pg_collation'::regclass)
  union ${OTHER_COLLATIONS}`;
/** Holdfast adds to the last two (`local-access.ts`), and `max_wal_size` follows the user's own `recovery-time`. */
const OVERRIDDEN = `select distinct on (s.name) s.name, s.setting, f.setting
  from pg_file_settings f join pg_settings s on s.name = lower(f.name)
  where s.source = 'command line' and f.setting is not null and s.name not in
    ('max_wal_size', 'checkpoint_warning', 'listen_addresses', 'unix_socket_directories')
  order by s.name, f.seqno desc`;
/** Every machine has these. */
const BUILT_IN_LOCALES = ['', 'C', 'POSIX'];
/** A client can lock a catalog, and a database's owner can choose the encoding and the role of a session. */
const BOUNDED = `set statement_timeout = '2s'; set client_encoding = 'UTF8'; set role none`;

const bounded = (query: string) => `${BOUNDED}; ${selectJson(query)}`;
const ask = (setup: Setup, argv: readonly string[]) =>
  setup.ask('env', 'PGCONNECT_TIMEOUT=3', ...argv, '-q');

/** Null if the server turns the question away. */
async function rowsOf(query: string, site: Site, setup: Setup, database?: string) {
  const { status, stdout } = await ask(setup, psql(site, bounded(query), database));
  return status === 0 ? rowsIn(stdout) : null;
}

/**
 * A login costs more than a query, so one session asks about the server and about its own database. psql goes on after
 * a failed command, ends each answer with a zero byte, and exits with the status of the last command.
 */
async function askServer(site: Site, setup: Setup) {
  const query = `${OF_SERVER} union ${defaultCollations(site.server.version)}`;
  const argv = [...psql(site, bounded(OF_DATABASE)), '-c', bounded(query), '-0'];
  const { status, stdout } = await ask(setup, argv);
  const answers = status === 0 ? stdout.split('\0').slice(0, -1) : [];
  const [ofServer = null, ofOwnDatabase = null] = answers.map(rowsIn).reverse();
  return { ofServer, ofOwnDatabase };
}

export async function usage(site: Site, setup: Setup): Promise<Usage | null> {
  const { ofServer, ofOwnDatabase } = await askServer(site, setup);
  if (ofServer === null) return null;
  const all = [...ofServer];
  const unread: string[] = [];
  const rowsOfDatabase = async (name: string) =>
    name === OWN_DATABASE ? ofOwnDatabase : await rowsOf(OF_DATABASE, site, setup, name);
  for (const [kind, database] of ofServer) {
    // CREATE DATABASE would have to wait for a session in its template.
    if ((kind !== 'database' && kind !== 'locked') || database === 'template1') continue;
    const of = `the database ${database}`;
    const rows = kind === 'locked' ? null : await rowsOfDatabase(database);
    if (rows === null) unread.push(of);
    else all.push(...rows.map(([found, name]): Row => [found, name, of]));
  }
  const collations = all.flatMap(([kind, json, of]) =>
    kind === 'collation' ? collationOf(json, of) : [],
  );
  const settings = ofServer.flatMap(([kind, value, name]) =>
    kind === 'value' ? [[name, value] as const] : [],
  );
  const paths = pathsOfSettings(settings, site.directory);
  return { needs: all.flatMap(needsIn), paths, collations, unread };
}

const libraryOf = (file: string) => library(file.replace(/^\$libdir\//, ''));
const localeOf = (name: string) =>
  BUILT_IN_LOCALES.includes(name) ? [] : [{ kind: 'locale', name } as const];

function needsIn([kind, name, of]: Row): readonly Need[] {
  if (kind === 'locale') return localeOf(name).map((need) => ({ ...need, of }));
  if (kind === 'library') return [{ ...libraryOf(name), of }];
  if (kind !== 'setting') return [];
  const needs = of.startsWith('lc_') ? localeOf(name) : itemsOf(name).map(libraryOf);
  return needs.map((need) => neededBySetting(of, need));
}

export async function overrides(site: Site, setup: Setup): Promise<readonly string[]> {
  const all = (await rowsOf(OVERRIDDEN, site, setup)) ?? [];
  const rows = all.filter(([name]) => !ONLY_IN_RECOVERY.includes(name));
  const enforced = Object.fromEntries(rows.map(([name, value]) => [name, value]));
  const risks = site.copied === undefined ? null : await rowsOf(risksOf(site), site, setup);
  return [
    ...overridden(enforced, (setting) => rows.find(([name]) => name === setting)?.[2]),
    ...(risks ?? []).map((risk) => remarkOn(risk, site)),
  ];
}
