/** nginx. Each start writes the main configuration, which includes the operator's own. */
import type { Service, Site } from '../../service/port.ts';
import { probe } from './probe.ts';

export const service: Service = {
  programs: async () => ['nginx'],

  application: ({ run }) => ({
    command: ['nginx', '-c', `${run}/nginx.conf`],
    'pid-file': `${run}/pid`,
    // It finishes the running requests.
    'stop-signal': 'SIGQUIT',
  }),

  async setUp(site, setup) {
    const { directory, run } = site;
    const user = (await setup.succeeds('id', '-u', 'www-data')) ? 'www-data' : 'nginx';
    await setup.firstStart(directory, async (draft) => {
      await setup.run('install', '-d', `${draft}/www/uploads`);
      await setup.write(`${draft}/alive`, 'alive\n');
      await setup.write(`${draft}/server.conf`, '');
      await setup.write(`${draft}/passwords`, '', '-m640');
    });
    await setup.giveTo(`root:${user}`, `${directory}/passwords`);
    await setup.giveTo(`${user}:${user}`, `${directory}/www/uploads`);
    await setup.write(`${run}/nginx.conf`, configuration(site, user), '-D');
  },

  probe,
};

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
