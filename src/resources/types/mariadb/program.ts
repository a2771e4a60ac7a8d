/** MariaDB. It reads no settings from /etc, so they cannot differ between the nodes. */
import { as, type Service } from '../../service/port.ts';
import { probe } from './probe.ts';

const SETTINGS = `[mariadbd]
character-set-server=utf8mb4
skip-name-resolve
# Without this limit, InnoDB reserves 8 TB of address space, which some machines do not have.
loose-innodb-buffer-pool-size-max=64G
`;
const DURABLE = ['--innodb-flush-log-at-trx-commit=1', '--sync-binlog=1'];

export const service: Service = {
  programs: async () => ['mariadbd', 'mariadb'],

  application: ({ directory, run, ips, port }) => ({
    command: [
      ...on(directory, 'mariadbd'),
      ...DURABLE,
      // Otherwise the names of its files depend on the node.
      '--log-basename=mariadb',
      '--skip-log-error',
      `--socket=${run}/socket`,
      `--pid-file=${run}/pid`,
      `--bind-address=${ips.join()}`,
      `--port=${port}`,
    ],
    progress: 'mariadb',
  }),

  async setUp({ directory, run }, setup) {
    await setup.run('install', '-d', '-o', 'mysql', run);
    await setup.firstStart(directory, async (draft) => {
      await setup.write(`${draft}/my.cnf`, SETTINGS);
      await setup.run('chmod', '700', draft);
      await setup.giveTo('mysql:mysql', draft);
      await setup.run(
        ...on(draft, 'mariadb-install-db'),
        '--skip-test-db',
        '--skip-name-resolve',
        '--auth-root-socket-user=mysql',
      );
    });
    await setup.giveTo('mysql:mysql', directory);
  },

  probe,
};

/** The user mysql can change the settings, so root must not obey them. */
const on = (directory: string, program: string) =>
  as('mysql', program, `--defaults-file=${directory}/my.cnf`, `--datadir=${directory}`);
