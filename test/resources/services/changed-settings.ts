/** Changes of the settings under a running server, for Debian's programs and for other builds. */
import { expect, it } from 'vitest';
import { expectNewData } from '../../tools/contract/service-steps.ts';
import { type Build, provideBuild } from '../../tools/sandbox/builds.ts';
import { prepareService } from '../support/service-run.ts';

export type Changes = {
  /** In the service's directory. */
  readonly file: string;
  /** Lines with which the server would not start, each with the words of its refusal. */
  readonly faults: readonly (readonly [lines: string, words: RegExp])[];
  /** A line that only a restart applies, and the name of its setting. */
  readonly harmless: readonly [line: string, name: string];
  /** A line, and the shell text that gives it to the running server. */
  readonly applied?: readonly [line: string, script: string];
  /** A line that names the port 7000. */
  readonly otherPort?: string;
  /** Shell text that runs first. */
  readonly prepare?: string;
};

export const mysqlChanges = (client: string, plugin: string, option: string): Changes => ({
  file: 'my.cnf',
  otherPort: 'port=7000',
  prepare: `${client} --no-defaults -S $run/socket -e "install plugin ${plugin} soname '${plugin}.so'"`,
  faults: [
    ['max_conections=500', /unknown variable 'max_conections \.\.\.'$/],
    ['report_password: Hunter2', /^(?!.*Hunter2).*report.password/s],
    ['max_connections=lots', /'lots' to 'max_connections'/],
    ['innodb_flush_method=quick', /innodb.flush.method/],
    ['character-set-server=klingon', /Character set 'klingon'/],
    ['default-storage-engine=Inodb', /Unknown storage engine 'Inodb'/],
    ['default-time-zone=Mars/Olympus', /Mars\/Olympus/],
    ['tmpdir=/nowhere', /tmpdir: \/nowhere is missing/],
    ['tmpdir=/etc', /tmpdir: \w+ cannot write to \/etc/],
    ['tmpdir=nowhere', /tmpdir: .*nowhere is missing/],
    ['log_bin_index=nowhere/b.index', /log-bin-index: .*b.index is missing/],
    ['[mysqld', /my.cnf at line \d+/],
  ],
  harmless: [option, option.replace(/=.*/, '').replaceAll('_', '-')],
  applied: [
    'max_allowed_packet=32M',
    `${client} --no-defaults -S $run/socket -e 'set global max_allowed_packet = 33554432'`,
  ],
});

export const redisChanges = (cli: string): Changes => ({
  file: 'redis.conf',
  otherPort: 'port 7000',
  faults: [
    ['requirpass secret', />>> 'requirpass \.\.\.' \w/],
    ['masterauth=Hunter2', /^(?!.*Hunter2).*masterauth/s],
    ['user alice on Hunter2', /^(?!.*Hunter2).*(user|ACL)/s],
    ['maxmemory plenty', /line 2 >>> 'maxmemory ...'/],
    ['include /nowhere.conf', /nowhere.conf/],
    ['loadmodule /nowhere.so', /nowhere.so/],
    // Without its users, Redis 6 would be open.
    ['aclfile nowhere.acl', /nowhere.acl|admits anyone/],
  ],
  harmless: ['databases 20', 'databases'],
  applied: [
    'maxmemory 1gb',
    `export REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf)
    ${cli} -s $run/socket config set maxmemory 1gb; ${cli} -s $run/socket config rewrite`,
  ],
});

export const POSTGRESQL_CHANGES: Changes = {
  file: 'postgresql.conf',
  otherPort: 'port = 7000',
  faults: [
    ['shared_bufers = 1GB', /shared_bufers.*postgresql.conf" line \d+/s],
    ['primary_conninfo = password Hunter2', /^(?!.*Hunter2).*line \d+/s],
    ["logging_collector = on\nlog_directory = '/var/log/nowhere'", /log_directory: .* is missing/],
    ["logging_collector = on\nlog_directory = '/etc'", /postgres cannot write to \/etc/],
    ['wal_level = minimal', /max_wal_senders/],
    ['max_connections = 2', /superuser_reserved_connections/],
    ["shared_preload_libraries = '$libdir/nowhere'", /nowhere/],
    ['session_preload_libraries = nowhere', /session_preload_libraries names nowhere/],
    ['huge_pages = on\nshared_buffers = 900GB', /shared_buffers needs \d+ MiB of huge pages/],
    ["ssl_ca_file = 'nowhere.crt'", /nowhere.crt/],
    ["ssl_ciphers = 'none-such'", /cipher/],
    ["hba_file = '/nowhere.conf'", /nowhere.conf is missing/],
  ],
  harmless: ['shared_buffers = 64MB', 'shared_buffers'],
  applied: ['work_mem = 8MB', 'kill -HUP $(head -n1 $data/postmaster.pid)'],
};

/** @param redis another build for the fixture of Redis */
export function describeChanges(type: string, changes: Changes, redis?: Build): void {
  it(`${redis ?? type}: a faulty setting stops a planned stop, and a good one is pending`, async () => {
    const parameters = redis ? { program: `${provideBuild(redis)}/bin/redis-server` } : {};
    const service = await prepareService(type, { parameters });
    await expectNewData(service);
    const { shell, act, agent, definition, context, records, write, read } = service;
    const { file, faults, harmless, applied, otherPort, prepare = '' } = changes;
    const check = () => act('monitor', { monitorTimeoutMs: 60_000 });
    const pending = async () => (await check()).pendingRestart;
    const add = (lines: string) =>
      shell(`{ cat $home/settings; printf '%s\\n' "$lines"; } > $data/${file}`, { lines });
    await shell(`${prepare}\ncp $data/${file} $home/settings`);
    // The server of a fixture starts with its own settings, whatever `admit` has changed.
    await act('stop');
    await act('start');

    await add('# A comment is no change.');
    expect(await check()).toMatchObject({ status: 0, detail: '' });
    expect(await pending()).toBeUndefined();
    for (const [lines, words] of faults) {
      await add(lines);
      const next = await agent.checkNextStart(definition, context);
      expect.soft(next.code, lines).toBe('RESTART_UNSAFE');
      expect.soft(next.detail, lines).toMatch(words);
    }
    expect(await check()).toMatchObject({ status: 190 });
    expect(records.unsafeRestart).not.toBeNull();
    await write('second');

    if (otherPort !== undefined) {
      await add(otherPort);
      const detail = `its settings have "port" 7000, but the resource has port ${definition.parameters['port']}`;
      const conflict = { code: 'SERVICE_PORT_DIFFERS', detail };
      expect(await agent.checkNextStart(definition, context)).toMatchObject(conflict);
      expect(await check()).toMatchObject({ status: 190, ...conflict });
      expect(records.unsafeRestart).toBeNull();
    }

    await add(harmless[0]);
    expect(await check()).toMatchObject({ status: 0, pendingRestart: `changed: ${harmless[1]}` });
    expect(records.unsafeRestart).toBeNull();
    await act('stop');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await pending()).toBeUndefined();
    expect(await read()).toEqual(['first', 'second']);
    expect(await shell('ls $run')).not.toContain('trial');

    if (applied === undefined) return;
    await add(`${harmless[0]}\n${applied[0]}`);
    expect(await pending()).toBeDefined();
    await shell(applied[1]);
    await expect.poll(pending, { timeout: 30_000 }).toBeUndefined();
    expect(await check()).toMatchObject({ status: 0 });
  });
}
