/** MariaDB. It reads no settings from /etc, so they cannot differ between the nodes. */
import { HoldfastError } from '../../../lib/error.ts';
import { compareVersions, versionOf } from '../../service/installation.ts';
import type { Service, Site } from '../../service/port.ts';
import { type Setup, unsuitable } from '../../service/setup.ts';
import { hasClosedPort } from '../../service/shutdown.ts';
import { flush, pendingLogQuery } from './checkpoint.ts';
import { places } from './places.ts';
import { probe } from './probe.ts';

const SETTINGS = `[mariadbd]
character-set-server=utf8mb4
skip-name-resolve
# Otherwise any user can put a table on a local disk with DATA DIRECTORY, which prevents the next start.
skip-symbolic-links
# Without this limit, InnoDB reserves 8 TB of address space, which some machines do not have.
loose-innodb-buffer-pool-size-max=64G
`;
const DURABLE = ['--innodb-flush-log-at-trx-commit=1', '--sync-binlog=1'];
const CONTROL_FILES = ['ibdata1', 'ib_logfile0', 'aria_log_control'];
/** These files name the version that has created or last upgraded the data. */
const UPGRADE_INFO = 'mariadb_upgrade_info';
const OLD_UPGRADE_INFO = 'mysql_upgrade_info';

export const service: Service = {
  user: 'mysql',
  accounts: ['mysql'],
  anchor: 'mysql',
  controlFiles: async ({ directory }) => CONTROL_FILES.map((name) => `${directory}/${name}`),
  programs: async () => ['mariadbd', 'mariadb'],
  installedVersions: async () => [await versionOf(['mariadbd', '--no-defaults'], /Ver (\d+\.\d+)/)],

  application: ({ directory, run, cache, ips, port }) => ({
    command: [
      'mariadbd',
      `--defaults-file=${directory}/my.cnf`,
      `--datadir=${directory}`,
      ...DURABLE,
      // Otherwise the names of its files depend on the node. This also keeps the binary log in the directory.
      '--log-basename=mariadb',
      '--skip-log-error',
      `--socket=${run}/socket`,
      `--pid-file=${run}/pid`,
      `--bind-address=${ips.join()}`,
      `--port=${port}`,
    ],
    // A MariaDB that starts deletes all temporary tables in its `tmpdir`, so no two servers may share /tmp.
    environment: [`TMPDIR=${cache}`],
    progress: 'mariadb',
  }),

  pidFile: ({ run }) => `${run}/pid`,
  byHand: { server: 'mariadbd' },
  isShuttingDown: hasClosedPort,

  /**
   * The system tables take about 20,000 small writes, and the mount option `sync` would wait for each of them. So they
   * are made on the local disk, and then copied. InnoDB's large files go straight into the draft.
   */
  async create(draft, site, setup) {
    const local = `${site.cache}/first-start`;
    await prepareLocalDirectories(site, setup);
    await setup.run('sh', '-ec', 'rm -rf "$0"; mkdir -m700 "$0"', local);
    await setup.addFile(`${draft}/my.cnf`, SETTINGS);
    await setup.run(
      'mariadb-install-db',
      `--defaults-file=${draft}/my.cnf`,
      `--datadir=${local}`,
      `--tmpdir=${local}`,
      `--innodb-data-home-dir=${draft}`,
      `--innodb-log-group-home-dir=${draft}`,
      '--skip-test-db',
      '--skip-name-resolve',
      '--auth-root-socket-user=mysql',
    );
    await setup.run('sh', '-ec', 'cp -aT "$0" "$1"; rm -r "$0"', local, draft);
  },

  async vet({ directory }, setup, { has }, [installed = '']) {
    if (await has('mysql.ibd')) {
      throw unsuitable(
        `${directory} holds data of MySQL 8 or later; export them with mysqldump, and import them into a new database`,
      );
    }
    if (!(await has('mysql'))) {
      throw unsuitable(
        `${directory} has files, but no database "mysql"; name the directory that has it, or an empty one`,
      );
    }
    if (!(await has('my.cnf'))) {
      throw unsuitable(
        `${directory} has no my.cnf; write the line [mariadbd] into it, and then the old server's settings`,
      );
    }
    const info = (await has(UPGRADE_INFO)) ? UPGRADE_INFO : OLD_UPGRADE_INFO;
    // The file may be missing, or only root may be able to read it. Then the server itself judges the data.
    const { stdout: written } = await setup.ask('head', '-c20', `${directory}/${info}`);
    const [needed = '0'] = /^\d+\.\d+/.exec(written) ?? [];
    if (compareVersions(needed, installed) > 0) {
      throw new HoldfastError('SERVICE_VERSION_UNFIT', {
        detail: `the data need version ${needed}, but this node has ${installed}`,
      });
    }
  },

  configure: prepareLocalDirectories,

  inspect: async (site, setup) => ({ places: await places(site, setup) }),

  // No `recovery-time`: many writers can overrun a smaller log, and InnoDB cannot recover from a crash in that moment.
  pendingLogQuery,
  flush,

  probe,
};

async function prepareLocalDirectories({ run, cache }: Site, setup: Setup): Promise<void> {
  await setup.asRoot.run('install', '-d', '-o', 'mysql', run);
  await setup.asRoot.run('install', '-dm700', '-o', 'mysql', cache);
}
