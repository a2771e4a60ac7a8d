/** nginx. Each start writes the main configuration, which includes the operator's own. */

import { requireSafeToCreate } from '../../service/created-paths.ts';
import { essentials, requireSettings } from '../../service/places.ts';
import type { Service, Site } from '../../service/port.ts';
import { type Setup, unsuitable } from '../../service/setup.ts';
import { hasClosedPort } from '../../service/shutdown.ts';
import { directoriesIn } from './places.ts';
import { probe } from './probe.ts';
import { protectRootPaths } from './root-paths.ts';
import { incomingOf, mountIncoming, reportUnprotected, unmountIncoming } from './uploads.ts';

export const service: Service = {
  user: null,
  accounts: ['www-data', 'nginx'],
  programs: async () => ['nginx'],

  application: ({ run }) => ({
    command: ['nginx', '-c', `${run}/nginx.conf`],
    'pid-file': `${run}/pid`,
    // It finishes the running requests.
    'stop-signal': 'SIGQUIT',
  }),

  pidFile: ({ run }) => `${run}/pid`,

  // Unlike a bare SIGHUP, it reports an error in the settings.
  reload: ({ run }) => ['nginx', '-c', `${run}/nginx.conf`, '-s', 'reload'],

  create: (draft, _site, setup) => setup.run('install', '-d', `${draft}/www`),

  async vet({ directory }, _setup, { has }) {
    if (await has('www')) return;
    throw unsuitable(`${directory} has files, but no www; move the pages into ${directory}/www`);
  },

  async adopt({ directory }, setup) {
    await setup.addFile(`${directory}/alive`, 'alive\n');
    await setup.addFile(`${directory}/server.conf`, '');
  },

  async configure(site, setup) {
    await setup.generate(`${site.run}/nginx.conf`, configuration(site, await workerUser(setup)));
  },

  async inspect(site, setup) {
    const { directory, run } = site;
    await requireSettings(`${directory}/server.conf`, setup);
    const { errorLogs } = await protectRootPaths(site, setup);
    const dump = await setup.output('nginx', '-T', '-c', `${run}/nginx.conf`);
    const { places, uploads } = directoriesIn(dump);
    return {
      places: [...essentials(directory, 'www'), ...places],
      prepareLaunch: () => mountIncoming(site, setup),
      async audit() {
        // An older Holdfast may have started this server.
        await mountIncoming(site, setup);
        await reportUnprotected(uploads, setup);
        await requireSafeToCreate(errorLogs, setup);
      },
    };
  },

  cleanUp: unmountIncoming,

  isShuttingDown: hasClosedPort,
  probe,
};

async function workerUser(setup: Setup): Promise<string> {
  return (await setup.succeeds('id', '-u', 'www-data')) ? 'www-data' : 'nginx';
}

function configuration(site: Site, user: string): string {
  const { directory, run, endpoints } = site;
  return `user ${user};
worker_processes auto;
worker_shutdown_timeout 20s;
pid ${run}/pid;
error_log stderr;
events {}
http {
  include /etc/nginx/mime.types;
  access_log syslog:server=unix:/dev/log,nohostname;
  client_body_temp_path ${incomingOf(site)};
  server {
    ${endpoints.map((endpoint) => `listen ${endpoint};`).join(' ')}
    root ${directory}/www;
    location = /.alive { alias ${directory}/alive; access_log off; auth_basic off; }
    include ${directory}/server.conf;
  }
}
`;
}
