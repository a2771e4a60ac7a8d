/** The user of a service gains nothing from what root does for that service. */
import { expect, it, onTestFinished, vi } from 'vitest';
import * as pathWalk from '../../../src/linux/host/path-walk.ts';
import { OK } from '../../../src/resources/agent.ts';
import type { Service } from '../../../src/resources/services/port.ts';
import { service as redis } from '../../../src/resources/services/redis/program.ts';
import { Setup } from '../../../src/resources/services/setup.ts';
import { prepareService, runService, type ServiceRun } from '../support/service-run.ts';

vi.setConfig({ testTimeout: 120_000 });

/** Makes `$disk/victim`, a directory of root on the shared disk. The result asserts that nothing in it has changed. */
async function withVictim({ shell }: ServiceRun): Promise<() => Promise<void>> {
  await shell(
    'mkdir $disk/victim; echo secret > $disk/victim/uploads; chmod 600 $disk/victim/uploads',
  );
  const listing = () => shell("find $disk/victim -printf '%p %m %U:%G %s\\n'");
  const before = await listing();
  return async () => expect(await listing()).toBe(before);
}

/** Wins a race: runs `attack` just before each step whose program is `program`. */
function before(program: string, attack: () => Promise<unknown>): void {
  const { run } = Setup.prototype;
  const spy = vi.spyOn(Setup.prototype, 'run');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(async function (this: Setup, ...argv) {
    if (argv[0] === program) await attack();
    await run.apply(this, argv);
  });
}

it.each(['chown redis $disk', 'chgrp redis $disk; chmod g+w $disk', 'chmod 1777 $disk'])(
  'after "%s", a link in place of the draft reaches nothing of root',
  async (expose) => {
    const service = await prepareService('redis');
    const expectUnharmed = await withVictim(service);
    await service.shell(expose);
    before('install', () => service.shell('ln -sfn victim $data.holdfast-draft'));
    expect(await service.act('start')).toMatchObject({ code: 'SERVICE_SETUP_FAILED' });
    await expectUnharmed();
  },
);

it('a database may own its mount point, and runs with the groups of its user', async () => {
  const { shell, act } = await prepareService('postgresql');
  await shell('chown postgres $disk');
  expect(await act('start')).toMatchObject({ status: 0 });
  const status = await shell('grep ^Groups /proc/$(head -n1 $data/postmaster.pid)/status');
  expect(status.match(/\d+/g)?.sort()).toEqual(
    (await shell('id -G postgres')).match(/\d+/g)?.sort(),
  );
});

it("a user who owns the mount point cannot have root's directory read or handed over", async () => {
  const { shell, expectRefusal } = await prepareService('redis');
  await shell('chown redis $disk; mkdir -m700 $data; touch $data/redis.conf $data/secret');
  await expectRefusal('SERVICE_SETUP_FAILED', /Permission denied/);
  await shell('chmod 755 $data; rm $data/secret');
  await expectRefusal('SERVICE_SETUP_FAILED', /chown/);
});

it("a directory that is the user's own link is refused", async () => {
  const { shell, expectRefusal } = await prepareService('redis');
  await shell('ln -s elsewhere $data; chown -h redis $data');
  await expectRefusal('PATH_NOT_TRUSTED');
});

it('a change of the owner follows no link inside the data', async () => {
  const service = await prepareService('redis');
  const expectUnharmed = await withVictim(service);
  await service.shell('mkdir $data; touch $data/redis.conf; ln -s ../victim $data/conf.d');
  expect(await service.act('start')).toMatchObject({ status: 0 });
  await expectUnharmed();
});

it("a link in the data does not show root's file to the user", async () => {
  const service = await runService('redis');
  await service.act('stop');
  await withVictim(service);
  await service.shell('echo dbfilename secret > $disk/victim/uploads; touch $data/secret');
  await service.shell('ln -sf ../victim/uploads $data/redis.conf; rm -r $data/appendonlydir');
  service.records.accept('redis');
  await service.expectRefusal('SERVICE_SETUP_FAILED', /Permission denied/);
});

it.each([
  ['nginx', ['$data/server.conf']],
  ['samba', ['$data/shares.conf', '$data/private', '$data/state']],
  ['opensmtpd', ['$data/rules.conf']],
])('%s, which runs as root, obeys nothing that another user can change', async (type, settings) => {
  const { shell, act, expectRefusal } = await prepareService(type);
  await shell('chown nobody $disk');
  await expectRefusal('PATH_NOT_TRUSTED', /chown root/);
  await shell('chown root $disk');
  expect(await act('start')).toMatchObject({ status: 0 });
  await act('stop');
  for (const path of ['$data', ...settings]) {
    await shell(`chown nobody ${path}`);
    await expectRefusal('PATH_NOT_TRUSTED');
    await shell(`chown root ${path}`);
  }
});

