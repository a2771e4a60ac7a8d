/**
 * PostgreSQL's part in `services/changed-settings.ts`.
 *
 * Each reading of the settings runs `postgres -C`, which finds a fault in a single line. To compute the size of its
 * shared memory, the program goes much further: it compares the settings with each other, and loads the libraries and
 * the TLS files. For that it locks the directory, so it runs in a trial.
 *
 * Reference: `PostmasterMain` in PostgreSQL's postmaster.c.
 */
import { resolve } from 'node:path';
import { areUnchangedSince } from '../changed-settings.ts';
import { lackOfMemory } from '../memory.ts';
import { portsIn } from '../own-port.ts';
import type { Settings, Site } from '../port.ts';
import type { Setup } from '../setup.ts';
import { runTrial } from '../trial.ts';
import { unusablePaths } from '../usable-paths.ts';
import { psql } from './psql.ts';
import { settingOf, settingsFilesOf } from './settings.ts';
import { allIncludes, isSet, type SettingsFiles } from './settings-files.ts';

/** The first version that computes `shared_memory_size`. */
const FIRST_WITH_TRIAL = 15;
const SETTING = /^\s*([\w.]+)[\s=]*('(?:[^'\\]|\\.|'')*'|[^\s#]*)/;
/** The setting that names each file, and its default. */
const LOGIN_FILES = { hba_file: 'pg_hba.conf', ident_file: 'pg_ident.conf' };
/** A look at this view marks each setting that needs a restart, for this session. */
const READ_FILES = 'select count(*) from pg_file_settings';
const LOADED_MS = `select 'loaded', ceil(extract(epoch from pg_conf_load_time()) * 1000)::bigint::text
  union all select case when pending_restart and source <> 'command line' then 'pending' else 'settled' end, lower(name)
  from pg_settings where context = 'postmaster' or source = 'command line'`;

export function settingsOf(site: Site, setup: Setup): Settings {
  let files: Promise<SettingsFiles> | undefined;
  const filesNow = () => {
    files ??= settingsFilesOf(site, setup);
    return files;
  };
  let lines: ReturnType<Settings['lines']> | undefined;
  return {
    lines() {
      lines ??= filesNow().then((found) => linesOf(found, site, setup));
      return lines;
    },
    async check() {
      const complaints = await check(site, setup);
      return complaints.length > 0 ? complaints : await checkLog(site, setup);
    },
    untaken: async (changed, current) => untaken(changed, await filesNow(), site, current),
    port: {
      setting: 'port',
      values: async () =>
        isSet('port', await filesNow()) ? portsIn(await settingOf('port', site, setup)) : [],
    },
  };
}

function assignmentsIn({ lines }: SettingsFiles): readonly (readonly [string, string])[] {
  return lines.flatMap(({ text }) => {
    const [, name = 'include', value = ''] = SETTING.exec(text) ?? [];
    return /^include/i.test(name)
      ? []
      : [[name.toLowerCase(), value.replace(/^'|'$/g, '')] as const];
  });
}

/** By their usual names. */
function loginPaths(files: SettingsFiles, { directory }: Site) {
  const values = new Map(assignmentsIn(files));
  return Object.entries(LOGIN_FILES).map(([setting, name]) => ({
    name,
    path: resolve(directory, values.get(setting) ?? name),
  }));
}

/** Each rule for logins counts as a value of its file. */
async function linesOf(files: SettingsFiles, site: Site, setup: Setup) {
  const logins = loginPaths(files, site);
  const paths = logins.map(({ path }) => path);
  const { stdout } = await setup.ask('grep', '-HZavE', '^\\s*(#|$)', '--', ...paths);
  const rules = [...stdout.matchAll(/([^\0]+)\0([^\n]*)\n/g)].map(
    ([, file, rule = '']) => [logins.find(({ path }) => path === file)?.name ?? '', rule] as const,
  );
  return [...assignmentsIn(files), ...rules];
}

async function check(site: Site, setup: Setup): Promise<readonly string[]> {
  const rules = await settingOf('hba_file', site, setup);
  if (!(await setup.succeeds('grep', '-qaE', '^\\s*[^#[:space:]]', rules)))
    return [`${rules} is missing, is unreadable, or has no entries`];
  if (Number(site.server.version) < FIRST_WITH_TRIAL) return [];
  const answer = await runTrial(site, setup, {
    leftOut: ['postmaster.*'],
    argv: (directory) => [
      `${site.run}+bin/postgres`,
      '-Cshared_memory_size',
      `-D${directory}`,
      `--config-file=${site.directory}/postgresql.conf`,
      `--data-directory=${directory}`,
      '--log-destination=stderr',
      '--log-line-prefix=',
      '--log-error-verbosity=default',
    ],
  });
  if (answer === null) return [];
  if (answer.status === 0) {
    const inHugePages = (await settingOf('huge_pages', site, setup)) === 'on';
    return lackOfMemory({ setting: 'shared_buffers', mib: Number(answer.stdout), inHugePages });
  }
  const lines = answer.stderr.match(/.+/g) ?? [];
  const fatalAt = Math.max(
    0,
    lines.findIndex((line) => line.startsWith('FATAL')),
  );
  return [
    lines
      .slice(fatalAt)
      .join(' ')
      .replace(/^(FATAL|\S*postgres): +/, ''),
  ];
}

/** The server opens its log after all that the check covers, and does not start without it. */
async function checkLog(site: Site, setup: Setup): Promise<readonly string[]> {
  if ((await settingOf('logging_collector', site, setup)) !== 'on') return [];
  const name = 'log_directory';
  const path = resolve(site.directory, await settingOf(name, site, setup));
  return await unusablePaths([{ name, path, use: 'create-writable' }], site, setup);
}

/** The server knows what needs a restart. It has any other change if it has read its files since. */
async function untaken(changed: readonly string[], files: SettingsFiles, site: Site, setup: Setup) {
  const { status, stdout } = await setup.ask(...psql(site, READ_FILES), '-c', LOADED_MS);
  if (status !== 0) return null;
  const rows = stdout.split('\n').map((line) => line.split('|'));
  const ofKind = (wanted: string) =>
    rows.flatMap(([kind, name = '']) => (kind === wanted ? name : []));
  const [pending, settled] = [ofKind('pending'), ofKind('settled')];
  const others = changed.filter((name) => !pending.includes(name) && !settled.includes(name));
  const paths = [
    ...['postgresql.conf', 'postgresql.auto.conf'].map((name) => `${site.directory}/${name}`),
    ...files.lines.map(({ file }) => file),
    ...[...allIncludes(files), ...loginPaths(files, site)].map(({ path }) => path),
  ];
  const isReloaded =
    others.length === 0 ||
    (await areUnchangedSince(Number(ofKind('loaded')[0]), [...new Set(paths)], setup));
  return isReloaded ? pending : [...pending, ...others];
}
