/** Only an nginx that accepts uploads gets the mount option `sync`. */
import { describe, expect, it, vi } from 'vitest';
import { service } from '../../../src/resources/services/nginx/program.ts';
import { requireKernel } from '../../linux/support/kernel.ts';
import { CURL } from '../../tools/contract/services/fixture.ts';
import { until } from '../../tools/until.ts';
import type { FilesystemType } from '../support/loop-disk.ts';
import { prepareService } from '../support/service-run.ts';

await requireKernel('Btrfs');
vi.setConfig({ testTimeout: 120_000 });

const WELL = { status: 0 };
const ADD_UPLOADS = "echo 'location /uploads/ { dav_methods PUT; }' > $data/more/deep/site.inc";
const BY_HAND = 'kill -HUP $(cat $run/pid)';

async function runningProxy(fstype: FilesystemType = 'ext4', mountOption = 'defaults') {
  const run = await prepareService('nginx', { service, fstype, mountOption });
  const { act, shell } = run;
  expect(await act('start')).toMatchObject(WELL);
  await shell(`install -do www-data $data/www/uploads; mkdir -p $data/more/deep
    echo 'location /shop/ { proxy_pass http://127.0.0.1:9; }' > $data/more/deep/site.inc
    echo "include $data/more/deep/*.inc;" > $data/server.conf; sync -f $data`);
  for (const verb of ['reload', 'monitor', 'monitor', 'monitor'] as const)
    expect(await act(verb)).toMatchObject(WELL);
  const isSynced = async () => /\bsync\b/.test(await shell('findmnt -no FS-OPTIONS $disk'));
  const upload = () => shell(`echo kept | ${CURL} -T - http://$ip/uploads/file`);
  const uploadAndLosePower = async (between?: () => Promise<unknown>) => {
    const succeeds = () => upload().then(Boolean, () => null);
    await until(async () => (await succeeds()) !== null, { what: 'nginx accepts an upload' });
    await between?.();
    run.disk.cutPower('lost');
    await act('kill');
    run.disk.remount();
    return await shell('cat $data/www/uploads/file 2> /dev/null || :');
  };
  return { ...run, isSynced, upload, uploadAndLosePower };
}

it.each(['ext4', 'xfs', 'btrfs'] as const)('a proxy leaves %s as it is', async (fstype) => {
  expect(await (await runningProxy(fstype)).isSynced()).toBe(false);
});

describe.each([
  ['ext4', 'defaults'],
  ['xfs', 'wsync'],
] as const)('an upload on %s with %s', (fstype, mountOption) => {
  it.each([
    ['a reload', ':', ['reload']],
    ['a restart', ':', ['stop', 'start']],
    ['a reload by hand and the next monitor', BY_HAND, ['monitor']],
  ] as const)('survives a power loss after %s', async (_, script, verbs) => {
    const { act, shell, uploadAndLosePower } = await runningProxy(fstype, mountOption);
    await shell(`${ADD_UPLOADS}; ${script}`);
    for (const verb of verbs) expect(await act(verb)).toMatchObject(WELL);
    expect(await uploadAndLosePower()).toBe('kept\n');
  });

  it('that came before the next monitor is written by it', async () => {
    const { act, shell, uploadAndLosePower } = await runningProxy(fstype, mountOption);
    await shell(`${ADD_UPLOADS}; ${BY_HAND}`);
    expect(await uploadAndLosePower(() => act('monitor'))).toBe('kept\n');
  });

  it('would be lost if nobody had looked at the settings', async () => {
    const { shell, uploadAndLosePower } = await runningProxy(fstype, mountOption);
    await shell(`${ADD_UPLOADS}; ${BY_HAND}`);
    expect(await uploadAndLosePower()).toBe('');
  });
});

it.each([
  ['xfs', /add the mount option sync to .*dav_methods/],
  ['btrfs', /Btrfs ignores/],
] as const)('on %s, a reload that adds uploads is refused', async (fstype, cause) => {
  const { act, shell, upload, complaint } = await runningProxy(fstype);
  const detail = expect.stringMatching(cause);
  await shell(ADD_UPLOADS);
  expect(await act('reload')).toMatchObject({ code: 'RELOAD_FAILED', detail });
  await expect(upload()).rejects.toThrow();
  await act('stop');
  expect(await act('start')).toMatchObject(WELL);
  expect(await complaint()).toMatchObject({ status: 190, detail, isRestartUnsafe: false });
});

it('on XFS, a planned restart and a first start with uploads are refused too', async () => {
  const { act, shell } = await runningProxy('xfs');
  await shell(ADD_UPLOADS);
  expect(await act('checkNextStart')).toMatchObject({ code: 'SERVICE_NEEDS_SYNC' });
  await act('stop');

  const brought = await prepareService('nginx', {
    service,
    fstype: 'xfs',
    mountOption: 'defaults',
  });
  await brought.shell(`mkdir -p $data/www; echo 'dav_methods PUT;' > $data/server.conf`);
  for (const attempt of ['first', 'second'])
    expect(await brought.act('start'), attempt).toMatchObject({ code: 'SERVICE_NEEDS_SYNC' });
});

it('XFS that was mounted with the option keeps an upload', async () => {
  const { act, shell, uploadAndLosePower } = await runningProxy('xfs', 'sync');
  await shell(ADD_UPLOADS);
  expect(await act('reload')).toMatchObject(WELL);
  expect(await uploadAndLosePower()).toBe('kept\n');
});
