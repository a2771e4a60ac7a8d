/** Settings that change under a running server, with Debian's programs. */
import { expect, it, vi } from 'vitest';
import { serving, start } from '../../tools/contract/service-steps.ts';
import { prepareService } from '../support/service-run.ts';
import {
  describeChanges,
  mysqlChanges,
  POSTGRESQL_CHANGES,
  redisChanges,
} from './changed-settings.ts';

vi.setConfig({ testTimeout: 300_000 });

describeChanges('postgresql', POSTGRESQL_CHANGES);
describeChanges(
  'mariadb',
  mysqlChanges('mariadb', 'server_audit', 'server_audit_file_rotations=3'),
);
const redis = redisChanges('redis-cli');
describeChanges('redis', {
  ...redis,
  faults: [
    [
      'tls-port 6400\ntls-auth-clients no\ntls-cert-file /nowhere.crt\ntls-key-file /nowhere.key',
      /nowhere.crt/,
    ],
    ...redis.faults,
  ],
});
describeChanges('nginx', {
  file: 'server.conf',
  faults: [['gzipp on;', /unknown directive "gzipp" in .*server.conf:\d+/]],
  harmless: ['gzip on;', 'gzip'],
  applied: ['etag off;', 'kill -HUP $(cat $run/pid)'],
});
describeChanges('samba', {
  file: 'shares.conf',
  faults: [
    ['read only = perhaps', /perhaps/],
    ['[global]\nsmb ports = 4450', /"smb ports" 4450, but the resource has port 445/],
  ],
  harmless: ['[global]\nsmb ports = 445 4450', 'smb ports'],
});
describeChanges('opensmtpd', {
  file: 'rules.conf',
  faults: [['mach from any reject', /rules.conf:\d+: syntax error/]],
  harmless: ['smtp max-message-size 9M', 'smtp'],
});

it('PostgreSQL refuses settings that its slots contradict', async () => {
  const { shell, agent, definition, context } = await serving('postgresql');
  await shell(`su postgres -c "$run+bin/psql -h $run -c \\"select pg_create_physical_replication_slot('copy')\\""
    echo 'max_replication_slots = 0' >> $data/postgresql.conf`);
  expect((await agent.checkNextStart(definition, context)).detail).toMatch(
    /postgresql.conf, line \d+: the slot copy does not allow max_replication_slots = 0/,
  );
});

it('a missing path with which PostgreSQL starts stops nothing, also under an earlier release', async () => {
  const { shell, agent, definition, context } = await serving('postgresql');
  await shell(`rm $run+settings
    printf '%s\\n' "krb_server_keyfile = '/etc/no/keytab'" 'logging_collector = on' >> $data/postgresql.conf`);
  expect(await agent.checkNextStart(definition, context)).toMatchObject({ status: 0 });
});

it('the port in the settings of data that move in must be that of the resource', async () => {
  const { shell, act, expectRefusal } = await prepareService('redis');
  await shell(`install -d -o redis -g redis $data; cd $data
    printf 'requirepass secret\\nport 6380\\n' > redis.conf; chown redis: *`);
  await expectRefusal('SERVICE_PORT_DIFFERS', /"port" 6380, but the resource has port 6379/);
  const parameters = { directory: await shell('printf %s $data'), port: 6380 };
  expect(await act('start', { parameters })).toMatchObject({ status: 0 });
  await shell('redis-cli -h $ip -p 6380 ping');
});

it.each([
  ['with the record of its start', ''],
  ['under an earlier release', 'rm $run+settings'],
])('a server that has served with another port in its settings moves, %s', async (_, script) => {
  const service = await serving('mariadb');
  const { shell, act, agent, definition, context } = service;
  await act('stop');
  await shell('echo port=3307 >> $data/my.cnf');
  await start(service);
  await shell(script);
  expect(await act('monitor', { monitorTimeoutMs: 60_000 })).toMatchObject({ status: 0 });
  await shell('echo max_connections=99 >> $data/my.cnf');
  expect(await agent.checkNextStart(definition, context)).toMatchObject({ status: 0 });
  expect(await service.read()).toEqual(['first']);
});
