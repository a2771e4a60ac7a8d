/**
 * The part of the services' contract that is about the node and its surroundings: whom a stop waits for, what the
 * record says, what a standby needs, where local clients arrive, and how the program is found and started.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { assert, assertDefined } from '../../../src/lib/assert.ts';
import { MANIFESTS } from '../../../src/resources/manifests.ts';
import type { Service } from '../../../src/resources/services/port.ts';
import { readRemarks } from '../../../src/resources/services/remarks.ts';
import { prepareService, type ServiceRun } from '../../resources/support/service-run.ts';
import { until } from '../until.ts';
import { expectNewData, restartAfter, serving, start, takeOver } from './service-steps.ts';
import type { Outsider, ServiceFixture } from './services/fixture.ts';

/** Each program would wait at least twice as long by itself. */
const STOP_TIMEOUT_MS = 9_000;

export function nodeContract(type: string, fixture: ServiceFixture): void {
  it.each(Object.entries(fixture.outsiders))('stops without waiting for %s', async (_, outsider) =>
    stopBesideOutsider(await prepareService(type), outsider),
  );
  it('records no version for a start that has failed', () => failedStart(type, fixture));
  it('lacks its program or its user where a parameter names a missing one', () => missing(type));
  it("gives its server the environment of systemd, and none of the daemon's", () =>
    environment(type, fixture));
  const { needFile, override } = fixture;
  if (needFile !== undefined)
    it('warns on a standby that lacks a local file of the owner', () => lack(type, needFile));
  if (override !== undefined)
    it('remarks on a setting that has no effect', () => remark(type, override));
  if (fixture.service.localAccess !== undefined)
    it('serves local clients, or says who does', () => localClients(type, fixture));
}

export async function stopBesideOutsider(service: ServiceRun, outsider: Outsider): Promise<void> {
  const { act, shell } = service;
  await expectNewData(service);
  await restartAfter(service, outsider.settings ?? '');
  const child = spawn('sh', ['-c', `(${outsider.begin}); sleep 900`], {
    env: service.environment,
    cwd: '/',
    detached: true,
    stdio: 'ignore',
  });
  const group = -assertDefined(child.pid, 'the outsider');
  onTestFinished(() => void process.kill(group, 'SIGKILL'));
  await until(() => shell(outsider.isReady).then(Boolean, () => false), { what: 'the outsider' });
  process.kill(group, 'SIGSTOP');
  await service.write('last');
  const stopped = await act('stop', { stopTimeoutMs: STOP_TIMEOUT_MS });
  expect(stopped.byForce, stopped.detail).toBeUndefined();
  expect(stopped.status).toBe(0);
  await takeOver(service);
  expect(await service.read()).toEqual(['first', 'last']);
}

function recordOf({ records, type }: ServiceRun) {
  const expected = records.expected(type);
  assert(expected.kind === 'recorded', 'the data have a record');
  return expected.record;
}

/** The server's command runs behind this shell text, which gets `site.run` as `$0`. */
function behind(script: string, service: Service): Service {
  return {
    ...service,
    application(site) {
      const own = service.application(site);
      return { ...own, command: ['sh', '-c', `${script}; exec "$@"`, site.run, ...own.command] };
    },
  };
}

async function failedStart(type: string, fixture: ServiceFixture): Promise<void> {
  const breakable = behind('[ ! -e "$0+broken" ] || exit 1', fixture.service);
  const service = await prepareService(type, { service: breakable });
  const { act, shell, records } = service;
  const failToStart = async () => {
    await act('stop');
    await shell('touch $run+broken');
    expect(await act('start')).toMatchObject({ code: 'APPLICATION_EXITED' });
    await shell('rm $run+broken');
  };
  await expectNewData(service);
  const served = recordOf(service);
  expect(served.version === '').toBe(fixture.service.identify === undefined);

  await act('stop');
  records.accept(type);
  await failToStart();
  const adopted = recordOf(service);
  expect(adopted.version).toBe(fixture.service.dataVersion === undefined ? '' : served.version);
  expect(adopted.program).toBeUndefined();
  await failToStart();
  expect(recordOf(service)).toEqual(adopted);
  await start(service);
  expect(recordOf(service)).toEqual(served);
}

