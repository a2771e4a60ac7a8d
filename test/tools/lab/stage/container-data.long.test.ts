/**
 * An image declares a volume, and the group does not map it. The previous release serves such a container, and the
 * cluster is upgraded. Each test continues the one before it.
 */
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { busyboxImage, IMAGE } from '../../../resources/support/busybox-image.ts';
import { ENGINES } from '../../sandbox/needs.ts';
import { floatingAddress } from '../lab-config.ts';
import { Stage, type WrittenGroup } from './stage.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const POLLING = { timeout: 60_000, interval: 500 };
const NOTES = '/var/lib/notes';
/** It stores each line that is not empty, and answers with all that it has. */
const SERVER = `trap exit TERM
nc -ll -p 8080 -e sh -c 'read line; [ -z "$line" ] || echo $line >> ${NOTES}/all; cat ${NOTES}/all' & wait`;
const NEWER_SERVER = SERVER.replace('cat ', 'echo newer; cat ');

const PODMAN = `mkdir -p /etc/containers; cd /etc/containers
cat > storage.conf <<END
[storage]
driver = "vfs"
runroot = "/run/containers"
graphroot = "/srv/.containers"
END
cat > containers.conf <<END
[containers]
default_ulimits = ["nofile=1024:1024", "nproc=1024:1024"]
pids_limit = 0
[engine]
runtime = "runc"
lock_type = "file"
events_logger = "none"
cgroup_manager = "cgroupfs"
END
podman load -q -i /lab/image.tar`;

let stage: Stage;

beforeAll(async () => {
  stage = await Stage.open({
    luns: 2,
    needs: ENGINES.podman,
    release: 'previous',
    // A busy test machine must not cause a failover.
    timeouts: { detectionMs: 2_000, leaseMs: 6_000 },
    async prepare(lab) {
      const image = busyboxImage(join(lab.directory, 'image'), SERVER, [NOTES]);
      const newer = busyboxImage(join(lab.directory, 'newer'), NEWER_SERVER, [NOTES]);
      for (const node of lab.nodes) {
        copyFileSync(newer, join(node.share, 'newer.tar'));
        copyFileSync(image, join(node.share, 'image.tar'));
        await node.ok(PODMAN);
      }
    },
  });
  return () => stage.close();
});

/** What the installed release prints, on LUN `lun`. */
async function fromRecipe(name: string, lun: number, flags = ''): Promise<WrittenGroup> {
  const site = `--group ${name} --disk naa.${'6'.repeat(32)} --address ${floatingAddress(lun)}/24`;
  const command = `holdfast recipe container ${site} --image ${IMAGE} --port 8080 ${flags}`;
  const [, ...rest] = parse(await stage.ok(1, command)).groups[0].resources;
  const resources = [await stage.disk(lun), ...rest];
  return { name, preferred: ['node1', 'node2'], resources };
}

const notes = (line = '') =>
  stage.client(`bash -c 'exec 3<>/dev/tcp/${floatingAddress(0)}/8080; echo ${line} >&3; cat <&3'`);

async function expectRefusal(answer: ReturnType<Stage['run']>, code: string): Promise<void> {
  const { status, output } = await answer;
  expect(status, output).not.toBe(0);
  expect(output).toContain(code);
  expect(output).toContain(NOTES);
}

async function expectApplied(group: WrittenGroup): Promise<void> {
  const { status, output } = await stage.apply([group], '--yes');
  expect(status, output).toBe(0);
}

async function expectNoPlannedStop(): Promise<void> {
  for (const command of ['move web', 'restart web', 'restart web container', 'standby node1'])
    await expectRefusal(stage.run(1, `holdfast ${command} 2>&1`), 'RESTART_UNSAFE');
  await stage.ok(1, 'holdfast online node1');
  const mapped = await fromRecipe('web', 0, `--volume ${NOTES}`);
  await expectRefusal(stage.apply([mapped], '--yes'), 'RESTART_UNSAFE');
  expect(await notes()).toBe('order-42');
}

test('the previous release serves the container', async () => {
  await expectApplied(await fromRecipe('web', 0));
  await stage.served('web', 1);
  expect(await notes('order-42')).toBe('order-42');
});

