/** A standalone Samba. Accounts move with the group. Locks and open files do not. */
import type { Service, Site } from '../../service/port.ts';
import { randomPassword, type Setup } from '../../service/setup.ts';
import { probe } from './probe.ts';

const SERVER = ['smbd', '--foreground', '--no-process-group', '--debug-stdout'];
const DURABLE = ['--option=strict sync=yes', '--option=sync always=yes'];

export const service: Service = {
  programs: async () => ['smbd', 'smbclient', 'smbpasswd'],

  application: ({ run }) => ({
    command: [...SERVER, ...DURABLE, '-s', `${run}/smb.conf`],
  }),

  async setUp(site, setup) {
    const { directory, run } = site;
    await setup.firstStart(directory, async (draft) => {
      await setup.run('install', '-d', `${draft}/state`, `${draft}/probe`);
      await setup.run('install', '-dm700', `${draft}/private`);
      await setup.run('install', '-dm2770', '-g', 'users', `${draft}/files`);
      const share = `[files]\npath = ${directory}/files\nread only = no\nvalid users = @users\n`;
      await setup.write(`${draft}/shares.conf`, share);
    });
    await setup.write(`${run}/smb.conf`, configuration(site), '-D');
    await admitMonitor(site, setup);
  },

  probe,
};

/** The monitor logs in as the system user daemon. */
async function admitMonitor({ directory, run }: Site, setup: Setup): Promise<void> {
  const login = `${directory}/private/monitor`;
  if (/^password/m.test(await setup.read('head', login))) return;
  const password = randomPassword();
  await setup.withFile(`${password}\n${password}\n`, (file) =>
    setup.run('sh', '-c', `smbpasswd -c ${run}/smb.conf -s -a daemon < ${file}`),
  );
  await setup.run('sync', '-f', directory);
  await setup.write(login, `username = daemon\npassword = ${password}\n`, '-m600');
}

/** The NetBIOS name keeps the server's SID, and so its accounts, the same on every node. */
const configuration = ({ group, directory, run, addresses, port }: Site) => `[global]
server role = standalone server
netbios name = ${group.slice(0, 15)}
interfaces = ${addresses.join(' ')}
bind interfaces only = yes
smb ports = ${port}
load printers = no
private dir = ${directory}/private
state directory = ${directory}/state
lock directory = ${run}/lock
cache directory = ${run}/cache
ncalrpc dir = ${run}/rpc
pid directory = ${run}
[probe]
path = ${directory}/probe
browseable = no
valid users = daemon
include = ${directory}/shares.conf
`;
