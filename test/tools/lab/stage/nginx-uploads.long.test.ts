/** How the owners mount the file system of an nginx that gets uploads by a reload by hand. */
import { beforeAll, expect, it } from 'vitest';
import { CURL, NGINX } from '../../sandbox/needs.ts';
import { loseOwner, ownerOf, SOON } from './runbook.ts';
import { Stage } from './stage.ts';

const NEIGHBOUR = { type: 'application', command: ['sleep', 'infinity'] };

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({
    luns: 2,
    needs: { ...NGINX, ...CURL, 'mkfs.xfs': 'xfsprogs' },
    prepare: async (lab) => {
      await lab.guest(1).ok('mkfs.xfs -qf /dev/lab/lun1 && blockdev --flushbufs /dev/lab/lun1');
    },
  });
  return () => stage.close();
});

async function syncOptions(group: string): Promise<string> {
  const owner = await ownerOf(stage, group);
  const options = await stage.ok(owner, `findmnt -no FS-OPTIONS /srv/${group}`);
  return (options.match(/\bw?sync\b/g) ?? []).join();
}

async function reloadByHand(group: string, settings: string): Promise<void> {
  await stage.ok(
    await ownerOf(stage, group),
    `echo '${settings}' > /srv/${group}/data/server.conf; sync -f /srv/${group}
    kill -HUP $(cat /run/holdfast.${group}/nginx/pid)`,
  );
}

it('an nginx with a file system of its own has sync before it has uploads', async () => {
  const group = await stage.serviceGroup('own', 0, { type: 'nginx' });
  await stage.apply([{ ...group, resources: group.resources.slice(0, -1) }]);
  await stage.served('own');
  expect(await syncOptions('own')).toBe('');
  expect(await stage.apply([group])).toMatchObject({ status: 0 });
  await expect.poll(() => syncOptions('own'), SOON).toBe('sync');
  await stage.ok(3, 'holdfast move own node3');
  expect(await syncOptions('own')).toBe('sync');
});

it('XFS that was mounted before nginx came is protected by a move', async () => {
  const { resources, ...group } = await stage.serviceGroup('shared', 1, { type: 'nginx' });
  const before = [...resources.slice(0, -1), NEIGHBOUR];
  const shared = { ...group, resources: [...before, ...resources.slice(-1)] };
  for (const step of [{ ...shared, resources: before }, shared])
    expect(await stage.apply([step])).toMatchObject({ status: 0 });
  await reloadByHand('shared', 'dav_methods PUT;');
  const status = async () => (await stage.run(3, 'holdfast status')).output;
  await expect.poll(status, SOON).toMatch(/add the mount\s+option\s+sync/);
  await stage.ok(3, 'holdfast move shared node2');
  expect(await syncOptions('shared')).toBe('sync,wsync');
});

it('XFS beside another program gets sync while it runs, and again in a failover', async () => {
  await reloadByHand('shared', '');
  await stage.ok(3, 'holdfast move shared node1');
  expect(await syncOptions('shared')).toBe('wsync');
  await reloadByHand('shared', 'dav_methods PUT;');
  await expect.poll(() => syncOptions('shared'), SOON).toBe('sync,wsync');
  await loseOwner(stage, 'shared');
  expect(await syncOptions('shared')).toBe('sync,wsync');
});
