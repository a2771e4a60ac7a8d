/** The monitor of PostgreSQL tells a busy database from a broken one. */
import { appendFileSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { service as postgresql } from '../../../src/resources/services/postgresql/program.ts';
import { POSTGRESQL } from '../../tools/sandbox/needs.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { until } from '../../tools/until.ts';
import { AS_POSTGRES } from '../support/database.ts';
import { runService } from '../support/service-run.ts';
import { must, works } from '../support/shell.ts';

provide(POSTGRESQL);

/** With this start timeout, a busy application has no time left. */
const IMPATIENT = { startTimeoutMs: 0 };

async function database(program = postgresql) {
  const service = await runService('postgresql', program);
  const data = `${service.directory}/data`;
  const psql = `${AS_POSTGRES.join(' ')} ${service.run}+bin/psql -Xh ${service.run}`;
  const postmaster = () => readFileSync(`${data}/postmaster.pid`, 'utf8').split('\n')[0] ?? '';
  const child = (title: string) => must('pgrep', '-P', postmaster(), '-f', title).trim();
  return { ...service, data, psql, postmaster, child };
}

describe('the type postgresql', { timeout: 120_000 }, () => {
  it('is only degraded while clients hold all connections, however long that lasts', async () => {
    const { data, psql, act, client, complaint } = await database();
    await act('stop');
    appendFileSync(`${data}/postgresql.conf`, 'max_connections = 5\n');
    await act('start');
    for (let count = 0; count < 5; count++) client(psql);
    const full = { status: 190, detail: expect.stringContaining('too many clients') };
    expect(await complaint()).toMatchObject(full);
    expect(await act('monitor', IMPATIENT)).toMatchObject(full);
  });

  it('is busy in its own recovery, suspect without progress, and well afterwards', async () => {
    // Only a server that Holdfast has not started recovers by itself.
    const inspect: typeof postgresql.inspect = async (...call) => {
      const { audit: _, ...inspection } = await postgresql.inspect(...call);
      return inspection;
    };
    const program = { ...postgresql, launchOptions: async () => [], inspect };
    const { directory, data, act, postmaster, child } = await database(program);
    const before = postmaster();
    // The recovery reads this file, and waits while it is an empty pipe.
    const gate = `${data}/pg_logical/replorigin_checkpoint`;
    must('sh', '-c', `mv ${gate} ${directory}/kept && mkfifo -m 666 ${gate}`);
    must('kill', '-KILL', child('checkpointer'));
    await until(async () => (await act('monitor')).code === 'RESOURCE_BUSY', {
      what: 'it is busy',
    });
    // On its way to the pipe, the recovery still makes progress.
    const complaint = await until(async () => {
      const answer = await act('monitor', IMPATIENT);
      return answer.code !== 'RESOURCE_BUSY' && answer;
    });
    expect(complaint).toMatchObject({
      status: 1,
      detail: expect.stringMatching(/^no progress for .*: the database system is in recovery mode/),
    });
    must('sh', '-c', `exec > ${gate}; mv ${directory}/kept ${gate}; cat ${gate}`);
    await until(async () => (await act('monitor')).status === 0, { what: 'it has recovered' });
    expect(postmaster()).toBe(before);
  });

  it("starts on another node's files and lock, and names a version that is missing", async () => {
    const { data, psql, act } = await database();
    must('sh', '-c', `${psql} -c 'create table kept as select 42'`);
    await act('kill');
    must('sh', '-c', `sed -i 1c1 ${data}/postmaster.pid; chown -R 4242 ${data}`);
    expect(await act('start')).toMatchObject({ status: 0 });
    expect(must('sh', '-c', `${psql} -Atc 'table kept'`).trim()).toBe('42');
    await act('stop');
    const local = { parameters: { directory: '/var/lib/local', port: 5432 } };
    expect(await act('start', local)).toMatchObject({ code: 'RESOURCE_MISCONFIGURED' });
    must('sh', '-c', `echo 99 > ${data}/PG_VERSION`);
    expect(await act('start')).toMatchObject({
      status: 5,
      detail: expect.stringContaining('version 99'),
    });
  });

  it('is only degraded on a full disk', async () => {
    const { directory, data, act } = await database();
    // Each new session now tries to write this cache.
    must('sh', '-c', `rm -f ${data}/global/pg_internal.init`);
    expect(works('cp', '/dev/zero', `${directory}/ballast`)).toBe(false);
    expect(await act('monitor')).toMatchObject({ status: 190 });
  });

  it('is suspect when all its processes are stopped, and then still stops in order', async () => {
    const { act, postmaster, child } = await database();
    must('kill', '-STOP', postmaster());
    must('kill', '-STOP', ...child('postgres').split('\n'));
    expect(await act('monitor', { monitorTimeoutMs: 500 })).toMatchObject({
      status: 1,
      code: 'MONITOR_TIMED_OUT',
    });
    expect(await act('stop')).toEqual({ status: 0, code: null, detail: '' });
  });
});
