/** Which program and account of a node fit the record of a service's data. */
import { expect, it } from 'vitest';
import type { DataRecord } from '../../../src/cluster/service-data.ts';
import { choose, judgeFit } from '../../../src/resources/services/installation.ts';
import { service as mariadb } from '../../../src/resources/services/mariadb/program.ts';
import { service as mysql } from '../../../src/resources/services/mysql/program.ts';
import type { Account, Release, Service } from '../../../src/resources/services/port.ts';
import { service as postgresql } from '../../../src/resources/services/postgresql/program.ts';
import { service as redis } from '../../../src/resources/services/redis/program.ts';

const account = (name: string, uid = '102', gid = '105'): Account => ({
  name,
  group: name,
  uid,
  gid,
  home: '/',
  shell: '',
});
const recordOf = (release: Release): DataRecord => ({
  identity: 'ours',
  accounts: ['mysql=102:105'],
  ...release,
});

function judge(
  service: Service,
  written: Release,
  installed: readonly Release[],
  accounts = [account('mysql')],
) {
  const record = recordOf(written);
  const servers = installed.map((release) => ({ path: 'server', ...release }));
  return judgeFit(service, choose(service, {}, { servers, accounts }, record), record);
}

it.each([[[account('mysql', '103')]], [[account('mysql', '102', '106')]], [[]]])(
  'the accounts %j do not fit',
  (accounts) => {
    expect(judge(mariadb, { version: '10.6' }, [{ version: '10.6' }], accounts)).toMatchObject({
      code: 'SERVICE_ACCOUNT_UNFIT',
      missing: 'mysql=102:105',
    });
  },
);

it('an account with the same numbers fits under any name', () => {
  const accounts = [account('redis', '110'), account('valkey')];
  expect(judge(redis, { version: '7.2' }, [{ version: '7.2' }], accounts).status).toBe(0);
});

it.each([
  ['mariadb', mariadb, '10.6', ['9.9', '10.5', '10.6', '10.11', '11.0'], ['10.6']],
  ['redis', redis, '10.6', ['9.9', '10.5', '10.6', '10.11', '11.0'], ['10.6', '10.11', '11.0']],
  ['mysql', mysql, '8.0.36', ['8.0.33', '8.0.34', '8.0.40', '8.4.0'], ['8.0.34', '8.0.40']],
  ['mysql', mysql, '8.0.30', ['8.0.29', '8.0.30', '8.0.31'], ['8.0.30', '8.0.31']],
  ['mysql', mysql, '8.4.5', ['8.0.40', '8.4.0', '8.4.6', '9.0.0'], ['8.4.0', '8.4.6']],
])(
  'case %#: %s takes data only with the versions that read them',
  (_, service, version, all, fitting) => {
    const fits = (installed: string) =>
      judge(service, { version }, [{ version: installed }]).status === 0;
    expect(all.filter(fits)).toEqual(fitting);
  },
);

it("a version counts only with its program's name", () => {
  const written = { program: 'Redis', version: '8.8' };
  const valkey = { program: 'Valkey', version: '9.1' };
  expect(judge(redis, written, [valkey])).toMatchObject({
    code: 'SERVICE_VERSION_UNFIT',
    detail: 'the data need Redis 8.8, but this node has Valkey 9.1',
  });
  expect(judge(redis, written, [valkey, written]).status).toBe(0);
  // A record of feature level 2 has no name.
  expect(judge(redis, { version: '8.8' }, [valkey]).status).toBe(0);
});

it.each([
  [redis, 'Redis server v=7.0.15 sha=00000000:0', { program: 'Redis', version: '7.0' }],
  [redis, 'Valkey server v=9.1.0 sha=30d80890:0', { program: 'Valkey', version: '9.1' }],
  [redis, 'Server v=7.2.5 sha=00000000:0', { program: 'Valkey', version: '7.2' }],
  [mariadb, 'mariadbd  Ver 10.11.6-MariaDB-0+deb12u1 for debian-linux-gnu', { version: '10.11' }],
  [mariadb, 'mysqld  Ver 8.4.2 for Linux on x86_64', null],
  [mysql, 'mysqld  Ver 8.4.2 for Linux on x86_64', { program: 'MySQL', version: '8.4.2' }],
  [mysql, 'mysqld  Ver 10.11.6-MariaDB-0+deb12u1 for debian-linux-gnu', null],
  [postgresql, 'postgres (PostgreSQL) 16.4', { version: '16' }],
])('case %#: a server is known by its own words', async (service, text, release) => {
  expect(await service.identify?.('/usr/bin/server', async () => text)).toEqual(release);
});

it.each(['/usr/lib/postgresql/17', '/usr/pgsql-17', '/usr/lib/postgresql17'])(
  'the path %s names the version of PostgreSQL',
  async (home) => {
    const ask = () => Promise.reject(new Error('no program runs'));
    expect(await postgresql.identify?.(`${home}/bin/postgres`, ask)).toEqual({ version: '17' });
  },
);
