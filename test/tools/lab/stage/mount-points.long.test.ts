/** No write lands below a mount point. The tests are one story, which begins with the previous release. */
import { beforeAll, expect, it } from 'vitest';
import { SOON } from './runbook.ts';
import { Stage } from './stage.ts';

const NODES = [1, 2, 3];
/** It counts each line that it has synced. */
const WRITER = `while sleep 0.02; do
  echo line | dd of=/srv/web/lines oflag=append conv=notrunc,fsync status=none && echo >> /run/acknowledged
done 2> /dev/null`;

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({ luns: 2, release: 'previous' });
  return () => stage.close();
});

async function define(bound: string): Promise<void> {
  const resources = [
    { name: 'outer-disk', ...(await stage.disk(0)) },
    { name: 'outer', type: 'filesystem', directory: '/srv/web' },
    { name: 'bound', type: 'bind', subdirectory: 'uploads', directory: bound },
    { name: 'inner-disk', ...(await stage.disk(1)) },
    { name: 'inner', type: 'filesystem', directory: '/srv/web/inner' },
    { name: 'writer', type: 'application', command: ['sh', '-c', WRITER] },
  ];
  const group = { name: 'web', preferred: ['node1', 'node2'], resources };
  expect(await stage.apply([group], '--yes')).toMatchObject({ status: 0 });
}

/** As a job of root would do it. */
async function accepts(id: number, directory: string): Promise<boolean> {
  const job = `mkdir -p ${directory} && touch ${directory}/job && rm ${directory}/job`;
  return (await stage.run(id, job)).status === 0;
}

const refuses = (id: number, directory: string) =>
  expect.poll(() => accepts(id, directory), SOON).toBe(false);
const frees = (id: number, directory: string) =>
  expect.poll(() => accepts(id, directory), SOON).toBe(true);
const status = async () => (await stage.run(3, 'holdfast status')).output;

it('an upgrade locks the mount points of the standbys, with their empty directories', async () => {
  await stage.ok(2, 'mkdir -p /srv/web/spool/new');
  await stage.ok(3, 'mkdir -p /srv/web; echo invoice > /srv/web/invoice');
  await define('/var/www/uploads');
  await stage.ok(3, 'holdfast move web node1 || true');
  const { epoch } = await stage.served('web', 1);
  expect(await accepts(2, '/srv/web')).toBe(true);
  for (const id of NODES) await stage.restartDaemon(id);
  for (const id of [2, 3])
    for (const directory of ['/srv/web', '/srv/web/inner', '/var/www/uploads'])
      await refuses(id, directory);
  await refuses(2, '/srv/web/spool/new');
  for (const directory of ['/srv/web', '/srv/web/inner', '/var/www/uploads'])
    expect(await accepts(1, directory)).toBe(true);
  expect(await stage.served('web', 1)).toMatchObject({ epoch });
});

it('a mount that vanishes under an application takes no acknowledged write with it', async () => {
  const job = 'umount -l /srv/web/inner && ! touch /srv/web/inner/job';
  await stage.ok(1, `${job} && umount -l /srv/web && ! touch /srv/web/job`);
  await expect.poll(() => stage.ok(3, 'holdfast history'), SOON).toMatch(/NOT_RUNNING|mounted/);
  const { owner } = await stage.served('web');
  const acknowledged = Number(await stage.ok(1, 'wc -l < /run/acknowledged'));
  expect(acknowledged).toBeGreaterThan(0);
  const kept = await stage.ok(Number(owner?.at(-1)), 'wc -l < /srv/web/lines');
  expect(Number(kept)).toBeGreaterThanOrEqual(acknowledged);
  await stage.ok(3, 'holdfast cleanup web');
});

it('files below a mount point are reported, and the group is served over them', async () => {
  await expect.poll(status, SOON).toMatch(/node3: MOUNT_POINT_HAS_FILES \(\/srv\/web\)/);
  await stage.ok(3, 'holdfast move web node3');
  await expect.poll(status, SOON).toMatch(/outer of web is degraded: MOUNT_POINT_HAS_FILES/);
  await refuses(1, '/srv/web');
  await stage.ok(3, 'holdfast move web node2');
  await stage.ok(3, 'chattr -i /srv/web && mv /srv/web /srv/web.local');
  await expect.poll(status, SOON).not.toContain('MOUNT_POINT');
  await refuses(3, '/srv/web');
  expect(await stage.ok(3, 'cat /srv/web.local/invoice')).toBe('invoice');
});

it('an edit moves a mount point into the former one', async () => {
  await define('/var/www/uploads/new');
  for (const id of NODES) await frees(id, '/var/www/uploads');
  const { owner } = await stage.served('web');
  for (const id of NODES.filter((id) => owner !== `node${id}`))
    await refuses(id, '/var/www/uploads/new');
});

it('a deleted group leaves no lock, also on a node whose daemon was down', async () => {
  await stage.ok(3, 'holdfast move web node2 || true');
  await stage.served('web', 2);
  const node = stage.daemons.cluster.node(3);
  await node.stop();
  await stage.ok(
    1,
    "echo 'delete: [web]' > /tmp/gone.yaml; holdfast apply --yes -f /tmp/gone.yaml",
  );
  expect(await accepts(3, '/srv/web')).toBe(false);
  await node.start();
  for (const id of NODES)
    for (const directory of ['/srv/web', '/srv/web/spool/new', '/var/www/uploads/new'])
      await frees(id, directory);
});
