/** PostgreSQL, from the programs of the distribution. The distribution's own instance is not used. */

import { dirname } from 'node:path';
import { HoldfastError } from '../../../lib/error.ts';
import { NEAR_BYTES } from '../../../replica/primary-rules.ts';
import { linesOfPidFile } from '../../programs/application/pid-file.ts';
import { compareVersions } from '../installation.ts';
import type { Service, Site } from '../port.ts';
import type { RestartVerdict } from '../restart-finding.ts';
import { type Setup, setupFailure, unsuitable } from '../setup.ts';
import { warmCache } from '../warm-cache.ts';
import { settingsOf } from './changes.ts';
import { forbidOwnRestart, launchOptions } from './launch-options.ts';
import { localAccess } from './local-access.ts';
import { lockout } from './lockout.ts';
import { removeStaleLocks, socketLockOf } from './locks.ts';
import { opening } from './opening.ts';
import { loginFiles, places, watchedPaths } from './places.ts';
import { probe, readiness } from './probe.ts';
import { psql } from './psql.ts';
import { readStream } from './read-replica.ts';
import { replacing } from './replacing.ts';
import { reportHole } from './replication/archive.ts';
import { wasShutDown } from './replication/control-file.ts';
import { PostgresqlLeg } from './replication/leg.ts';
import { FIRST_VERSION, ROLE, unsupported } from './replication/names.ts';
import { dropSlotOfFormerLeg } from './replication/slot.ts';
import { rememberSettings } from './settings.ts';
import { endWaits, reportInterrupted } from './shutdown.ts';
import { noteNewData, sortGuard } from './sort-guard.ts';
import { checkKey, offerTls } from './tls.ts';
import { overrides, usage } from './usage.ts';
import { dataVersion, identify, programDirectories, programsOf, servers } from './versions.ts';

const DURABLE = ['--fsync=on', '--full-page-writes=on'];
const PENDING_LOG = `select pg_wal_lsn_diff(pg_current_wal_lsn(), redo_lsn)
  from pg_control_checkpoint() where not pg_is_in_recovery()`;
/** A failover replays only what the standby has not replayed yet. */
const PENDING_ON_STANDBY = `select coalesce((select pg_wal_lsn_diff(pg_current_wal_lsn(), replay_lsn)
  from pg_stat_replication where usename = '${ROLE}' and sync_state = 'sync'), (${PENDING_LOG}))`;
/** It has a row, after a pause, only while the standby has much to replay. */
const PAUSE_IF_BEHIND = `select true, pg_sleep(0.2) from pg_stat_replication
  where usename = '${ROLE}' and sync_state = 'sync' and pg_current_wal_flush_lsn() - replay_lsn > ${NEAR_BYTES}`;
/**
 * A line that only cannot match, such as hostssl without TLS, also has an error. But it keeps its type.
 * An option without a name may be the rest of a password with a blank.
 */
const FAULTY_LOGIN = `select format('pg_hba.conf, line %s: %s', line_number,
    regexp_replace(error, '(name=value format):.*', '\\1')) from pg_hba_file_rules where type is null`;
/** Only plain names count, and only where the server would look for them in its own directory alone. */
const MISSING_PRELOAD = `select format('%s names %s, which is not installed', wanted.name, library)
  from (select distinct on (1) lower(name) as name, setting from pg_file_settings
      where name ~* '^(shared|session)_preload_libraries$' order by 1, seqno desc) as wanted,
    regexp_split_to_table(wanted.setting, '[\\s,"]+') as library, pg_config
  where library ~ '^\\w+$' and pg_config.name = 'PKGLIBDIR'
    and not exists (select from pg_file_settings where lower(name) = 'dynamic_library_path')
    and (pg_stat_file(pg_config.setting || '/' || library || '.so', true)).size is null`;
/** The server refuses to start with a slot that its settings do not allow. */
const STRANDED_SLOT = `select format('%s, line %s: the slot %s does not allow %s = %s',
    sourcefile, sourceline, slot_name, name, setting)
  from (select distinct on (lower(name)) lower(name) as name, lower(setting) as setting, sourcefile, sourceline
      from pg_file_settings order by lower(name), seqno desc) as next, pg_replication_slots
  where not temporary and case
    when name = 'wal_level' then setting = 'minimal' or (slot_type = 'logical' and setting <> 'logical')
    when name = 'max_replication_slots' and setting ~ '^\\d{1,6}$' then
      setting::int < (select count(*) from pg_replication_slots where not temporary)
    end`;
