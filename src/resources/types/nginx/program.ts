/** nginx. Each start writes the main configuration, which includes the operator's own. */

import { trustedPath, withPinned } from '../../../linux/host/trusted-path.ts';
import { requireProtectedIncludes } from '../../service/includes.ts';
import { essentials, requireSettings } from '../../service/places.ts';
import type { Place, Service, Site } from '../../service/port.ts';
import { type Setup, unsuitable } from '../../service/setup.ts';
import { includesIn, placesIn } from './places.ts';
import { probe } from './probe.ts';

/** As statfs(2) reports it, also for ext3. */
const EXT4_MAGIC = 'ef53';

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

  create: (draft, _site, setup) => setup.run('install', '-d', `${draft}/www`),

  async vet({ directory }, _setup, { entries }) {
    if (entries.includes('www')) return;
    throw unsuitable(`${directory} has files, but no www; move the pages into ${directory}/www`);
  },

  async adopt({ directory }, setup) {
    await setup.addFile(`${directory}/alive`, 'alive\n');
    await setup.addFile(`${directory}/server.conf`, '');
    await setup.addFile(`${directory}/passwords`, '', '640');
    // The pages may belong to any user. Unlike install, mkdir changes nothing behind a link.
    const pages = await setup.wait(trustedPath(`${directory}/www`));
    await setup.wait(
      withPinned(pages, (pinned) => setup.run('mkdir', '-pm755', `${pinned}/uploads`)),
    );
  },

  async configure(site, setup) {
    await setup.generate(`${site.run}/nginx.conf`, configuration(site, await workerUser(setup)));
  },

  async inspect({ directory, run }, setup) {
    await requireSettings(`${directory}/server.conf`, setup);
    // Even this test obeys the settings: it creates the logs that they name.
    await requireProtectedIncludes(
      `${directory}/server.conf`,
      (text) => includesIn(text, run),
      setup,
    );
    const roots = placesIn(await setup.output('nginx', '-T', '-c', `${run}/nginx.conf`));
    return {
      places: [...essentials(directory, 'www', 'www/uploads', 'passwords'), ...roots],
      audit: () => reportUploadsOnExt4(directory, roots, setup),
      async prepareLaunch() {
        const user = await workerUser(setup);
        await setup.giveTo(`root:${user}`, `${directory}/passwords`);
        await setup.giveTo(`${user}:${user}`, `${directory}/www/uploads`);
      },
    };
  },

  probe,
};

/**
 * nginx acknowledges an upload right after it has renamed the file, and cannot be told to sync. With the mount option
 * `sync`, XFS reports an I/O error in that rename, but ext4 reports success.
 */
async function reportUploadsOnExt4(directory: string, roots: readonly Place[], setup: Setup) {
  const written = roots.filter(({ use }) => use === 'written').map(({ path }) => path);
  // One of these is /uploads/, which lets nobody write until `passwords` has a user.
  const takesUploads =
    written.length > 1 || (await setup.succeeds('test', '-s', `${directory}/passwords`));
  if (!takesUploads) return;
  const { stdout: magicNumbers } = await setup.ask('stat', '-fc%t', '--', ...written);
  if (!magicNumbers.split('\n').includes(EXT4_MAGIC)) return;
  throw unsuitable(
    'on ext4, nginx can acknowledge an upload that an I/O error undoes; move the data to XFS (docs/recipes.md)',
  );
}

async function workerUser(setup: Setup): Promise<string> {
  return (await setup.succeeds('id', '-u', 'www-data')) ? 'www-data' : 'nginx';
}

const configuration = ({ directory, run, endpoints }: Site, user: string) => `user ${user};
worker_processes auto;
worker_shutdown_timeout 20s;
pid ${run}/pid;
error_log stderr;
events {}
http {
  include /etc/nginx/mime.types;
  access_log syslog:server=unix:/dev/log,nohostname;
  client_body_temp_path ${directory}/incoming; # On the same disk, an upload appears in one step.
  server {
    ${endpoints.map((one) => `listen ${one};`).join(' ')}
    root ${directory}/www;
    location = /.alive { alias ${directory}/alive; access_log off; auth_basic off; }
    location /uploads/ {
      dav_methods PUT DELETE;
      limit_except GET { auth_basic uploads; auth_basic_user_file ${directory}/passwords; }
    }
    include ${directory}/server.conf;
  }
}
`;
