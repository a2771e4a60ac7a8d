/** Services beside other programs, slow archives and hostile users of the same node. */
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createServer } from 'node:net';
import { expect, it } from 'vitest';
import { judgeStandby } from '../../../src/resources/services/needs.ts';
import { service as nginx } from '../../../src/resources/services/nginx/program.ts';
import { expectNewData, restartAfter, serving, start } from '../../tools/contract/service-steps.ts';
import { NEW_CERTIFICATE } from '../../tools/contract/services/fixture.ts';
import { until } from '../../tools/until.ts';
import { prepareService, type ServiceRun } from '../support/service-run.ts';

const LIMIT = { timeout: 120_000 };
const SQL = 'PGPASSWORD=secret $run+bin/psql -XAtq -U postgres -h $ip';
const PORT = 20_000 + (process.pid % 10_000);

function needsOf({ records, type }: ServiceRun): readonly string[] {
  const expected = records.expected(type);
  const needs = (expected.kind === 'recorded' && expected.record.needs) || [];
  return needs.map(({ name }) => name);
}

const monitorUntil = (service: ServiceRun, what: string, holds: () => boolean) =>
  until(() => service.act('monitor').then(holds), { what });

/** Waits until the stop has forbidden the archiver another command. */
const UNTIL_LAST_COMMAND = `archiver=$(pgrep -P $(head -n 1 postmaster.pid) -f archiver)
  until grep -q "processes  *0 " /proc/$archiver/limits; do sleep 0.05; done`;

/** Stops a database with three segments to archive. The command runs `pause` in the middle of each. */
async function stopWhileArchiving(pause: string): Promise<ServiceRun> {
  const service = await serving('postgresql');
  await restartAfter(
    service,
    `install -d -o postgres $home/archive
    echo '[ -e $2 ] || { head -c8M $1; ${pause}; tail -c8M $1; } > $2' > $home/copy
    printf "archive_mode = on\\narchive_command = 'sh $home/copy %%p $home/archive/%%f'\\n" >> $data/postgresql.conf`,
  );
  for (const word of ['second', 'third', 'fourth']) {
    await service.write(word);
    await service.shell(`${SQL} -c 'select pg_switch_wal()'`);
  }
  expect((await service.act('stop')).byForce).toBeUndefined();
  return service;
}

it('a stop lets a slow archive finish one segment, and begin no other', LIMIT, async () => {
  const { shell } = await stopWhileArchiving(UNTIL_LAST_COMMAND);
  expect(await shell('cd $home/archive; stat -c%s * | sort -u')).toBe(`${16 * 2 ** 20}\n`);
  expect(await shell('ls $data/pg_wal/archive_status')).toContain('.ready');
  expect(await shell('ls $data')).not.toContain('interrupted');
});

it('a segment whose archiving a stop has interrupted is kept, with a warning', LIMIT, async () => {
  const service = await stopWhileArchiving('sleep 900');
  const segment = (await service.shell('ls $home/archive')).trim();
  await service.shell(`cmp $data/pg_wal/${segment} $data/${segment}.interrupted`);
  await start(service);
  expect(await service.complaint()).toMatchObject({
    detail: expect.stringContaining(`${segment}.interrupted`),
    isRestartUnsafe: false,
  });
  await service.shell('rm $data/*.interrupted');
  expect(await service.act('monitor')).toMatchObject({ status: 0 });
});

it('a preloaded library that is not installed makes a restart unsafe', LIMIT, async () => {
  const { shell, agent, definition, context } = await serving('postgresql');
  const preload = async (libraries: string) => {
    await shell(`${SQL} -c "alter system set shared_preload_libraries = ${libraries}"`);
    return (await agent.checkNextStart(definition, context)).detail;
  };
  expect(await preload('auto_explain, timescaledb')).toContain(
    'timescaledb, which is not installed',
  );
  expect(await preload('auto_explain, pg_prewarm')).toBe('');
});