async function missing(type: string): Promise<void> {
  const { act, definition } = await prepareService(type);
  const check = (more: Record<string, string>) =>
    act('preflight', { parameters: { ...definition.parameters, ...more } });
  expect(await check({})).toMatchObject({ status: 0, code: null });
  const program = '/opt/none/server';
  expect(await check({ program })).toMatchObject({ code: 'COMMAND_NOT_FOUND', missing: program });
  if (MANIFESTS.get(definition.type)?.descriptions['user'] === undefined) return;
  expect(await check({ user: 'no-such-user' })).toMatchObject({ code: 'USER_UNKNOWN' });
}

async function environment(type: string, fixture: ServiceFixture): Promise<void> {
  const telling = behind('{ id -un; env; } > "$0/seen"', fixture.service);
  const service = await prepareService(type, { service: telling });
  await start(service);
  const [user, ...variables] = (await service.shell('cat $run/seen')).split('\n');
  const home = (await service.shell(`getent passwd ${user} | cut -d: -f6`)).trim();
  expect(variables).toEqual(
    expect.arrayContaining([`HOME=${home}`, `USER=${user}`, `LOGNAME=${user}`]),
  );
  expect(variables.filter((variable) => /^(LC_ALL|VITEST)=/.test(variable))).toEqual([]);
}

async function lack(type: string, needFile: string): Promise<void> {
  const service = await serving(type);
  const { act, shell, home, definition, context } = service;
  const file = `${home}/key.pem`;
  const askStandby = () => service.newAgent().preflight(definition, context);
  await restartAfter(service, needFile, { file });
  expect(await act('monitor')).toMatchObject({ status: 0 });
  await act('stop');
  expect(await askStandby()).toMatchObject({ status: 0, code: null });
  await shell(`rm ${file}`);
  expect(await askStandby()).toMatchObject({
    status: 0,
    code: 'SERVICE_NEED_MISSING',
    missing: expect.stringContaining(`file ${file} of the setting `),
  });
  expect(await service.newAgent().checkPresent(definition, context)).toMatchObject({
    status: 1,
    code: 'SERVICE_NEED_MISSING',
  });
}

async function remark(type: string, override: string): Promise<void> {
  const service = await serving(type);
  const remarks = async () => {
    expect(await service.act('monitor')).toMatchObject({ status: 0 });
    return await readRemarks(service.group, type);
  };
  expect(await remarks()).toEqual([]);
  await restartAfter(service, override);
  expect(await remarks()).toEqual([expect.stringMatching(/overrides|ignores/)]);
}

async function localClients(type: string, fixture: ServiceFixture): Promise<void> {
  const local = assertDefined(fixture.localClients, `the local clients of ${type}`);
  // Below the ports that the kernel gives to clients.
  const port = 20_000 + (process.pid % 10_000);
  const service = await prepareService(type, { hasLocalClients: true, parameters: { port } });
  const { act, shell } = service;
  const sockets = `${service.home}/sockets`;
  const usual = `${sockets}/${local.socket.replace('$port', `${port}`)}`;
  await expectNewData(service);
  await restartAfter(service, `mkdir -m777 ${sockets}; ${local.settings}`, { sockets });
  expect(await shell(local.read, { sockets })).toBe('first\n');
  expect(await shell(fixture.read, { ip: '127.0.0.1' })).toBe('first\n');
  expect(await act('monitor')).toMatchObject({ status: 0 });

  for (const place of [{ host: '127.0.0.1', port }, { path: usual }]) {
    await act('stop');
    await shell(`rm -f ${usual}`);
    await using other = createServer();
    await once(other.listen(place), 'listening');
    await start(service);
    expect(await service.read()).toEqual(['first']);
    expect(await service.complaint()).toMatchObject({
      code: 'SERVICE_SHADOWED',
      detail: expect.stringContaining(
        place.path ?? `127.0.0.1:${port} reach another local instance, process ${process.pid}`,
      ),
      isRestartUnsafe: false,
    });
  }
  await until(async () => (await act('monitor')).status === 0, { what: 'the link is made again' });
  expect(await shell(local.read, { sockets })).toBe('first\n');
}
