/** The clauses of the services' contract that concern the probe. They run for every type, with the real program. */
import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { processesBelow, signalCgroup } from '../../../src/linux/process/cgroup.ts';
import { service as opensmtpd } from '../../../src/resources/services/opensmtpd/program.ts';
import type { Service } from '../../../src/resources/services/port.ts';
import { CURL } from '../../tools/contract/services/fixture.ts';
import { SERVICE_FIXTURES } from '../../tools/contract/services/index.ts';
import { nginxWithUploads as nginx } from '../../tools/contract/services/nginx-uploads.ts';
import { until } from '../../tools/until.ts';
import { runService, type ServiceRun } from '../support/service-run.ts';
import { works } from '../support/shell.ts';

/** Without a start timeout, an answer that is only tolerated for a while is a failure at once. */
const IMPATIENT = { startTimeoutMs: 0, monitorTimeoutMs: 2_000 };
const DEGRADED = { status: 190, code: 'APPLICATION_DEGRADED' };
const SILENT = { status: 1, code: 'MONITOR_TIMED_OUT' };

/** Starts a service. `probed.prefix` stands before each program that its probe calls. */
async function runProbed(type: string, own: Service) {
  const probed = { prefix: [] as string[], cgroup: '' };
  const service = await runService(type, {
    ...own,
    probe: (site, bound) => {
      probed.cgroup = assertDefined(bound.cgroup, 'a control group');
      return own.probe(site, { ...bound, prefix: probed.prefix });
    },
  });
  return { ...service, probed };
}

describe.each(Object.entries(SERVICE_FIXTURES))(
  'the probe of %s',
  { timeout: 120_000 },
  (type, fixture) => {
    it('needs neither root nor its client program, and can be replaced', async () => {
      const { act, probed, home, definition } = await runProbed(type, fixture.service);
      writeFileSync(`${home}/calls`, '');
      probed.prefix = ['sh', '-c', `echo "$@" >> ${home}/calls; exec "$@"`, 'sh'];
      expect(await act('monitor')).toMatchObject({ status: 0, code: null, detail: '' });
      const calls = readFileSync(`${home}/calls`, 'utf8').split('\n').filter(Boolean);
      expect(calls.filter((call) => !/^(setpriv --reuid=(?!root)|head )/.test(call))).toEqual([]);

      const alive = calls.length === 0 ? { status: 0 } : DEGRADED;
      for (const prefix of [['sh', '-c', 'sleep 600'], ['false'], ['/no/such/program']]) {
        probed.prefix = prefix;
        await until(async () => (await act('monitor', IMPATIENT)).status === alive.status);
      }
      await act('stop');
      expect(await act('start')).toMatchObject({ status: 0 });
      expect(await act('monitor')).toMatchObject(alive);
      probed.prefix = [];
      expect(await act('monitor')).toMatchObject({ status: 0 });

      const monitor = ['command', 'sh', '-c', '[ $(id -u) = 0 ] && exit 2; exit 1'];
      const replaced = await act('monitor', { parameters: { ...definition.parameters, monitor } });
      expect(replaced).toMatchObject({
        status: 1,
        detail: expect.stringMatching(/^status 1\b/),
      });
    });

    it('tells a server whose clients hold all connections from one that hangs', async () => {
      const { act, admit, probed, shell, ip, definition } = await runProbed(type, fixture.service);
      await admit();
      if (fixture.limitClients === undefined) {
        for (const pid of processesBelow(probed.cgroup)) limitDescriptors(pid);
      } else {
        await act('stop');
        await shell(fixture.limitClients);
        expect(await act('start')).toMatchObject({ status: 0 });
      }
      const clients: Socket[] = [];
      onTestFinished(() => {
        for (const client of clients) client.destroy();
      });
      const answers = new Set<string>();
      const isFull = async () => {
        for (let count = 0; count < 40; count += 1) {
          const client = connect(Number(definition.parameters['port']), ip).on('error', () => {});
          clients.push(client);
        }
        const { code, detail } = await act('monitor', IMPATIENT);
        answers.add(`${code} ${detail}`);
        return code === DEGRADED.code;
      };
      await until(isFull, { what: 'the server is full, and only degraded' }, () =>
        [...answers].join('\n'),
      );
      signalCgroup(probed.cgroup, 'SIGSTOP');
      expect(await act('monitor', { monitorTimeoutMs: 500 })).toMatchObject(SILENT);
    });
  },
);

