import { expect, it } from 'vitest';
import { pathsIn as ofNginx } from '../../../src/resources/services/nginx/places.ts';
import { pathsIn as ofMail } from '../../../src/resources/services/opensmtpd/places.ts';
import { pathsIn as ofSamba } from '../../../src/resources/services/samba/places.ts';
import { type NamedPath, pathsOfSettings } from '../../../src/resources/services/setting-paths.ts';

const textsOf = (paths: readonly NamedPath[]) =>
  paths.map(({ path, isCreated }) => (isCreated ? `new ${path}` : path));

it.each<[string, string, string[]]>([
  ['a path', '/var/lib/x/', ['/var/lib/x']],
  ['a path with a space', '/srv/my logs', ['/srv/my logs', '/srv/my']],
  ['a list', '/a:/b;/c, /d', ['/a:/b;/c, /d', '/a', '/b', '/c', '/d']],
  ['a list with a placeholder', '$libdir:/opt/lib', ['/opt/lib']],
  ['a prefix', 'FILE:/etc/key', ['/etc/key']],
  ['the URL of a file', 'file:///etc/key', ['/etc/key']],
  ['options', 'a=1;gcache.dir=/var/g;b=2', ['/var/g']],
  ['a path that leaves the directory', '../../logs', ['/srv/logs']],
  ['a placeholder', 'cp /wal/%f "/my wal/x-%f"', ['/wal', '/my wal']],
  ['a command that tests a flag', 'test ! -e /etc/pause && [ -f "/a b" ] || /bin/x', ['/bin/x']],
  ['a redirection', 'x %p >> /var/out 2>/var/%f.txt', ['new /var/out', '/var']],
  ['a URL', 's3://bucket/a https://host/b', []],
  ['a path on another host', 'rsync %p backup@vault:/wal/%f', []],
  ['other text with a slash', 'Europe/Berlin 15/main', []],
])('finds the paths in %s', (_name, value, paths) => {
  expect(textsOf(pathsOfSettings([['unknown', value]], '/srv/shop/db'))).toEqual(paths);
});

it('names the programs of a command, and the setting', () => {
  expect(pathsOfSettings([['x_command', 'A=1 wal-g push %p && logger done']], '/')).toEqual([
    { path: 'wal-g', of: 'the setting x_command' },
    { path: 'logger', of: 'the setting x_command' },
  ]);
});

it("takes nginx's files from any directive, and none from a request", () => {
  const dump = `# configuration file /srv/web/nginx.conf:
    http { geoip2_file /opt/geo.mmdb; access_log /var/log/shop/a.log; map $uri $to { /home /srv; }
      server { location /media { try_files $uri /opt; return 301 /home; proxy_pass http://app/var; } } }`;
  expect(textsOf(ofNginx(dump))).toEqual(['/opt/geo.mmdb', 'new /var/log/shop/a.log']);
});

it("takes OpenSMTPD's files from any rule, and none from a comment", () => {
  const rules = `lists = "/etc/lists"
    table aliases file:$lists/aliases # not /etc/old
    # table other file:/etc/other
    filter dkim proc-exec "/opt/sign -k /etc/dkim.key"`;
  expect(textsOf(ofMail(rules))).toEqual([
    '/etc/lists/aliases',
    '/opt/sign -k /etc/dkim.key',
    '/opt/sign',
    '/etc/dkim.key',
  ]);
});

it("takes Samba's files from any setting of a share that is available", () => {
  const dump = [
    '[global]\n\tusername map = /etc/users\n\tlock directory = /run/lock/smb',
    '[a]\n\troot preexec = /opt/prepare %u',
    '[b]\n\tavailable = No\n\tpath = /old',
  ].join('\n');
  expect(textsOf(ofSamba(dump))).toEqual(['/etc/users', '/opt/prepare']);
});
