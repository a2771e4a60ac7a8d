/** A service under its real agent. A loop device stands for the shared disk. */
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, closeSync, mkdirSync, openSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import type { ResourceDefinition } from '../../../src/cluster/definition.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { monotonicClock as clock } from '../../../src/linux/clock.ts';
import type { Outcome } from '../../../src/resources/agent.ts';
import { MANIFESTS } from '../../../src/resources/manifests.ts';
import type { Service } from '../../../src/resources/services/port.ts';
import { ServiceAgent } from '../../../src/resources/services/service-agent.ts';
import { OTHER_BUILDS, SERVICE_FIXTURES } from '../../tools/contract/services/index.ts';
import { provideBuild } from '../../tools/sandbox/builds.ts';
import { provide } from '../../tools/sandbox/packages.ts';
import { scratch } from '../../tools/scratch.ts';
import { until } from '../../tools/until.ts';
import { contextOf, resource } from './definitions.ts';
import { type FilesystemType, LoopDisk } from './loop-disk.ts';
import { MemoryDataRecords } from './memory-data-records.ts';

type Verb = 'checkNextStart' | 'preflight' | 'start' | 'monitor' | 'reload' | 'stop' | 'kill';

type Options = {
  /** Default: the type's own. */
  readonly service?: Service | undefined;
  readonly fstype?: FilesystemType;
  /** Default: the one that the type needs. */
  readonly mountOption?: string;
  /** The server also takes localhost and its usual socket. Tests run side by side, so give it a `port` of its own. */
  readonly hasLocalClients?: boolean;
  /** More parameters of the resource. */
  readonly parameters?: ResourceDefinition['parameters'];
};

/** Shell text after which the next monitor audits the data, although no file of settings has changed. */
export const A_MINUTE_PASSES = 'touch -cd "1 minute ago" $data/holdfast.id';

export type ServiceRun = Awaited<ReturnType<typeof prepareService>>;

/** Prepares a service, and starts it for the first time. */
export async function runService(type: string, service?: Service): Promise<ServiceRun> {
  const prepared = await prepareService(type, { service });
  expect(await prepared.act('start')).toMatchObject({ status: 0, detail: '' });
  return prepared;
}

/** A stopped service that has stored the word "first". */
export async function stoppedService(type: string): Promise<ServiceRun> {
  const service = await runService(type);
  await service.admit();
  await service.write('first');
  await service.act('stop');
  return service;
}

/**
 * Starts a stopped service, and makes each change in turn. A change is shell text that leads the settings in `file` or
 * in `$data/conf.d` to `$home/local`. The monitor must warn of it, and the service must still start again.
 */
export async function expectOnlyWarnings(
  { records, shell, act }: ServiceRun,
  file: string,
  changes: readonly string[],
): Promise<void> {
  const well = { status: 0, detail: '' };
  expect(await act('start')).toMatchObject(well);
  for (const change of changes) {
    await shell(`cp $data/${file} $home/settings; ${change}`);
    const finding = await act('monitor');
    const warning = { status: 190, code: 'SERVICE_DATA_LOCAL' };
    expect(finding, `${change}: ${finding.detail}`).toMatchObject(warning);
    expect(finding.detail).toContain('/local');
    expect(records.unsafeRestart).toBeNull();
    await act('stop');
    expect(await act('start'), change).toMatchObject({ status: 0 });
    await shell(`cat $home/settings > $data/${file}; rm -f $data/conf.d/*`);
    expect(await act('monitor')).toMatchObject(well);
  }
}

/**
 * Mounts an empty disk for a service, and starts nothing. The end of the test removes everything. The resource has the
 * name of its fixture. `directory` is the mount point, `data` the service's directory, and `home` is on the local disk.
 */
