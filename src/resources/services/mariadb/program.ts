/** MariaDB. `../mysql-family/` has what it shares with MySQL. */
import { HoldfastError } from '../../../lib/error.ts';
import { compareVersions, firstInstalled, toolOf } from '../installation.ts';
import { familyService, prepareLocalDirectories, requireDatabase } from '../mysql-family/family.ts';
import { offerTls } from '../mysql-family/tls.ts';
import type { Service } from '../port.ts';
import { unsuitable } from '../setup.ts';
import { flush, pendingLogQuery } from './checkpoint.ts';
import { MARIADB } from './dialect.ts';

const SETTINGS = `[mariadbd]
character-set-server=utf8mb4
skip-name-resolve
# Otherwise any user can put a table on a local disk with DATA DIRECTORY, which prevents the next start.
skip-symbolic-links
# Without this limit, InnoDB reserves 8 TB of address space, which some machines do not have.
loose-innodb-buffer-pool-size-max=64G
`;
const CONTROL_FILES = ['ibdata1', 'ib_logfile0', 'aria_log_control'];
/** These files name the version that has created or last upgraded the data. */
const UPGRADE_INFO = 'mariadb_upgrade_info';
const OLD_UPGRADE_INFO = 'mysql_upgrade_info';

export const service: Service = {
  ...familyService(MARIADB, 'mariadb'),
  programName: 'mariadbd',
  // Red Hat keeps the server outside PATH, and so do MariaDB's own archives.
  servers: () =>
    firstInstalled('mariadbd', '/usr/libexec/mariadbd', '/usr/local/mysql/bin/mariadbd'),
  async identify(_server, ask) {
    const version = /Ver (\d+\.\d+)\S*MariaDB/.exec(await ask('--no-defaults'))?.[1];
    return version === undefined ? null : { version };
  },
  controlFiles: async ({ directory }) => CONTROL_FILES.map((name) => `${directory}/${name}`),
  byHand: { servers: ['mariadbd'] },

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
      await toolOf(site.server.path, 'mariadb-install-db'),
      `--defaults-file=${draft}/my.cnf`,
      `--datadir=${local}`,
      `--tmpdir=${local}`,
      `--innodb-data-home-dir=${draft}`,
      `--innodb-log-group-home-dir=${draft}`,
      '--skip-test-db',
      '--skip-name-resolve',
      `--auth-root-socket-user=${site.account.name}`,
    );
    await setup.run('sh', '-ec', 'cp -aT "$0" "$1"; rm -r "$0"', local, draft);
    await offerTls(draft, site, setup);
  },

  async vet(site, setup, { has }) {
    const { directory, server } = site;
    if (await has('mysql.ibd')) {
      throw unsuitable(`${directory} holds data of MySQL 8 or later; use the type mysql`);
    }
    await requireDatabase(site, has, 'mariadbd');
    const info = (await has(UPGRADE_INFO)) ? UPGRADE_INFO : OLD_UPGRADE_INFO;
    // The file may be missing, or only root may be able to read it. Then the server itself judges the data.
    const { stdout: written } = await setup.ask('head', '-c20', `${directory}/${info}`);
    const [needed = '0'] = /^\d+\.\d+/.exec(written) ?? [];
    if (compareVersions(needed, server.version) > 0) {
      throw new HoldfastError('SERVICE_VERSION_UNFIT', {
        detail: `the data need version ${needed}, but this node has ${server.version}`,
      });
    }
  },

  // No `recovery-time`: many writers can overrun a smaller log, and InnoDB cannot recover from a crash in that moment.
  pendingLogQuery,
  flush,
};
