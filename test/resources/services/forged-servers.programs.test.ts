/** Processes that only look like a service's server or tool, and real servers that look unusual. */
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { assertDefined } from '../../../src/lib/assert.ts';
import { textOf } from '../../../src/linux/kernel-files.ts';
import { findProcesses } from '../../../src/linux/process/find.ts';
import {
  isRunning,
  markOf,
  signalIfRunning,
  statusOf,
} from '../../../src/linux/process/process.ts';
import { until } from '../../tools/until.ts';
import { prepareService, runService, type ServiceRun } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 180_000 });

const as = (user: string) => `setpriv --reuid=${user} --regid=$(id -g ${user}) --clear-groups`;
const WELL = { status: 0, detail: '' };

/** Runs a command until the test ends, and waits until its process has this name. */
async function background({ shell }: ServiceRun, name: string, command: string) {
  const pid = Number(await shell(`${command} > /dev/null 2>&1 & echo $!`));
  const mark = assertDefined(markOf(pid), command);
  onTestFinished(() => signalIfRunning(mark, 'SIGKILL'));
  await until(() => textOf(`/proc/${pid}/comm`) === name, { what: command });
  return mark;
}

/** The root of a user's mount namespace, in which `$data` is empty and `$home/bin/server` is the user's own program. */
async function forgedRoot(service: ServiceRun): Promise<string> {
  const forge =
    'mount -t tmpfs none $home; mkdir -p $data $home/bin; cp /bin/sleep $home/bin/server';
  const command = `${as('nobody')} unshare -Urm sh -ec '${forge}; exec sleep 170'`;
  return `/proc/${(await background(service, 'sleep', command)).pid}/root`;
}

it('no start, stop or kill touches a process that only looks like PostgreSQL', async () => {
  const service = await runService('postgresql');
  const { shell, act } = service;
  await shell('cp /bin/sleep $home/postgres; cp /bin/sleep $home/pg_ctl');
  const forged = `${await forgedRoot(service)}$data`;
  const decoy = (user: string, directory: string, command: string) =>
    background(service, 'postgres', `env -C ${directory} ${as(user)} ${command}`);
  const inData = await decoy('postgres', '$data', '$home/postgres 170');
  const decoys = [
    inData,
    await decoy('nobody', forged, '$home/postgres 170'),
    await decoy('root', '$data', '$home/postgres 170'),
    await background(service, 'pg_ctl', `${as('postgres')} $home/pg_ctl 170`),
  ];
  const impatient = { stopTimeoutMs: 20_000 };
  expect(await act('stop', impatient)).toMatchObject(WELL);
  expect(service.records.expected('postgresql')).toHaveProperty('stamp.seal');
  await shell(`${as('postgres')} sh -c 'echo ${inData.pid} > $data/postmaster.pid'`);
  expect(await act('start', impatient)).toMatchObject(WELL);
  await act('kill');
  expect(decoys.filter((mark) => !isRunning(mark))).toEqual([]);
});

it.each(['755', '2755'])(
  'Redis does not start beside another build on its data, with mode %s',
  async (mode) => {
    const service = await runService('redis');
    await service.act('kill');
    await service.shell(`install -m ${mode} $(command -v redis-server) $home`);
    const command = `env -C $data ${as('redis')} $home/redis-server --port 0 --save '' --unixsocket other`;
    const other = await background(service, 'redis-server', command);
    expect((await service.act('start')).detail).toContain(`stop process ${other.pid}`);
    expect(isRunning(other)).toBe(true);
  },
);

it('Redis starts beside a set-uid program that has its name and uid 0', async () => {
  const service = await runService('redis');
  await service.act('kill');
  await service.shell('install -m 4755 /bin/sleep $home/sudo; ln -s sudo $home/redis-server');
  await background(service, 'redis-server', 'env -C $data $home/redis-server 170');
  expect(await service.act('start')).toMatchObject(WELL);
});

it('a Redis of root on the data is stopped, but not one whose directory only has the same path', async () => {
  const service = await runService('redis');
  await service.act('kill');
  const redisIn = (directory: string, socket: string) =>
    background(
      service,
      'redis-server',
      `env -C ${directory} redis-server --port 0 --save '' --unixsocket $home/${socket}`,
    );
  const forged = await redisIn(`${await forgedRoot(service)}$data`, 'forged');
  const real = await redisIn('$data', 'real');
  expect(await service.act('start')).toMatchObject(WELL);
  expect([forged, real].map(isRunning)).toEqual([true, false]);
});

it('a PostgreSQL that is not taken in keeps its lock', async () => {
  const { act, shell, records, data } = await runService('postgresql');
  await act('stop');
  records.accept('postgresql');
  const control = `${as('postgres')} $run+bin/pg_ctl -D $data -l $data/by-hand.log`;
  await shell(`unshare -m ${control} -o "-h '' -k $run -p 1" start`);
  const lock = () => Number.parseInt(readFileSync(`${data}/postmaster.pid`, 'utf8'), 10);
  const server = assertDefined(markOf(lock()), 'the server');
  onTestFinished(async () => {
    signalIfRunning(server, 'SIGINT');
    await until(() => !isRunning(server), { what: 'the server ends' });
  });
  expect((await act('start')).detail).toMatch(/lock file .* already exists/);
  expect(lock()).toBe(server.pid);
});

it('a program counts also after its upgrade, but not if only its path is the same', async () => {
  const service = await prepareService('redis');
  await service.shell('install -D /bin/sleep $home/bin/server');
  const server = (prefix: string) => background(service, 'server', `${prefix}$home/bin/server 170`);
  const real = await server(`${as('redis')} `);
  await server(await forgedRoot(service));
  await server(`${as('nobody')} `);
  await server(`${as('redis')} unshare -U `);
  await service.shell('cp /bin/sleep $home/new; mv $home/new $home/bin/server');
  const directories = async () => [`${service.home}/bin`];
  const found = await findProcesses({ programs: ['server'], directories, user: 'redis' });
  expect(found.filter(({ isInstalled }) => isInstalled)).toMatchObject([real]);
});

it('a name cannot forge a line of the status', async () => {
  const service = await prepareService('redis');
  const name = ') Z\rUid: 0 x';
  await service.shell(`cp /bin/sleep "$home/${name}"`);
  const mark = await background(service, name, `${as('nobody')} "$home/${name}" 170`);
  expect(statusOf(mark.pid, 'Uid')).toBe(65_534);
  expect(isRunning(mark)).toBe(true);
});