it('root runs no program that another user has come to control', LIMIT, async () => {
  const { shell, home, definition, context, newAgent, records, act } =
    await prepareService('nginx');
  const parameters = { ...definition.parameters, program: `${home}/bin/nginx` };
  await shell('mkdir $home/bin; cp $(command -v nginx) $home/bin');
  expect(await act('start', { parameters })).toMatchObject({ status: 0 });
  records.judgeRestart('nginx', 'a typo');
  await shell(`chown www-data $home/bin; rm $home/bin/nginx
    printf '#!/bin/sh\\ntouch %s/ran\\n' $home > $home/bin/nginx; chmod 755 $home/bin/nginx`);
  const own = { ...definition, parameters };
  expect(await newAgent().checkPresent(own, context)).toMatchObject({ code: 'PATH_NOT_TRUSTED' });
  expect(await act('reload', { parameters })).toMatchObject({ code: 'RELOAD_FAILED' });
  expect(await act('monitor', { parameters })).toMatchObject({ code: 'PATH_NOT_TRUSTED' });
  expect(existsSync(`${home}/ran`)).toBe(false);
});

it('an archive that fails makes the database degraded', LIMIT, async () => {
  const service = await serving('postgresql');
  await service.shell(
    `printf "archive_mode = on\\narchive_command = 'false'\\n" >> $data/postgresql.conf`,
  );
  await service.act('stop');
  await service.act('start');
  await service.shell(`${SQL} -c 'insert into words values (1)' -c 'select pg_switch_wal()'`);
  expect((await service.complaint()).detail).toMatch(/^archive_command fails for 0000/);
});

it(
  'a standby needs a link to the shared disk, and the target of a link from there',
  LIMIT,
  async () => {
    const service = await serving('nginx');
    await restartAfter(
      service,
      `mkdir $disk/tls; ln -s $disk/tls $home/tls; file=$home/tls/key.pem; ${NEW_CERTIFICATE}
    cp $file $home/local.pem; ln -s $home/local.pem $data/link.pem
    echo "ssl_certificate $file; ssl_certificate_key $data/link.pem;" >> $data/server.conf`,
    );
    expect(await service.act('monitor')).toMatchObject({ status: 0 });
    const { home } = service;
    expect(needsOf(service)).toEqual([`${home}/tls`, '/etc/nginx/mime.types', `${home}/local.pem`]);
  },
);

it('a need ends with its file while the server turns the monitor away', LIMIT, async () => {
  const service = await serving('postgresql');
  const file = `${service.home}/key.pem`;
  await restartAfter(
    service,
    `file=${file}; ${NEW_CERTIFICATE}; chown postgres $file
    printf "ssl = on\\nssl_cert_file = '$file'\\nssl_key_file = '$file'\\n" >> $data/postgresql.conf`,
  );
  await monitorUntil(service, 'the need is recorded', () => needsOf(service).includes(file));
  await service.shell(
    `sed -i s/peer$/reject/ $data/pg_hba.conf; ${SQL} -c 'select pg_reload_conf()'; rm ${file}`,
  );
  await monitorUntil(service, 'the need has ended', () => !needsOf(service).includes(file));
});

it(
  'a library that only the running server has loaded is no need of the next start',
  LIMIT,
  async () => {
    const service = await serving('postgresql');
    await restartAfter(
      service,
      `echo "shared_preload_libraries = 'auto_explain'" >> $data/postgresql.conf`,
    );
    await monitorUntil(service, 'it is recorded', () =>
      needsOf(service).includes('auto_explain.so'),
    );
    await service.shell("sed -i '$d' $data/postgresql.conf");
    await monitorUntil(
      service,
      'it has ended',
      () => !needsOf(service).includes('auto_explain.so'),
    );
  },
);

it('a locked database keeps its needs, and hides none of another', LIMIT, async () => {
  const service = await serving('postgresql');
  await service.shell(
    `${SQL} -c 'create database mine'; ${SQL} -d mine -c 'create extension citext'`,
  );
  await monitorUntil(service, 'it is recorded', () => needsOf(service).includes('citext.so'));
  const client = SQL.replaceAll('$run', service.run).replace('$ip', service.ip);
  service.client(`${client} -c 'begin; alter database mine rename to other; select pg_sleep(900)'`);
  await until(async () =>
    (await service.shell(`${SQL} -c 'table pg_stat_activity'`)).includes('PgSleep'),
  );
  await service.shell(`${SQL} -c 'create extension pgcrypto'`);
  await monitorUntil(service, 'the other is recorded', () =>
    needsOf(service).includes('pgcrypto.so'),
  );
  expect(needsOf(service)).toContain('citext.so');
});

