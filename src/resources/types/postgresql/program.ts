/** PostgreSQL, from the programs of the distribution. The distribution's own instance is not used. */
import { HoldfastError } from '../../../lib/error.ts';
import type { Service, Site } from '../../service/port.ts';
import type { RestartVerdict } from '../../service/restart-finding.ts';
import { type Setup, setupFailure, unsuitable } from '../../service/setup.ts';
import { linesOfPidFile } from '../application/pid-file.ts';
import { launchOptions } from './launch-options.ts';
import { removeStaleLocks, socketLockOf } from './locks.ts';
import { loginFiles, places } from './places.ts';
import { probe } from './probe.ts';
import { psql } from './psql.ts';
import { dataVersion, installations, programDirectories, programsOf } from './versions.ts';

const DURABLE = ['--fsync=on', '--full-page-writes=on'];
const PENDING_LOG = `select pg_wal_lsn_diff(pg_current_wal_lsn(), redo_lsn)
  from pg_control_checkpoint() where not pg_is_in_recovery()`;
const NEW_DATABASE = ['--no-sync', '--locale=C.UTF-8', '--data-checksums'];
const LOGINS = ['--auth-local=peer', '--auth-host=scram-sha-256'];

export const service: Service = {
  user: 'postgres',
  accounts: ['postgres'],
  programs: async () => ((await installations()).size === 0 ? ['postgres'] : []),
  installedVersions: async () => [...(await installations()).keys()],
  dataVersion,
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
  byHand: { server: 'postgres', tool: 'pg_ctl', directories: programDirectories },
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

  async create(draft, _site, setup) {
    await setup.run(`${await programsOf('newest')}/initdb`, ...NEW_DATABASE, ...LOGINS, draft);
    await setup.run('sed', '-i', '$a host all all samenet scram-sha-256', `${draft}/pg_hba.conf`);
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
    await programsOf(await dataVersion(site, setup));
    // With this file, PostgreSQL makes a copy of a running server consistent.
    if (!(await has('backup_label'))) await refuseLiveCopy(site, setup);
  },

  // PostgreSQL refuses the mode that mkdir gives to a directory.
  adopt: ({ directory }, setup) => setup.run('chmod', 'g-w,o=', directory),

  async configure(site, setup) {
    const programs = await programsOf(await dataVersion(site, setup));
    await setup.asRoot.run('install', '-d', '-o', 'postgres', site.run);
    // The link outlives a restart of the daemon. No name of a resource has a plus.
    await setup.asRoot.run('ln', '-sfT', programs, `${site.run}+bin`);
  },

  inspect: async (site, setup) => ({
    places: await places(site, setup),
    readPlaces: () => loginFiles(site, setup),
    prepareLaunch: () => removeStaleLocks(site, setup),
    checkRestart: () => checkLogins(site, setup),
    audit: () => checkpointTablespaces(site, setup),
  }),

  launchOptions,
  reload: () => 'SIGHUP',
  pendingLogQuery: (site) => psql(site, PENDING_LOG),
  flush: (site, setup) => setup.run(...psql(site, 'checkpoint')),

  probe,
};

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

/** A reload ignores a faulty pg_hba.conf, but a start fails. Only a running server can check that file. */
async function checkLogins(site: Site, setup: Setup): Promise<RestartVerdict> {
  // A line that only cannot match, such as hostssl without TLS, also has an error. But it keeps its type.
  const firstError = `select format('line %s: %s', line_number, error) from pg_hba_file_rules
    where type is null limit 1`;
  const { status, stdout, stderr } = await setup.ask(...psql(site, firstError));
  if (status !== 0) return { kind: 'unknown', reason: stderr.trim() };
  if (stdout === '') return { kind: 'safe' };
  return { kind: 'unsafe', error: setupFailure(`pg_hba.conf, ${stdout.trim()}`) };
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