/** In a container, even root may change only the limits of its own user. A process may end meanwhile. */
function limitDescriptors(pid: number): void {
  const owner = statSync(`/proc/${pid}`, { throwIfNoEntry: false });
  if (owner === undefined) return;
  const asOwner = [`--reuid=${owner.uid}`, `--regid=${owner.gid}`, '--clear-groups'];
  works('setpriv', ...asOwner, 'prlimit', `--pid=${pid}`, '--nofile=64');
}

const PSQL = 'setpriv --reuid=postgres --regid=postgres --clear-groups $run+bin/psql -Xh $run';

/** Each script adds to those before it. The text is a part of the reason, or null if the service stays well. */
const HARDENING: Record<string, readonly (readonly [script: string, reason: string | null])[]> = {
  postgresql: [
    [`${PSQL} template1 -c 'drop database postgres'`, 'database "postgres" does not exist'],
    ['sed -i s/peer$/scram-sha-256/ $data/pg_hba.conf', 'no password supplied'],
    ['echo local all all reject > $data/pg_hba.conf', 'pg_hba.conf rejects connection'],
  ],
  mariadb: [
    ['echo require-secure-transport >> $data/my.cnf', null],
    [`mariadb -S $run/socket -e "alter user root@localhost identified by 'secret'"`, null],
    [`mariadb -S $run/socket -psecret -e 'drop user mysql@localhost'`, 'Access denied'],
  ],
  redis: [
    [`echo 'rename-command INFO ""' >> $data/redis.conf`, 'unknown command'],
    [`printf 'requirepass secret\\nuser default on >secret -@all\\n' > $data/redis.conf`, 'NOPERM'],
    ['mv $data/redis.conf $data/acl; echo include $data/acl > $data/redis.conf', 'NOAUTH'],
  ],
  nginx: [
    [`echo 'return 301 https://example.org;' > $data/server.conf`, null],
    [`echo 'deny all;' > $data/server.conf`, '403 Forbidden'],
    [`echo 'return 503;' > $data/server.conf`, '503 Service'],
    [`echo 'return 444;' > $data/server.conf`, 'closes the connection'],
  ],
  samba: [
    [`printf '[global]\\nserver smb encrypt = required\\n' >> $data/shares.conf`, null],
    [
      `echo 'server min protocol = SMB3_11' >> $data/shares.conf; smbpasswd -c $run/smb.conf -d daemon`,
      'NT_STATUS_ACCOUNT_DISABLED',
    ],
    [`echo 'hosts deny = ALL' >> $data/shares.conf`, 'NT_STATUS_'],
  ],
};

describe('a hardened server', { timeout: 120_000 }, () => {
  it.each(Object.entries(HARDENING))('%s starts, and gives its reason', async (type, steps) => {
    const { act, shell } = await runService(type);
    for (const [script, reason] of steps) {
      await shell(script);
      await act('stop');
      expect(await act('start'), script).toMatchObject({ status: 0, detail: '' });
      expect(await act('monitor'), script).toMatchObject(
        reason === null
          ? { status: 0, detail: '' }
          : {
              ...DEGRADED,
              // The last steps turn all clients away.
              code: expect.toBeOneOf([DEGRADED.code, 'SERVICE_LOCKED_OUT']),
              detail: expect.stringContaining(reason),
            },
      );
    }
  });

  it('Redis is not ready while it loads, although it does not let the probe in', async () => {
    const { act, shell } = await runService('redis');
    const cli = `redis-cli -s $run/socket -a $(sed -n 's/^requirepass //p' $data/secret)`;
    await shell(`mv $data/redis.conf $data/secret
      printf 'include %s\\nkey-load-delay 100\\n' $data/secret > $data/redis.conf
      seq 10000 | sed 's/.*/set & x/' | ${cli} --pipe`);
    await act('stop');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await shell(`${cli} dbsize`)).toBe('10000\n');
  });

  it('MariaDB without its socket is degraded', async () => {
    const { act, shell } = await runService('mariadb');
    await shell('rm $run/socket');
    expect(await act('monitor')).toMatchObject({
      ...DEGRADED,
      detail: expect.stringContaining('2002'),
    });
  });
});