const NEW_DATABASE = ['--no-sync', '--locale=C.UTF-8', '--data-checksums'];
const LOGINS = ['--auth-local=peer', '--auth-host=scram-sha-256'];

export const service: Service = {
  needsRoot: false,
  accounts: ['postgres'],
  programName: 'postgres',
  servers,
  identify,
  preferred: (found) => found.toSorted((a, b) => compareVersions(b.version, a.version)),
  dataVersion,
  libraryPlaces: ['../lib', '../lib64', '../lib/postgresql', '../lib64/pgsql'],
  anchor: 'global',
  controlFiles: async ({ directory }) => [`${directory}/global/pg_control`],

  application: ({ directory, run, ips, port }) => ({
    command: [
      `${run}+bin/postgres`,
      '-D',
      directory,
      '-k',
      run,
      '-h',
      ips.join(),
      `-p${port}`,
      ...DURABLE,
    ],
    'pid-file': `${directory}/postmaster.pid`,
    // SIGTERM would wait until the clients end their sessions.
    'stop-signal': 'SIGINT',
    progress: 'postgresql',
  }),

  pidFile: socketLockOf,
  byHand: { servers: ['postgres'], tool: 'pg_ctl', directories: programDirectories },
  // The eighth line has the server's state, in every language.
  isShuttingDown: async ({ directory }) =>
    (await linesOfPidFile(`${directory}/postmaster.pid`))[7] === 'stopping',

  /** The system identifier that initdb has chosen is the first field of the control file. */
  async identifier({ directory }, setup) {
    const control = `${directory}/global/pg_control`;
    const identifier = await setup.read('od', '-An', '-tu8', '-N8', control);
    if (identifier !== '') return identifier;
    throw new HoldfastError('SERVICE_DATA_MISSING', { detail: `${control} is missing or empty` });
  },

  async create(draft, site, setup) {
    const { server } = site;
    await setup.run(`${dirname(server.path)}/initdb`, ...NEW_DATABASE, ...LOGINS, draft);
    await setup.run('sed', '-i', '$a host all all samenet scram-sha-256', `${draft}/pg_hba.conf`);
    await offerTls(draft, site, setup);
    await noteNewData(draft, site, setup);
  },

  async vet(site, setup, { has }) {
    const { directory } = site;
    if (!(await has('PG_VERSION'))) {
      throw unsuitable(
        `${directory} has files, but no PG_VERSION; name the directory that has this file, or an empty one`,
      );
    }
    if (!(await has('postgresql.conf'))) {
      throw unsuitable(
        `${directory} has no postgresql.conf; copy the settings there, on Debian from /etc/postgresql`,
      );
    }
    programsOf(site, await dataVersion(site, setup));
    // Such a start would make the copy a second primary, for good.
    if (site.isReadReplica && !(await has('standby.signal')) && !(await has('recovery.conf'))) {
      throw unsuitable(
        `${directory} has no standby.signal; copy a read replica with pg_basebackup -R, or remove \`role\``,
      );
    }
    // With this file, PostgreSQL makes a copy of a running server consistent.
    if (!(await has('backup_label'))) await refuseLiveCopy(site, setup);
  },

  // PostgreSQL refuses the mode that mkdir gives to a directory.
  adopt: ({ directory }, setup) => setup.run('chmod', 'g-w,o=', directory),

  async configure(site, setup) {
    const [version] = await Promise.all([
      dataVersion(site, setup),
      // These changes need not freeze with the lease, and a command in the cgroup takes longer.
      setup.asRoot.output('install', '-d', '-o', site.account.name, site.run),
    ]);
    if (site.copied !== undefined && Number(version) < FIRST_VERSION)
      throw unsupported(`the data are of version ${version}, and a standby needs ${FIRST_VERSION}`);
    // The link outlives a restart of the daemon. No name of a resource has a plus.
    await setup.asRoot.output('ln', '-sfT', programsOf(site, version), `${site.run}+bin`);
  },

  async inspect(site, setup) {
    // Each reading starts the server's program twice.
    let reading: ReturnType<typeof loginFiles> | undefined;
    const logins = () => {
      reading ??= loginFiles(site, setup);
      return reading;
    };
    return {
      places: await places(site, setup),
      settings: settingsOf(site, setup),
      lockout: (current) => lockout(site, current),
      readPlaces: logins,
      watched: async () => await watchedPaths(site, setup, await logins()),
      replacing: () => replacing(site, setup),
      openByAccounts: () => opening(site, setup),
      prepareLaunch: () => removeStaleLocks(site, setup),
      checkRestart: () => checkSettings(site, setup),
      async audit() {
        await forbidOwnRestart(site, setup);
        await rememberSettings(site, setup);
        await dropSlotOfFormerLeg(site, setup);
        await checkpointTablespaces(site, setup);
        await reportInterrupted(site, setup);
        await reportHole(site, setup);
      },
      usage: (current) => usage(site, current),
      overrides: () => overrides(site, setup),
    };
  },

  launchOptions,
  wasShutDown,
  localAccess,
  sortGuard,
  endWaits,
  warmCache,
  reload: async () => 'SIGHUP',
  pendingLogQuery: async (site) => psql(site, site.copied ? PENDING_ON_STANDBY : PENDING_LOG),
  flush,

  openLeg: (tools) => new PostgresqlLeg(tools),
  readStream,
  readiness,
  probe,
};

