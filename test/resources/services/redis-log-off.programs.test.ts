/** What becomes of Redis's snapshot after a client has turned the log off. */
import { describe, expect, it, vi } from 'vitest';
import { stoppedService } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const CLIENT = `REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf) redis-cli -e -h $ip`;
const LOG_OFF = `${CLIENT} config set appendonly no; ${CLIENT} rpush words unlogged`;
const REWRITTEN = `while ${CLIENT} info persistence | grep -E 'aof_rewrite_(in_progress|scheduled):1'; do :; done`;
const UNSUITABLE = 'SERVICE_DATA_UNSUITABLE';
const WELL = { status: 0, detail: '' };

async function runningRedis(settings = '') {
  const service = await stoppedService('redis');
  const { act, disk, shell } = service;
  const start = async () => expect(await act('start')).toMatchObject(WELL);
  const check = () => act('monitor', { monitorTimeoutMs: 60_000 });
  const losePower = async () => {
    disk.cutPower('committed');
    await act('kill');
    disk.remount();
  };
  /** As the manual describes it. */
  const restore = async (name: string) => {
    await act('stop');
    await shell(`cd $data; mv appendonlydir $home; mv ${name} dump.rdb`);
    service.records.accept('redis');
    await start();
  };
  await shell('echo "$settings" >> $data/redis.conf; sync $data/redis.conf', { settings });
  await start();
  return { ...service, start, check, losePower, restore };
}

describe('after the monitor has found the log off', () => {
  it('`data accept` alone serves the log, keeps the snapshot, and warns', async () => {
    const { shell, act, check, start, records, read, restore } = await runningRedis();
    await shell(LOG_OFF);
    await check();
    await act('stop');
    records.accept('redis');
    await start();
    expect(await read()).toEqual(['first']);
    expect((await check()).detail).toContain('dump.rdb.kept may have writes');
    await restore('dump.rdb.kept');
    expect(await read()).toEqual(['first', 'unlogged']);
    expect(await check()).toMatchObject(WELL);
  });

  it('the refusal does not offer a snapshot that is older than the log, also on a full disk', async () => {
    const { shell, write, check, losePower, expectRefusal } = await runningRedis();
    await write('logged');
    await shell(`${LOG_OFF}; ! cat /dev/zero > $disk/ballast`);
    await check();
    await losePower();
    await expectRefusal(
      UNSUITABLE,
      /no dump.rdb .* to go on without them, run `holdfast data accept/,
    );
  });

  it('neither a single rewrite nor a lost PID file ends the finding', async () => {
    const { shell, check, act, expectRefusal } = await runningRedis();
    await shell(LOG_OFF);
    await check();
    await shell(`${CLIENT} bgrewriteaof; ${REWRITTEN}`);
    await check();
    await shell('rm $run/pid; touch -d yesterday $data/holdfast.id');
    await check();
    await act('stop');
    await expectRefusal(UNSUITABLE, /dump.rdb is newer/);
  });
});

it('a log in another directory counts as off, until the advice is followed', async () => {
  const { shell, check } = await runningRedis('enable-protected-configs yes');
  const moveLog = (path: string) =>
    shell(`${CLIENT} config set dir ${path}; ${CLIENT} bgrewriteaof; ${REWRITTEN}`);
  const stamp = () => shell('sed -n 2p $data/holdfast.id');
  await shell('install -d -o redis $home/local');
  await moveLog('$home/local');
  expect((await check()).detail).toMatch(/writes its log to .*local.*BGREWRITEAOF/);
  expect(await stamp()).toContain('loss');
  await moveLog('$data');
  expect(await check()).toMatchObject(WELL);
  expect(await stamp()).not.toContain('loss');
});

describe.each(['save', 'shutdown'])('if Redis ends after %s, before any check', (command) => {
  it('a snapshot with more than the log outlives the next server', async () => {
    const { shell, losePower, start, check, restore, read } = await runningRedis();
    await shell(`${LOG_OFF}; ${CLIENT} ${command}`);
    await losePower();
    await start();
    expect((await check()).detail).toContain('dump.rdb.kept may have writes');
    await restore('dump.rdb.kept');
    expect(await read()).toEqual(['first', 'unlogged']);
  });

  it('a healthy one starts, and its warning ends with the kept file', async () => {
    const { shell, losePower, start, check, read } = await runningRedis();
    await shell(`${CLIENT} ${command}`);
    await losePower();
    await start();
    await shell('rm $data/dump.rdb.kept');
    expect(await check()).toMatchObject(WELL);
    expect(await read()).toEqual(['first']);
  });
});

describe('after a SIGTERM', () => {
  async function restartedAfterSigterm(before: string) {
    const service = await runningRedis();
    await service.shell(
      `${before}; pid=$(cat $run/pid); kill $pid; while kill -0 $pid; do sleep 0.1; done`,
    );
    await service.act('stop');
    await service.start();
    return service;
  }

  it('a healthy Redis is well again', async () => {
    const { check, read } = await restartedAfterSigterm('true');
    expect(await check()).toMatchObject(WELL);
    expect(await read()).toEqual(['first']);
  });

  it('the snapshot of a Redis whose log was off is kept', async () => {
    const { check } = await restartedAfterSigterm(LOG_OFF);
    expect((await check()).detail).toContain('dump.rdb.kept may have writes');
  });
});

it('snapshots are kept only without a stop, and only two of them', async () => {
  const { shell, act, start } = await runningRedis();
  const kept = () => shell('ls $data | grep kept || true');
  await act('stop');
  await start();
  expect(await kept()).toBe('');
  for (let round = 0; round < 3; round++) {
    await shell(`${CLIENT} shutdown`);
    await act('kill');
    await start();
  }
  expect(await kept()).toBe('dump.rdb.kept\ndump.rdb.kept-later\n');
});

describe('before a planned stop', () => {
  it('the log is turned on again, so even a Redis without snapshots loses nothing', async () => {
    const { shell, check, act, start, read, agent, definition, context } =
      await runningRedis('save ""');
    await shell(LOG_OFF);
    await check();
    expect(await agent.flush(definition, context)).toMatchObject(WELL);
    await act('stop');
    await start();
    expect(await read()).toEqual(['first', 'unlogged']);
    expect(await check()).toMatchObject(WELL);
  });

  it('a rewrite that does not end in time leaves the refusal', async () => {
    const { shell, act, expectRefusal } = await runningRedis();
    const delay = (microseconds: number) =>
      `${CLIENT} config set rdb-key-save-delay ${microseconds}`;
    await shell(
      `${LOG_OFF}; ${delay(100_000_000)}; ${CLIENT} config set appendonly yes; ${delay(0)}`,
    );
    await act('stop');
    await expectRefusal(UNSUITABLE, /dump.rdb is newer/);
  });
});
