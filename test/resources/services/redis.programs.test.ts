/** What a user's own Redis brings along: older files, and settings that do not fit a failover group. */
import { describe, expect, it, vi } from 'vitest';
import { prepareService, type ServiceRun, stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const CLIENT = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf) redis-cli -e -h $ip`;
const UNSUITABLE = 'SERVICE_DATA_UNSUITABLE';

/** The data of a Redis outside Holdfast. Its snapshot has the word "old", and its log also has "newer". */
async function broughtRedis(): Promise<ServiceRun> {
  const service = await prepareService('redis');
  await service.shell(`mkdir $data; cd $data
    printf '%s\\n' 'requirepass secret' 'appendonly yes' 'save ""' > redis.conf
    timeout 60 redis-server redis.conf --bind $ip > /dev/null &
    until ${CLIENT} rpush words old; do kill -0 $!; done
    ${CLIENT} save; ${CLIENT} rpush words newer; ${CLIENT} shutdown; wait`);
  return service;
}

async function expectWords({ act, read }: ServiceRun, argv: readonly string[]): Promise<void> {
  expect(await act('start')).toMatchObject({ status: 0 });
  expect(await read()).toEqual(argv);
}

describe('a snapshot that is older than its log', () => {
  it('is refused until the log that was left behind is copied too', async () => {
    const service = await broughtRedis();
    await service.shell('mv $data/appendonlydir $home; echo "dir $home" >> $data/redis.conf');
    await service.expectRefusal(UNSUITABLE, `ignore ${service.home}/appendonlydir; copy it`);
    await service.shell('cp -a $home/appendonlydir $data');
    await expectWords(service, ['newer', 'old']);

    await service.act('stop');
    await service.shell('rm -r $data/appendonlydir');
    service.records.accept('redis');
    await expectWords(service, ['old']);
  });

  it('is refused beside a log without a manifest, until that log is moved away', async () => {
    const service = await broughtRedis();
    await service.shell('rm $data/appendonlydir/*.manifest');
    await service.expectRefusal(UNSUITABLE, /manifest is missing/);
    await service.shell('mv $data/dump.rdb $data/appendonly.aof');
    await service.expectRefusal(UNSUITABLE, /manifest is missing/);
    await service.shell('mv $data/appendonly.aof $data/dump.rdb; mv $data/appendonlydir/* $home');
    await expectWords(service, ['old']);
    await service.act('stop');
    await expectWords(service, ['old']);
  });
});

describe('settings that do not fit', () => {
  it('are refused in data that a user brings', async () => {
    const service = await broughtRedis();
    await service.shell('echo "include $data/more.conf" >> $data/redis.conf');
    for (const [line, advice] of [
      ['replicaof 127.0.0.1 1', /remove "replicaof"/],
      ['SLAVEOF 127.0.0.1 1', /remove "replicaof" or "slaveof"/],
      ['cluster-enabled yes', /remove "cluster-enabled"/],
      ['port 0', /"port 0".*remove that line/],
      ['port 0\ntls-port 6380', /give the resource `port: 6380`/],
    ] as const) {
      await service.shell('echo "$line" > $data/more.conf', { line });
      await service.expectRefusal(UNSUITABLE, advice);
    }
    await service.shell("printf 'slaveof 127.0.0.1 1\\nreplicaof no one\\n' > $data/more.conf");
    await expectWords(service, ['newer', 'old']);
    expect(await service.act('monitor')).toMatchObject({ status: 0 });
  });

  it.each(['cluster-enabled yes', 'port 0'])(
    'only degrade a service that has served, with or without a record: %s',
    async (line) => {
      const { shell, act, complaint, records } = await stoppedService('redis');
      const expectDegraded = async () => {
        expect(await act('start')).toMatchObject({ status: 0 });
        const detail = expect.stringContaining(line.replace(/ .*/, ''));
        await expect.poll(complaint, { timeout: 30_000 }).toMatchObject({ status: 190, detail });
        await act('stop');
      };
      await shell('echo "$line" >> $data/redis.conf', { line });
      await expectDegraded();
      await shell('rm $data/holdfast.id');
      records.accept('redis');
      await expectDegraded();
    },
  );
});

it.each([
  [6379, 0],
  [6380, 190],
])(
  'a Redis that allows only TLS, on port %i, admits no client without it',
  async (port, status) => {
    const { shell, act, read } = await stoppedService('redis');
    await shell(`cd $data
    openssl req -x509 -newkey ed25519 -nodes -subj /CN=redis -keyout tls.key -out tls.crt; chown redis tls.*
    printf '%s\\n' 'port 0' 'tls-port ${port}' "tls-cert-file $data/tls.crt" "tls-key-file $data/tls.key" \\
      "tls-ca-cert-file $data/tls.crt" >> redis.conf`);
    expect(await act('start')).toMatchObject({ status: 0 });
    await expect(read()).rejects.toThrow();
    const tls = `--tls -p ${port} --cacert $data/tls.crt --cert $data/tls.crt --key $data/tls.key`;
    expect(await shell(`${CLIENT} ${tls} lrange words 0 -1`)).toBe('first\n');
    expect(await act('monitor')).toMatchObject({ status });
  },
);

it('Redis is degraded while a client has made it a replica', async () => {
  const { shell, act, complaint } = await stoppedService('redis');
  await act('start');
  await shell(`${CLIENT} replicaof 127.0.0.1 1`);
  const detail = expect.stringContaining('REPLICAOF NO ONE');
  expect(await complaint()).toMatchObject({ status: 190, detail });
  await shell(`${CLIENT} replicaof no one`);
  expect(await act('monitor')).toMatchObject({ status: 0 });
});

it('Redis is degraded while a client keeps it from syncing each write', async () => {
  const { shell, act, complaint } = await stoppedService('redis');
  await act('start');
  for (const [unsafe, safe] of [
    ['appendfsync no', 'appendfsync always'],
    ['no-appendfsync-on-rewrite yes', 'no-appendfsync-on-rewrite no'],
  ]) {
    await shell(`${CLIENT} config set ${unsafe}`);
    const detail = expect.stringContaining(`run CONFIG SET ${safe}`);
    expect(await complaint()).toMatchObject({ status: 190, detail });
    await shell(`${CLIENT} config set ${safe}`);
    expect(await act('monitor')).toMatchObject({ status: 0 });
  }
});

it.each(['aclfile', 'include'])(
  'Redis starts with a local %s, and the monitor warns',
  async (setting) => {
    const service = await stoppedService('redis');
    await service.shell(`touch $home/local; echo "${setting} $home/local" >> $data/redis.conf`);
    expect(await service.act('start')).toMatchObject({ status: 0 });
    const warning = await service.complaint();
    expect(warning?.detail).toContain(`${setting} leads to ${service.home}/local`);
    expect(warning?.isRestartUnsafe).toBe(false);
  },
);

it('a failed start gives its reason, although the settings name a log file', async () => {
  const { shell, act } = await stoppedService('redis');
  await shell('printf "logfile $data/own.log\\naclfile $data/lost.acl\\n" >> $data/redis.conf');
  expect(await act('start')).toMatchObject({
    code: 'APPLICATION_EXITED',
    detail: expect.stringContaining('ACL'),
  });
  expect(await shell('cat $home/*/redis.log')).toContain('lost.acl');
});

it('a restart stays unsafe while the log is off, also if the probe is locked out', async () => {
  const { shell, act, complaint, records } = await stoppedService('redis');
  await act('start');
  await shell(`${CLIENT} config set appendonly no requirepass other`);
  expect(await complaint()).toMatchObject({ isRestartUnsafe: true });
  await shell('REDISCLI_AUTH=other redis-cli -e -h $ip config set appendonly yes');
  const check = () => act('monitor').then(() => records.unsafeRestart);
  await expect.poll(check, { timeout: 30_000 }).toBeNull();
});

it('Redis stops gracefully although it cannot save its snapshot', async () => {
  const { shell, act, read } = await stoppedService('redis');
  await act('start');
  await shell('rm $data/dump.rdb; ! cat /dev/zero > $disk/ballast');
  expect(await act('stop', { stopTimeoutMs: 30_000 })).toEqual({
    status: 0,
    code: null,
    detail: '',
  });
  await shell('rm $disk/ballast');
  await act('start');
  expect(await read()).toEqual(['first']);
});

describe('the file of the users', { timeout: 120_000 }, () => {
  const WITHOUT_PASSWORD = 'redis-cli -h $ip ping';

  async function withUsers(lines: string) {
    const service = await stoppedService('redis');
    await service.shell(
      `printf "$lines" > $data/users.acl; echo aclfile $data/users.acl >> $data/redis.conf; sync -f $data`,
      { lines },
    );
    expect(await service.act('start')).toMatchObject({ status: 0 });
    return service;
  }

  it('comes back if a power loss has left it empty', async () => {
    const { act, shell } = await withUsers('user default on >secret ~* +@all');
    await act('kill');
    await shell('truncate -s0 $data/users.acl');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await shell(WITHOUT_PASSWORD)).toContain('NOAUTH');
  });

  it('keeps a change that the monitor has seen over a power loss', async () => {
    const { act, shell, disk } = await withUsers(
      'user default on >secret ~* +@all\\nuser former on >x',
    );
    await shell('printf "acl deluser former\\nacl save" | redis-cli -h $ip -a secret');
    await act('monitor', { monitorTimeoutMs: 60_000 });
    disk.cutPower('lost');
    await act('kill');
    disk.remount();
    expect(await shell('cat $data/users.acl')).toMatch(/^user default [^\n]+\n$/);
  });

  it('gives no old users to another file', async () => {
    const { act, shell } = await withUsers('user default on >secret ~* +@all');
    await act('stop');
    await shell('touch $data/new.acl; echo aclfile $data/new.acl >> $data/redis.conf');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await shell('cat $data/new.acl')).toBe('');
  });

  it('stays empty if the operator has emptied it while Redis ran', async () => {
    const { act, shell } = await withUsers('user default on >secret ~* +@all');
    await shell('truncate -s0 $data/users.acl');
    await act('monitor', { monitorTimeoutMs: 60_000 });
    await act('stop');
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(await shell('cat $data/users.acl')).toBe('');
  });
});
