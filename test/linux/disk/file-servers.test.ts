import { describe, expect, it } from 'vitest';
import { mayComeByItself } from '../../../src/linux/disk/file-servers.ts';
import { asksServers } from '../../../src/linux/process/user.ts';

const mounted = [
  { directory: '/', type: 'ext4' },
  { directory: '/srv/db', type: 'xfs' },
  { directory: '/srv/tools', type: 'nfs4' },
  { directory: '/srv/tools/local', type: 'ext4' },
  { directory: '/net', type: 'autofs' },
];
const wanted = `# comment
UUID=1 / ext4 errors=remount-ro 0 1
UUID=2 none swap sw 0 0
filer:/opt  /opt/shop  nfs  _netdev  0 0
`;

describe('what is missing', () => {
  it.each([
    ['/usr/bin/postgres', false, 'on the disk of the machine'],
    ['/srv/db/bin/postgres', false, 'on the disk of the group, which is mounted'],
    ['/srv/tools/bin/start', true, 'on a file server'],
    ['/srv/tools/local/start', false, 'on a disk that is mounted below it'],
    ['/srv/toolshed/start', false, 'beside it'],
    ['/net/filer/start', true, 'where a file server is mounted when it is asked for'],
    ['/opt/shop/start', true, 'where a file server belongs that is not mounted'],
    ['/opt/start', false, 'above it'],
  ])('%s may come by itself: %s, %s', (path, expected) => {
    expect(mayComeByItself(path, { mounted, wanted })).toBe(expected);
  });
});

describe('a user that this machine does not know', () => {
  it.each([
    ['', false],
    ['group: ldap\npasswd: files systemd # sss', false],
    ['passwd:\tfiles [NOTFOUND=continue] sss', true],
    ['passwd: compat', true],
  ])('with %j may be known to a server: %s', (nsswitch, expected) => {
    expect(asksServers(nsswitch)).toBe(expected);
  });
});
