/** Where PostgreSQL's settings tell it to listen. Reference: its manual, "Connection Settings". */
import { isAbsolute } from 'node:path';
import { linesOfPidFile } from '../../programs/application/pid-file.ts';
import type { LocalAccess } from '../port.ts';
import { itemsOf } from './psql.ts';
import { settingOf } from './settings.ts';

export const localAccess: LocalAccess = {
  async wanted(site, setup) {
    const [hosts, directories] = await Promise.all([
      settingOf('listen_addresses', site, setup),
      settingOf('unix_socket_directories', site, setup),
    ]);
    const sockets = itemsOf(directories)
      .filter(isAbsolute)
      .map((directory) => `${directory}/.s.PGSQL.${site.port}`);
    return { hosts: itemsOf(hosts), sockets };
  },

  listenOn: (ips) => ['-h', ips.join()],
  packageDirectories: ['/run/postgresql'],
  socket: ({ run, port }) => `${run}/.s.PGSQL.${port}`,

  // The sixth line names the first address that the server has got.
  hasFirstAddress: async ({ directory, ips }) =>
    (await linesOfPidFile(`${directory}/postmaster.pid`))[5] === ips[0],
};