export async function prepareService(type: string, options: Options = {}) {
  const fixture = assertDefined(
    SERVICE_FIXTURES[type] ?? OTHER_BUILDS[type],
    `a fixture for ${type}`,
  );
  const manifest = assertDefined(MANIFESTS.get(fixture.type ?? type), type);
  provide(fixture.needs);
  if (fixture.build !== undefined) provideBuild(fixture.build);
  if (fixture.fixedDirectory !== undefined) await lockForThisTest(type);
  const home = scratch('holdfast-service-');
  const group = basename(home);
  const run = `/run/holdfast.${group}/${type}`;
  const data = fixture.fixedDirectory ?? join(home, 'disk/data');
  const directory = dirname(data);
  chmodSync(home, 0o755);
  mkdirSync(directory, { recursive: true });
  // The fixture of nginx accepts uploads.
  const { needsSyncMount, mayNeedSyncMount } = manifest.service ?? {};
  const disk = new LoopDisk({
    image: join(home, 'disk.img'),
    mountPoint: directory,
    fstype: options.fstype ?? 'ext4',
    size: fixture.diskSize,
    mountOption: options.mountOption ?? (needsSyncMount || mayNeedSyncMount ? 'sync' : undefined),
  });
  onTestFinished(() => disk.remove());
  disk.format();

  // The services listen on their usual ports, so each process of the tests has its own address.
  const ip = `127.77.${(process.pid >> 7) % 256}.${(process.pid % 128) + 1}`;
  const parameters = { directory: data, ...fixture.parameters, ...options.parameters };
  const address = resource('floating-ip', { address: `${ip}/8` }, { name: 'address' });
  const definition = resource(
    fixture.type ?? type,
    manifest.schema.parse(parameters) as ResourceDefinition['parameters'],
    { ...manifest.timeouts, name: type, needs: ['address'] },
  );
  const given = options.service ?? fixture.service;
  const service = options.hasLocalClients ? given : { ...given, localAccess: undefined };
  /** Another agent for this service, as on a standby or after a restart of the daemon. */
  const newAgent = () => new ServiceAgent({ clock, logDirectory: home }, service);
  const agent = newAgent();
  const port = String(definition.parameters['port']);
  const records = new MemoryDataRecords();
  const resources = [resource('filesystem', { directory }), address, definition];
  const context = contextOf({
    group,
    resources,
    dataRecords: records,
  });
  const act = (verb: Verb, changes?: Partial<ResourceDefinition>) =>
    agent[verb]({ ...definition, ...changes }, context);
  onTestFinished(async () => {
    await act('kill');
    for (const parent of ['/run', '/var/cache'])
      rmSync(`${parent}/holdfast.${group}`, { recursive: true, force: true });
  });

  const environment = { ...process.env, ip, port, PGPORT: port, data, run, home, disk: directory };
  /** Runs shell text with the variables of a fixture, and returns its output. @throws if a command fails */
  const shell = async (script: string, variables: Record<string, string> = {}): Promise<string> => {
    const env = { ...environment, ...variables };
    const limits = { cwd: '/', env, timeout: 120_000, killSignal: 'SIGKILL' } as const;
    return (await promisify(execFile)('sh', ['-ec', script], limits)).stdout;
  };
  /** Lets the client of `write` and `read` in. Call it once for new data, while the service runs. */
  const admit = () => shell(fixture.admit);
  /** Resolves when the service has acknowledged the word. */
  const write = (word: string) => shell(fixture.write, { word });
  /** All stored words, sorted. */
  const read = async () => ((await shell(fixture.read)).match(/\S+/g) ?? []).toSorted();
  /** Runs a client until the test ends. It comes back if it was refused, because the probe had its place. */
  const client = (script: string): void => {
    const { pid } = spawn('sh', ['-c', `while :; do ${script}; done`], {
      cwd: '/',
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    onTestFinished(() => void process.kill(-assertDefined(pid, 'a client'), 'SIGKILL'));
  };
  /** The monitor's first answer that is not "well", and whether the cluster would now hold the group back. */
  const complaint = async () => {
    let answer: Outcome | undefined;
    const complains = async () => {
      answer = await act('monitor');
      return answer.status !== 0;
    };
    await until(complains, { what: 'the monitor complains' });
    return {
      ...assertDefined(answer, 'an answer'),
      isRestartUnsafe: records.unsafeRestart !== null,
    };
  };
  /** The start fails with `code`, changes nothing on the disk, and lets no client in. */
  const expectRefusal = async (code: string, detail: RegExp | string = ''): Promise<void> => {
    const listing = () => shell("find $disk -printf '%p %m %U:%G %s %T@\\n' | sort");
    const before = await listing();
    const outcome = await act('start');
    expect(outcome.code, outcome.detail).toBe(code);
    expect(outcome.detail).toMatch(detail);
    expect(await listing()).toBe(before);
    await expect(write('refused')).rejects.toThrow();
  };
  return {
    type,
    group,
    environment,
    newAgent,
    home,
    directory,
    data,
    run,
    ip,
    disk,
    records,
    agent,
    definition,
    resources,
    context,
    act,
    shell,
    admit,
    write,
    read,
    client,
    complaint,
    expectRefusal,
  };
}

/** Test files run side by side, but a program with a fixed directory can run only once. */
async function lockForThisTest(name: string): Promise<void> {
  const descriptor = openSync(`/run/lock/holdfast-test-${name}`, 'w');
  onTestFinished(() => closeSync(descriptor));
  // The lock belongs to the open file, so it outlives the command.
  const [status] = await once(spawn('flock', ['0'], { stdio: [descriptor] }), 'exit');
  expect(status).toBe(0);
}