it("the operator's `readiness` decides the start", async () => {
  const { act, definition } = await runService('redis');
  const readiness = ['command', 'sh', '-c', 'echo not yet; exit 1'];
  const parameters = { ...definition.parameters, readiness };
  expect(await act('start', { parameters, startTimeoutMs: 1_000 })).toMatchObject({
    code: 'START_TIMED_OUT',
  });
});

describe('a silent server is only degraded', { timeout: 120_000 }, () => {
  const waitsFor = ({ act }: ServiceRun, reason: string) =>
    expect
      .poll(() => act('monitor', IMPATIENT), { timeout: 60_000 })
      .toMatchObject({ ...DEGRADED, detail: expect.stringContaining(reason) });
  const restartWith = async ({ act, shell }: ServiceRun, file: string, lines: string) => {
    await act('stop');
    await shell(`echo "$lines" >> $data/${file}`, { lines });
    expect(await act('start')).toMatchObject({ status: 0 });
  };

  it("while queries fill MariaDB's thread pool", async () => {
    const service = await runService('mariadb');
    const pool = 'thread_handling=pool-of-threads\nthread_pool_size=1\nthread_pool_max_threads=3';
    await restartWith(service, 'my.cnf', pool);
    for (let count = 0; count < 6; count += 1) {
      service.client(`mariadb --no-defaults -S ${service.run}/socket -e 'select sleep(600)'`);
    }
    await waitsFor(service, 'thread pool');
  });

  it('while nginx waits for a backend that authenticates its clients', async () => {
    const service = await runService('nginx');
    const backend = createServer((socket) => socket.on('error', () => {}).resume()).listen(
      81,
      service.ip,
    );
    onTestFinished(() => void backend.close());
    const rules = `auth_request /a; location = /a { proxy_pass http://${service.ip}:81; }`;
    await restartWith(service, 'server.conf', rules);
    await waitsFor(service, 'backends');
  });

  it("while nginx's only worker copies a large upload", async () => {
    const service = await runService('nginx', {
      ...nginx,
      async configure(site, setup) {
        await nginx.configure(site, setup);
        await setup.run('sed', '-i', '/^worker_processes/s/auto/1/', `${site.run}/nginx.conf`);
      },
    });
    const { shell, admit, act, client, home, ip } = service;
    await admit();
    await restartWith(
      service,
      'server.conf',
      'client_max_body_size 0; client_body_buffer_size 8m;',
    );
    await shell('truncate -s 80M $home/large');
    client(`${CURL} -u client:secret -T ${home}/large http://${ip}/uploads/large`);
    await expect
      .poll(() => act('monitor', { ...IMPATIENT, monitorTimeoutMs: 100 }), { timeout: 60_000 })
      .toMatchObject({ ...DEGRADED, detail: expect.stringContaining('copying a large file') });
  });

  it("while clients of a second port hold all of OpenSMTPD's descriptors", async () => {
    const service = await runProbed('opensmtpd', opensmtpd);
    await restartWith(service, 'rules.conf', `listen on ${service.ip} port 587`);
    for (const pid of processesBelow(service.probed.cgroup)) limitDescriptors(pid);
    // One after another, because its backlog is short.
    const clients: Socket[] = [];
    const add = (): number =>
      clients.push(
        connect(587, service.ip)
          .on('error', () => {})
          .once('data', add),
      );
    onTestFinished(() => {
      for (const client of clients) client.destroy();
    });
    add();
    await waitsFor(service, 'clients hold all connections');
  });
});
