/** Operators stop and restart the real programs with their own tools. */
import { readFileSync } from 'node:fs';
import { describe, expect, it, vi } from 'vitest';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import { markOf } from '../../../src/linux/process/process.ts';
import { service as postgresql } from '../../../src/resources/services/postgresql/program.ts';
import { ServiceAgent } from '../../../src/resources/services/service-agent.ts';
import { until } from '../../tools/until.ts';
import { runService, type ServiceRun } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const AS_POSTGRES = 'setpriv --reuid=postgres --regid=postgres --clear-groups';
const PG_CTL = `${AS_POSTGRES} $run+bin/pg_ctl -D $data -l $data/by-hand.log`;
const REDIS_CLI = "REDISCLI_AUTH=$(sed -n 's/^requirepass //p' $data/redis.conf) redis-cli -h $ip";
const NGINX = 'nginx -c $run/nginx.conf';
const BY_HAND = { status: 7, code: 'APPLICATION_STOPPED' };
const WELL = { status: 0, detail: '' };

async function answerAfterExit({ act }: ServiceRun) {
  const look = async () => {
    const answer = await act('monitor');
    return answer.status === 7 && answer;
  };
  return await until(look, { what: 'the monitor finds the exit' });
}

it.each([
  ['mariadb', 'mariadb-admin --no-defaults -S $run/socket shutdown'],
  ['redis', `${REDIS_CLI} shutdown`],
  ['nginx', `${NGINX} -s reload; ${NGINX} -s quit`],
])('a shutdown of %s is told from a crash', async (type, shutdown) => {
  const service = await runService(type);
  await service.shell(shutdown);
  expect(await answerAfterExit(service)).toMatchObject(BY_HAND);
  await service.act('stop');
  expect(await service.act('start')).toMatchObject(WELL);
  await service.shell('kill -KILL $(cat $run/pid)');
  expect(await answerAfterExit(service)).toMatchObject({ code: 'APPLICATION_EXITED' });
});

describe('PostgreSQL', () => {
  const serverOf = async ({ shell }: ServiceRun) =>
    Number(await shell('head -n1 $data/postmaster.pid'));
  const cgroupOf = (pid: number) =>
    /^0::.*/m.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))?.[0];
  const stateOf = ({ shell }: ServiceRun) =>
    shell("LC_ALL=C $run+bin/pg_controldata $data | sed -n 's/^Database cluster state: *//p'");

  it('that pg_ctl has restarted joins the control group, stops gracefully, and is killed with it', async () => {
    const service = await runService('postgresql');
    const { act, shell } = service;
    const home = cgroupOf(await serverOf(service));
    await shell(`${PG_CTL} reload`);
    expect(await act('monitor')).toMatchObject(WELL);

    await shell(`${PG_CTL} restart`);
    const foreign = await serverOf(service);
    await until(() => cgroupOf(foreign) === home, { what: 'it is taken in without any action' });
    expect(await answerAfterExit(service)).toMatchObject(BY_HAND);
    expect(await act('stop')).toEqual({ ...WELL, code: null });
    expect(await stateOf(service)).toBe('shut down\n');

    // The stop has sealed nothing, so the data stay acceptable.
    await shell(`${PG_CTL} restart`);
    expect(await act('start')).toMatchObject(WELL);
    expect(await act('monitor')).toMatchObject(WELL);
    await shell('! grep "not properly shut down" $data/by-hand.log $home/*/postgresql.log');

    await shell(`${PG_CTL} restart`);
    const last = await serverOf(service);
    await act('kill');
    expect(markOf(last)).toBeNull();
  });

  it('that waits for a session in its shutdown has not failed, and stops gracefully', async () => {
    const service = await runService('postgresql');
    const { act, shell } = service;
    const psql = `${AS_POSTGRES} $run+bin/psql -h $run -p $(sed -n 4p $data/postmaster.pid) -Atc`;
    await shell(`${psql} 'select pg_sleep(170)' >/dev/null 2>&1 &`);
    const sleepers = `${psql} "select count(*) from pg_stat_activity where wait_event = 'PgSleep'"`;
    await until(async () => Number(await shell(sleepers)) === 1, { what: 'the session is there' });
    await shell(`${PG_CTL} -W -m smart stop`);
    const isTold = async () => (await act('monitor')).code === BY_HAND.code;
    await until(isTold, { what: 'the monitor finds the shutdown' });
    expect(await act('monitor')).toMatchObject(BY_HAND);
    expect(await act('stop')).toMatchObject(WELL);
    expect(await stateOf(service)).toBe('shut down\n');
  });

  it('that an earlier daemon has started is told from a crash too', async () => {
    const service = await runService('postgresql');
    const { agent, definition, context, home, shell } = service;
    const later = new ServiceAgent({ clock, logDirectory: home }, postgresql);
    const note = agent.note(definition, context);
    expect(await later.adopt(definition, context, note)).toMatchObject(WELL);
    await shell(`${PG_CTL} stop`);
    const act: ServiceRun['act'] = (verb) => later[verb](definition, context);
    expect(await answerAfterExit({ ...service, act })).toMatchObject(BY_HAND);
    await act('kill');
  });
});
