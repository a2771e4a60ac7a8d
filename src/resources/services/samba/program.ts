/** A standalone Samba. Accounts move with the group. Locks and open files do not. */

import { syncArgv } from '../../../linux/process/portable-commands.ts';
import { requireSafeToCreate } from '../created-paths.ts';
import { idsIn, isRegularId } from '../file-owners.ts';
import { readProtectedSettings } from '../includes.ts';
import { firstInstalled, toolOf } from '../installation.ts';
import { essentials, requireSettings } from '../places.ts';
import type { FileOwners, Place, Service, Site } from '../port.ts';
import { overridden } from '../remarks.ts';
import { randomPassword, type Setup, unsuitable } from '../setup.ts';
import { createdIn, includesIn, pathsIn, placesIn } from './places.ts';
import { probe } from './probe.ts';
import { lockout, settingsOf } from './settings.ts';

const FOREGROUND = ['--foreground', '--no-process-group', '--debug-stdout'];
const DURABLE = { 'strict sync': 'yes', 'sync always': 'yes' };
/**
 * As tests of find(1). A client can give its own directory to any of its groups. So there, a system group such as
 * docker does not count: each node's packages choose its number.
 */
const SHARED_DIRECTORY = `-type d -perm /g=ws ( -uid 0 -o ${isRegularId('-gid')} )`;

export const service: Service = {
  needsRoot: true,
  accounts: [],
  programName: 'smbd',
  servers: () => firstInstalled('smbd', '/usr/local/samba/sbin/smbd'),
  tools: () => ['smbclient', 'smbpasswd', 'pdbedit', 'testparm'],

  application: ({ server, run }) => ({
    command: [
      server.path,
      ...FOREGROUND,
      ...Object.entries(DURABLE).map(([name, value]) => `--option=${name}=${value}`),
      '-s',
      `${run}/smb.conf`,
    ],
  }),

  reload: async () => 'SIGHUP',

  create: (draft, _site, setup) => setup.run('install', '-dm2770', '-g', 'users', `${draft}/files`),

  async vet({ directory }, _setup, { has }) {
    if ((await has('files')) || (await has('shares.conf'))) return;
    throw unsuitable(
      `${directory} has files, but no share; move them into ${directory}/files, or describe them in shares.conf`,
    );
  },

  async adopt({ directory }, setup) {
    await setup.addDirectory(`${directory}/state`);
    await setup.addDirectory(`${directory}/probe`);
    await setup.addDirectory(`${directory}/private`, '-m700');
    const share = `[files]\npath = ${directory}/files\nread only = no\nvalid users = @users\n`;
    await setup.addFile(`${directory}/shares.conf`, share);
  },

  configure: (site, setup) => setup.generate(`${site.run}/smb.conf`, configuration(site)),

  async inspect(site, setup) {
    const { directory, run } = site;
    for (const name of ['shares.conf', 'private', 'state']) {
      await requireSettings(`${directory}/${name}`, setup);
    }
    const texts = await readProtectedSettings(`${directory}/shares.conf`, includesIn, setup);
    const testparm = await toolOf(site.server.path, 'testparm');
    const settings = await setup.output(testparm, '-s', '--skip-logic-checks', `${run}/smb.conf`);
    // testparm creates nothing, but pdbedit and the server do.
    await requireSafeToCreate(createdIn(settings), setup);
    const places = placesIn(settings);
    const hasDefaultShare = places.some(({ path }) => path === `${directory}/files`);
    return {
      places: hasDefaultShare ? [...places, ...essentials(directory, 'files')] : places,
      settings: settingsOf(settings),
      lockout: async () => lockout(settings, site.ips),
      async prepareLaunch() {
        // Any user can open and lock the files of an earlier run, and the server would wait for those locks.
        await setup.run('rm', '-rf', `${run}/lock`, `${run}/cache`, `${run}/smbd.pid`);
        await admitMonitor(site, setup);
      },
      usage: async () => ({ paths: pathsIn(settings) }),
      fileOwners: (written) => fileOwners(site, setup, { settings, written }),
      overrides: async () => overridden(DURABLE, (name) => globalValue(texts.join('\n'), name)),
    };
  },

  probe,
};

/** testparm prints no value that equals Samba's default. A share's own value is not overridden. */
function globalValue(text: string, name: string): string | undefined {
  const sections = text.split(/^(?=\s*\[)/m).filter((section) => /^\s*\[global\]/i.test(section));
  return [...sections.join('').matchAll(new RegExp(`^\\s*${name}\\s*=\\s*(\\w+)`, 'gim'))].at(
    -1,
  )?.[1];
}

/** Samba's accounts, the forced ones, and the groups that share a directory at the top of a share. */
async function fileOwners(
  { run, server }: Site,
  setup: Setup,
  { settings, written }: { readonly settings: string; readonly written: readonly Place[] },
): Promise<FileOwners> {
  const forced = (kind: string) =>
    settings.match(new RegExp(`(?<=^\\tforce ${kind} = \\+?)[^+].*`, 'gm')) ?? [];
  const [accounts, groups] = await Promise.all([
    // A directory server has the same accounts for all nodes, and may have thousands.
    /passdb backend = ldap/.test(settings)
      ? ''
      : setup.output(await toolOf(server.path, 'pdbedit'), '-L', '-s', `${run}/smb.conf`),
    idsIn(written, setup, { id: '%G', tests: SHARED_DIRECTORY }),
  ]);
  return {
    users: [...(accounts.match(/^[^:\n]+(?=:)/gm) ?? []), ...forced('user')],
    groups: [...groups, ...forced('group')],
  };
}

/** The monitor logs in as the system user daemon. */
async function admitMonitor({ directory, run, server }: Site, setup: Setup): Promise<void> {
  const login = `${directory}/private/monitor`;
  if (await setup.exists(login)) return;
  const password = randomPassword();
  await setup.feed(
    `${password}\n${password}\n`,
    await toolOf(server.path, 'smbpasswd'),
    '-c',
    `${run}/smb.conf`,
    '-sa',
    'daemon',
  );
  await setup.run(...syncArgv('file-system', directory));
  await setup.addFile(login, `username = daemon\npassword = ${password}\n`, '600');
}

/**
 * The NetBIOS name keeps the server's SID, and so its accounts, the same on every node. With the Unix extensions of
 * SMB1, a client could replace the directory of a nested share by a link to a local disk.
 */
const configuration = ({ group, directory, run, addresses, port }: Site) => `[global]
server role = standalone server
netbios name = ${group.slice(0, 15)}
interfaces = ${addresses.join(' ')}
bind interfaces only = yes
smb ports = ${port}
load printers = no
usershare max shares = 0
unix extensions = no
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