test('an upgraded owner serves on with a critical alert, and refuses each planned stop', async () => {
  await stage.restartDaemon(1);
  await expect
    .poll(async () => (await stage.run(1, 'holdfast status --check')).output, POLLING)
    .toMatch(/CRITICAL.*would not move with the group \(\/var\/lib\/notes/s);
  await expectNoPlannedStop();
});

test('after the upgrade, the log holds the group back', async () => {
  await stage.restartDaemon(2);
  await stage.restartDaemon(3);
  await stage.waitForGroup('web', 'must stay', ({ unsafeRestart }) => unsafeRestart !== undefined);
  await expectNoPlannedStop();
});

test('`disposable` ends the alert without a restart, and taking it back brings the alert back', async () => {
  const { groups } = parse(await stage.ok(1, 'holdfast show web'));
  const [{ revision: _, ...before }] = groups;
  const container = { ...before.resources.at(-1), disposable: [NOTES] };
  await expectApplied({ ...before, resources: before.resources.with(-1, container) });
  await stage.waitForGroup('web', 'may move', ({ unsafeRestart }) => unsafeRestart === undefined);
  await expectApplied(before);
  await stage.waitForGroup('web', 'must stay', ({ unsafeRestart }) => unsafeRestart !== undefined);
  expect(await notes()).toBe('order-42');
});

test("the manual's steps bring the data to the disk, and then they move", async () => {
  const why = await stage.ok(1, 'holdfast why web --json');
  const [, source] = /\(in (\S+_data)\)/.exec(why) ?? [];
  expect(source, why).toBeDefined();
  await stage.ok(1, 'holdfast maintenance --group web --up-to filesystem');
  await stage.ok(1, `cp -a ${source}/. /srv/web/data && sync`);
  await expectApplied(await fromRecipe('web', 0, `--volume ${NOTES}`));
  await stage.ok(1, 'holdfast start web');
  expect(await notes('order-43')).toBe('order-42\norder-43');
  await stage.ok(1, 'holdfast move web node2');
  expect(await notes()).toBe('order-42\norder-43');
});

test('an edit that maps only the parent is refused before anything stops', async () => {
  const { epoch } = await stage.served('web');
  const edit = stage.apply([await fromRecipe('web', 0, '--volume /var/lib')], '--yes');
  await expectRefusal(edit, 'CONTAINER_VOLUME_UNMAPPED');
  expect(await stage.group('web')).toMatchObject({ epoch, served: true });
});

test('an edit to an image that cannot be pulled is refused before anything stops', async () => {
  const { epoch } = await stage.served('web');
  const { resources, ...group } = await fromRecipe('web', 0, `--volume ${NOTES}`);
  const mistyped = resources.with(-1, { ...resources.at(-1), image: 'localhost:1/typo:2' });
  const { output } = await stage.apply([{ ...group, resources: mistyped }], '--yes');
  expect(output).toMatch(/RESTART_UNSAFE.*IMAGE_MISSING/s);
  expect(await stage.group('web')).toMatchObject({ epoch, served: true });
});

const checkOf = async (standby: string) =>
  (await stage.group('web'))?.preflight.find(({ node }) => node === standby);

test('a pull on the owner changes nothing after a crash, and `status` says so', async () => {
  await stage.ok(2, 'podman load -q -i /lab/newer.tar && podman kill --all');
  await expect
    .poll(async () => (await stage.run(2, 'holdfast status')).output, POLLING)
    .toContain('IMAGE_TAG_MOVED');
  expect(await notes()).toBe('order-42\norder-43');
});

test('a restart takes the image that was pulled on the owner, and no node starts the older one', async () => {
  await stage.ok(2, 'holdfast move web node1');
  await stage.ok(1, 'podman load -q -i /lab/newer.tar && holdfast restart web');
  expect(await notes()).toBe('newer\norder-42\norder-43');
  await expect.poll(() => checkOf('node3'), POLLING).toMatchObject({ code: 'IMAGE_DIFFERS' });
  expect((await stage.run(1, 'holdfast status')).output).toMatch(/node3 cannot take web/);
  expect((await stage.run(1, 'holdfast move web node3')).output).toContain('IMAGE_DIFFERS');
});

test('a node that has both images takes over with the newer one, whichever the tag names', async () => {
  await stage.ok(2, 'podman load -q -i /lab/image.tar');
  await stage.ok(1, 'holdfast move web node2');
  await stage.ok(2, 'holdfast restart web container');
  expect(await notes()).toBe('newer\norder-42\norder-43');
  await stage.ok(3, 'podman load -q -i /lab/newer.tar');
  await expect.poll(() => checkOf('node3'), POLLING).toMatchObject({ eligible: true });
});

test('a new group from the recipe without --volume is refused, and `apply` names the path', async () => {
  await expectRefusal(stage.apply([await fromRecipe('shop', 1)]), 'CONTAINER_VOLUME_UNMAPPED');
  expect(await stage.group('shop')).toMatchObject({ epoch: 0 });
});