/** A promotion first replays all WAL, so the primary serves until little is left. The owner limits that time. */
async function flush(site: Site, setup: Setup): Promise<void> {
  if (!site.copied) return await setup.run(...psql(site, 'checkpoint'));
  // One session asks both, so a standby that is near costs no time.
  let answer = await setup.output(...psql(site, 'checkpoint'), '-q', '-c', PAUSE_IF_BEHIND);
  while (answer !== '') answer = await setup.output(...psql(site, PAUSE_IF_BEHIND));
}

/**
 * The files of such a copy are from different moments, and PostgreSQL may serve them without a complaint. The second
 * line of the lock file names the server's directory, so a crash in this directory does not count.
 */
async function refuseLiveCopy({ directory }: Site, setup: Setup): Promise<void> {
  const lock = `${directory}/postmaster.pid`;
  const origin = await setup.read('sed', '-n', '2{p;q}', lock);
  if (!origin.startsWith('/') || (await setup.succeeds('test', origin, '-ef', directory))) return;
  throw unsuitable(
    `the data were copied from ${origin} while its server ran; stop that server and copy them again, ` +
      `or remove ${lock} if they are from an atomic snapshot or a crashed server`,
  );
}

/** A reload ignores these faults, but a start fails. Only a running server can check them. */
async function checkSettings(site: Site, setup: Setup): Promise<RestartVerdict> {
  const firstError = `(${FAULTY_LOGIN}) union all (${MISSING_PRELOAD}) union all (${STRANDED_SLOT}) limit 1`;
  const { status, stdout, stderr } = await setup.ask(...psql(site, firstError));
  if (status !== 0) return { kind: 'unknown', reason: stderr.trim() };
  if (stdout === '') return await checkKey(site, setup);
  return { kind: 'unsafe', error: setupFailure(stdout.trim()) };
}

/**
 * A recovery repeats CREATE TABLESPACE, and fails on a node that lacks the directory. So a local tablespace that was
 * dropped again still prevents a failover, until the next checkpoint.
 */
async function checkpointTablespaces(site: Site, setup: Setup): Promise<void> {
  const { directory } = site;
  // A time in the future comes from the clock of an earlier owner.
  const sinceCheckpoint = ['-newer', `${directory}/global/pg_control`, '!', '-newermt', 'now'];
  const changed = await setup.output(
    'find',
    `${directory}/pg_tblspc/`,
    '-prune',
    ...sinceCheckpoint,
  );
  if (changed === '') return;
  if (await setup.succeeds(...psql(site, 'checkpoint'))) return;
  throw setupFailure('its tablespaces have changed; run CHECKPOINT before a failover');
}