it('a locked catalog of the database postgres hides no need of another', LIMIT, async () => {
  const service = await serving('postgresql');
  await service.shell(`${SQL} -c 'create database mine' -c 'create extension citext'`);
  await monitorUntil(service, 'it is recorded', () => needsOf(service).includes('citext.so'));
  const client = SQL.replaceAll('$run', service.run).replace('$ip', service.ip);
  service.client(`${client} -c 'begin; lock pg_depend; select pg_sleep(900)'`);
  await until(async () =>
    (await service.shell(`${SQL} -c 'table pg_stat_activity'`)).includes('PgSleep'),
  );
  await service.shell(`${SQL} -d mine -c 'create extension pgcrypto'`);
  await monitorUntil(service, 'the other is recorded', () =>
    needsOf(service).includes('pgcrypto.so'),
  );
  expect(needsOf(service)).toContain('citext.so');
});

it('a standby may lack what the owner lacks too, unless a start needs it', () => {
  const need = { kind: 'library', name: 'old.so', of: 'shop' } as const;
  const ofBoth = { ...need, isMissing: true } as const;
  expect(judgeStandby([ofBoth]).code).toBe('SERVICE_NEED_MISSING_TOO');
  expect(judgeStandby([ofBoth, { ...need, name: 'new.so' }])).toMatchObject({
    code: 'SERVICE_NEED_MISSING',
    missing: 'library new.so',
  });
  expect(judgeStandby([{ ...ofBoth, isRequired: true }]).code).toBe('SERVICE_NEED_MISSING');
});

it("MariaDB's version is asked without the machine's settings, and a program that fails is a lack", async () => {
  const { act, shell, home, definition } = await prepareService('mariadb');
  const check = async (name: string, script: string) => {
    await shell(`printf '#!/bin/sh\\n%s\\n' '${script}' > $home/${name}; chmod 755 $home/${name}`);
    return await act('preflight', {
      parameters: { ...definition.parameters, program: `${home}/${name}` },
    });
  };
  expect(await check('picky', '[ "$1" = --no-defaults ] && exec mariadbd "$@"')).toMatchObject({
    status: 0,
  });
  expect(await check('broken', 'echo no library; exit 1')).toMatchObject({
    status: 1,
    detail: expect.stringContaining('no library'),
  });
});

it(
  "a database's superuser cannot make root hand over the socket directory of another type",
  LIMIT,
  async () => {
    const service = await prepareService('postgresql', {
      hasLocalClients: true,
      parameters: { port: PORT },
    });
    await expectNewData(service);
    await restartAfter(
      service,
      `${SQL} -c "alter system set unix_socket_directories = '/run/valkey'"`,
    );
    await service.act('monitor');
    expect(existsSync('/run/valkey')).toBe(false);
  },
);

it('a second port that is taken on localhost does not cost the start', LIMIT, async () => {
  const service = await prepareService('redis', {
    hasLocalClients: true,
    parameters: { port: PORT },
  });
  await expectNewData(service);
  await using other = createServer();
  await once(other.listen(PORT + 10_000, '127.0.0.1'), 'listening');
  await restartAfter(
    service,
    `file=$data/key.pem; ${NEW_CERTIFICATE}; chown redis $file
    printf 'tls-port ${PORT + 10_000}\\ntls-auth-clients no\\n' >> $data/redis.conf
    printf 'tls-cert-file %s\\ntls-key-file %s\\n' $file $file >> $data/redis.conf`,
  );
  expect(await service.read()).toEqual(['first']);
});

it(
  'an own nginx.conf may hang up on unknown hosts, but may not name a PID file',
  LIMIT,
  async () => {
    const service = await prepareService('nginx', { service: nginx });
    await service.shell(`mkdir $data
    echo "pid /run/nginx.pid;" > $data/nginx.conf
    echo "events {} http { server { listen $ip:80 default_server; return 444; } }" >> $data/nginx.conf`);
    expect((await service.act('start')).detail).toContain('remove the line "pid"');
    await service.shell('sed -i 1d $data/nginx.conf');
    await start(service);
    expect(await service.act('monitor')).toMatchObject({ status: 0 });
  },
);