it.each([
  ['nginx', 'server.conf', 'include %s;', '*'],
  ['samba', 'shares.conf', 'include = %s', '%m'],
])(
  '%s obeys no included file that another user can change or add',
  async (type, file, include, any) => {
    const { shell, act, complaint, expectRefusal } = await runService(type);
    await shell(`mkdir -p $data/sites/a; touch $data/sites/a/own.conf
    printf '${include}\\n' $data/more.conf >> $data/${file}
    printf '${include}\\n' "$data/sites/${any}/own.conf" > $data/more.conf`);
    expect(await act('monitor')).toMatchObject({ status: 0 });
    await shell('chown nobody $data/sites/a/own.conf');
    expect(await complaint()).toMatchObject({ code: 'PATH_NOT_TRUSTED' });
    await act('stop');
    await expectRefusal('PATH_NOT_TRUSTED', /own.conf/);
    await shell('rm $data/sites/a/own.conf; chown nobody $data/sites/a');
    await expectRefusal('PATH_NOT_TRUSTED', /sites\/a/);
  },
);

it("root's link is not trusted in a directory where another user can replace it", async () => {
  const { shell, act, definition, directory } = await prepareService('nginx');
  await shell('install -d -o nobody $disk/open; ln -s $data $disk/open/link');
  const parameters = { ...definition.parameters, directory: `${directory}/open/link` };
  expect(await act('start', { parameters })).toMatchObject({ code: 'PATH_NOT_TRUSTED' });
});

it.each([
  ['redis', '$data', '700'],
  ['redis', '$run', '700'],
  ['samba', '$data/private', '700'],
  ['samba', '$data/private/monitor', '600'],
])('%s keeps other users out of %s', async (type, path, mode) => {
  const { shell } = await runService(type);
  expect(await shell(`stat -c%a ${path}`)).toBe(`${mode}\n`);
});

it("root does not read a PID file through the user's link", async () => {
  const script = 'cd "$0"; echo $$ > real; ln -s real pid; exec tail -f /dev/null';
  const service: Service = {
    ...redis,
    application: ({ run }) => ({ command: ['sh', '-c', script, run], 'pid-file': `${run}/pid` }),
    probe: async () => OK,
  };
  const { act } = await prepareService('redis', { service });
  expect(await act('start', { startTimeoutMs: 4_000 })).toMatchObject({
    code: expect.toBeOneOf(['PID_FILE_INVALID', 'START_TIMED_OUT']),
  });
});

it("an include of Redis is no option for root's programs", async () => {
  const service = await prepareService('redis');
  const expectUnharmed = await withVictim(service);
  await service.shell('mkdir $data; echo "include -ew$disk/victim/uploads" > $data/redis.conf');
  await service.act('start');
  await expectUnharmed();
});

it('a first start says what to do if a third user owns the mount point', async () => {
  const { shell, expectRefusal } = await prepareService('redis');
  await shell('chown nobody $disk');
  await expectRefusal('PATH_NOT_TRUSTED', /chown root/);
});

it("the user of a resource's former type keeps nothing in its runtime directory", async () => {
  const { shell, act } = await prepareService('nginx');
  await shell('install -d -o nobody $run $run/left');
  expect(await act('start')).toMatchObject({ status: 0 });
  expect(await shell('find $run/.. -user nobody')).toBe('');
});

it("root's link that a user has renamed does not hand root's directory over", async () => {
  const service = await prepareService('redis');
  const { shell, act, definition, directory } = service;
  await shell('mkdir $data; touch $data/redis.conf');
  await shell('install -d -o redis $disk/open; ln -s $data $disk/open/link');
  const parameters = { ...definition.parameters, directory: `${directory}/open/link` };
  expect(await act('start', { parameters })).toMatchObject({ code: 'SERVICE_SETUP_FAILED' });
  expect(await shell('find $data ! -user root')).toBe('');
});

it('where users can make hard links to any file, a change of the owner leaves those out', async () => {
  const service = await prepareService('redis');
  const protection = vi.spyOn(pathWalk, 'areHardLinksProtected').mockReturnValue(false);
  onTestFinished(() => protection.mockRestore());
  await service.shell(
    'mkdir $data; touch $data/redis.conf $disk/dear; ln $disk/dear $data/planted.conf',
  );
  expect(await service.act('start')).toMatchObject({ status: 0, detail: '' });
  expect(await service.shell('find $data -user root -printf %P')).toBe('planted.conf');
});
