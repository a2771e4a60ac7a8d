/** MySQL. Its tables and their definitions are all in InnoDB, so unlike MariaDB it needs no mount option `sync`. */
import { firstInstalled } from '../installation.ts';
import { client } from '../mysql-family/client.ts';
import type { Dialect } from '../mysql-family/dialect.ts';
import {
  familyService,
  inspectionOf,
  prepareLocalDirectories,
  requireDatabase,
} from '../mysql-family/family.ts';
import { lastValue, type Option, optionsOf } from '../mysql-family/options.ts';
import { offerTls } from '../mysql-family/tls.ts';
import type { Place, Service, Site } from '../port.ts';
import { unsuitable } from '../setup.ts';
import { accountsWithoutPassword } from './accounts.ts';
import { placesBesideOptions } from './other-settings.ts';
import { canRead, identify } from './versions.ts';

const MYSQL: Dialect = {
  clientName: 'mysql',
  clientWithoutTls: [],
  dataOptions: [
    'innodb-data-home-dir',
    'innodb-log-group-home-dir',
    'innodb-undo-directory',
    'innodb-doublewrite-dir',
    'innodb-directories',
    'log-bin',
    'log-bin-index',
    'relay-log',
    'relay-log-index',
  ],
  replacedOptions: [],
  essentials: ['mysql', 'mysql.ibd'],
  pluginsQuery: `select dl from mysql.plugin union select dl from mysql.func
    union select substring(component_urn, 8) from mysql.component where component_urn like 'file://%'`,
  accountsWithoutPassword,
  checkOptions: () => ['--validate-config'],
  listensWithoutGrants: false,
  startsWithoutKey: true,
  enforced: {},
  takesAddressList: () => true,
};

const SETTINGS = `[mysqld]
skip-name-resolve
# The X Protocol would listen on all addresses of the node.
loose-mysqlx=off
`;
const CONTROL_FILES = ['ibdata1', 'mysql.ibd'];
/** MySQL has these two counters since 8.0.30. */
const PENDING_LOG = `select cast(max(variable_value + 0) - min(variable_value + 0) as unsigned)
  from performance_schema.global_status
  where variable_name in ('Innodb_redo_log_current_lsn', 'Innodb_redo_log_checkpoint_lsn')`;

export const service: Service = {
  ...familyService(MYSQL, 'output'),
  programName: 'mysqld',
  // Red Hat keeps the server outside PATH, and so do MySQL's own archives.
  servers: async () => [
    ...(await firstInstalled('mysqld', '/usr/libexec/mysqld')),
    '/usr/local/mysql/bin/mysqld',
  ],
  identify,
  canRead,
  controlFiles: async ({ directory }) => CONTROL_FILES.map((name) => `${directory}/${name}`),
  byHand: { servers: ['mysqld'] },

  async create(draft, site, setup) {
    const script = `${site.run}/first-start.sql`;
    await prepareLocalDirectories(site, setup);
    await setup.feed(firstAccounts(site), 'dd', `of=${script}`, 'status=none');
    await setup.run(
      site.server.path,
      '--no-defaults',
      '--initialize-insecure',
      // Its own certificates name no address, and expire after ten years.
      '--auto-generate-certs=off',
      `--datadir=${draft}`,
      `--tmpdir=${site.cache}`,
      `--init-file=${script}`,
    );
    await setup.addFile(`${draft}/my.cnf`, SETTINGS);
    await offerTls(draft, site, setup);
  },

  async vet(site, _setup, { has }) {
    if (await has('aria_log_control'))
      throw unsuitable(`${site.directory} holds data of MariaDB; use the type mariadb`);
    await requireDatabase(site, has, 'mysqld');
    if (await has('mysql.ibd')) return;
    throw unsuitable(
      `${site.directory} has no mysql.ibd; upgrade the data to MySQL 8 before you copy them`,
    );
  },

  async inspect(site, setup) {
    const options = await optionsOf(site, setup);
    refuseLogOfHost(options);
    let reading: Promise<readonly Place[]> | undefined;
    const readPlaces = () => {
      reading ??= placesBesideOptions(site, setup, options);
      return reading;
    };
    return { ...(await inspectionOf(MYSQL, site, setup, options)), readPlaces };
  },

  pendingLogQuery: (site) => client(MYSQL, site, PENDING_LOG),
};

/** Root and the monitor log in through the socket, without a password. No plugin can be loaded yet at this point. */
function firstAccounts({ account: { name } }: Site): string {
  return `insert into mysql.plugin values ('auth_socket', 'auth_socket.so');
create user '${name}'@localhost;
grant select on mysql.* to '${name}'@localhost;
update mysql.user set plugin = 'auth_socket' where user in ('root', '${name}');
`;
}

/** A recovery completes the last commits from the binary log, so it would undo them on a node with another name. */
function refuseLogOfHost(options: readonly Option[]): void {
  if (lastValue(options, 'log-bin') !== '') return;
  throw unsuitable(
    'log-bin without a value names the binary log after the node; set it to the present name of that log',
  );
}
