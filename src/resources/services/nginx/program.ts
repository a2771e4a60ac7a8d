/**
 * nginx, in one of two forms. Usually each start writes the main configuration, which includes the operator's
 * `server.conf`. A site that has moved in brings its own `nginx.conf` instead (`own-configuration.ts`).
 */

import { dirname } from 'node:path';
import { requireSafeToCreate } from '../created-paths.ts';
import { firstInstalled } from '../installation.ts';
import { essentials, requireSettings } from '../places.ts';
import type { Service, Site } from '../port.ts';
import { unsuitable } from '../setup.ts';
import { hasClosedPort } from '../shutdown.ts';
import { settingsOf } from './changes.ts';
import { lockout } from './lockout.ts';
import { configurationOptions, generatedFileOf, hasOwnConfiguration } from './own-configuration.ts';
import { directoriesIn, includedFiles, pathsIn } from './places.ts';
import { probe } from './probe.ts';
import { buildOf, protectRootPaths } from './root-paths.ts';
import { storingSetting } from './storing.ts';
import { incomingOf, mountIncoming, reportUnprotected, unmountIncoming } from './uploads.ts';

export const service: Service = {
  needsRoot: true,
  accounts: ['www-data', 'nginx'],
  programName: 'nginx',
  servers: () => firstInstalled('nginx', '/usr/local/nginx/sbin/nginx'),

  application: ({ server, run }) => ({
    command: [server.path],
    'pid-file': `${run}/pid`,
    // It finishes the running requests.
    'stop-signal': 'SIGQUIT',
  }),
  launchOptions: configurationOptions,

  // nginx answers an upload only when it has stored it, so no acknowledged write is lost.
  async endWaits(server) {
    server.signalMain('SIGTERM');
    return 'the requests that were still running';
  },

  pidFile: ({ run }) => `${run}/pid`,

  // Unlike a bare SIGHUP, it reports an error in the settings.
  reload: async (site, setup) => [
    site.server.path,
    ...(await configurationOptions(site, setup)),
    '-s',
    'reload',
  ],

  create: (draft, _site, setup) => setup.run('install', '-d', `${draft}/www`),

  async vet(site, setup, { has }) {
    const { directory } = site;
    if ((await has('www')) || (await hasOwnConfiguration(site, setup))) return;
    throw unsuitable(
      `${directory} has files, but no www; move the pages into ${directory}/www, or bring your own nginx.conf`,
    );
  },

  async adopt(site, setup) {
    if (await hasOwnConfiguration(site, setup)) return;
    await setup.addFile(`${site.directory}/alive`, 'alive\n');
    await setup.addFile(`${site.directory}/server.conf`, '');
  },

  async configure(site, setup) {
    if (await hasOwnConfiguration(site, setup)) {
      await setup.run('install', '-d', site.run);
      return await setup.run('rm', '-f', generatedFileOf(site));
    }
    const { settings } = await buildOf(site, setup);
    await setup.generate(generatedFileOf(site), configuration(site, settings));
  },

  async inspect(site, setup) {
    const { directory } = site;
    const isOwn = await hasOwnConfiguration(site, setup);
    await requireSettings(`${directory}/${isOwn ? 'nginx' : 'server'}.conf`, setup);
    const { errorLogs, foreignModules } = await protectRootPaths(site, setup, { isOwn });
    const dump = await setup.output(
      site.server.path,
      '-T',
      ...(await configurationOptions(site, setup)),
    );
    const { places, uploads } = directoriesIn(dump);
    const protectUploads = async () => (isOwn ? undefined : await mountIncoming(site, setup));
    const isUnused = async () => !isOwn && (await setup.exists(`${directory}/nginx.conf`));
    return {
      places: [...(isOwn ? [] : essentials(directory, 'www')), ...places],
      unsyncedSetting: storingSetting(dump, foreignModules),
      // An operator may add uploads to any of these files, and reload nginx by hand.
      watched: async () => includedFiles(dump).flatMap((file) => [file, dirname(file)]),
      settings: settingsOf(site, dump),
      lockout: async () => lockout(dump, site.ips, !isOwn),
      prepareLaunch: protectUploads,
      async audit() {
        // An older Holdfast may have started this server.
        await protectUploads();
        await reportUnprotected(uploads, setup);
        await requireSafeToCreate(errorLogs, setup);
      },
      usage: async () => ({ paths: pathsIn(dump) }),
      overrides: async () =>
        (await isUnused()) ? ['it ignores nginx.conf while server.conf exists'] : [],
    };
  },

  cleanUp: unmountIncoming,

  isShuttingDown: hasClosedPort,
  probe,
};

/** `settings` is the directory of the package's own configuration. */
function configuration(site: Site, settings: string): string {
  const { directory, run, endpoints, account } = site;
  return `user ${account.name} ${account.group};
worker_processes auto;
worker_shutdown_timeout 20s;
pid ${run}/pid;
error_log stderr;
events {}
http {
  include ${settings}/mime.types;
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
