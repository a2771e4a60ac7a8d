/** The commands about volumes, through a real socket, against a whole cluster on the virtual clock. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { createProgram } from '../../../src/cli/program.ts';
import { restoredState } from '../../../src/cluster/restored.ts';
import { SCHEMAS } from '../../../src/operator/api/schemas.ts';
import { createMetrics } from '../../../src/operator/metrics/metrics.ts';
import { notificationOf } from '../../../src/operator/notify/notification.ts';
import { createOperatorView, type OperatorView } from '../../../src/operator/operator-view.ts';
import { createOperatorServer, type OperatorServer } from '../../../src/operator/server/server.ts';
import { groupNamed } from '../../daemon/a-group.ts';
import { VolumeCluster } from '../../daemon/volume/volume-cluster.ts';
import { INTERCONNECTS } from '../../tools/simulation/cluster.ts';
import { aVolume, usingVolume } from '../../volume/a-volume.ts';

const VOLUME = `volumes:
  - name: shared
    disk: {identity: naa.6001, device: 'emulated:/san#shared'}
    cluster-filesystem: {type: gfs2, directory: /srv/shared}
    interconnect: ic1
`;
const GROUP = `groups:
  - name: web
    preferred: [node3, node2]
    resources:
      - {name: data, type: volume, volume: shared}
      - {name: app, type: application, needs: [data], command: [serve]}
`;

let cluster: VolumeCluster;
let daemon: OperatorView;
let server: OperatorServer;
let directory: string;

const state = () => cluster.machine('node1').driver.replica.state;
const shared = () => state().volumes?.['shared'];

async function until(holds: () => boolean): Promise<void> {
  expect(await cluster.clock.until(holds, 40_000), cluster.story()).toBe(true);
}

async function settled(members: number, owner: string): Promise<void> {
  const web = () => state().groups['web'];
  await until(
    () =>
      shared()?.phase === 'running' &&
      shared()?.members.length === members &&
      web()?.owner === owner &&
      web()?.phase === 'serving',
  );
}

/** Returns the output with single spaces. The virtual clock stalls meanwhile. */
async function ask(...argv: string[]): Promise<string> {
  let text = '';
  const write = vi.spyOn(process.stdout, 'write').mockImplementation((chunk) => {
    text += chunk;
    return true;
  });
  await createProgram(
    '0',
    () => undefined,
    () => Promise.reject(),
  )
    .parseAsync(['--no-color', '--socket', join(directory, 'socket'), ...argv], { from: 'user' })
    .finally(() => write.mockRestore());
  return text.replace(/\s+/g, ' ');
}

/** The virtual clock runs meanwhile. */
async function order(...argv: string[]): Promise<string> {
  let isDone = false;
  const run = async () => {
    while (!isDone) await Promise.all([cluster.clock.until(() => false, 5), setImmediate()]);
  };
  const running = run();
  try {
    return await ask(...argv);
  } finally {
    isDone = true;
    await running;
  }
}

function apply(text: string, ...more: string[]): Promise<string> {
  writeFileSync(join(directory, 'f.yaml'), text);
  return order('apply', '-f', join(directory, 'f.yaml'), ...more);
}

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'holdfast-volumes-'));
  cluster = new VolumeCluster({
    nodes: 3,
    leaseMs: 2_100,
    groups: [{ ...groupNamed('web', []), resources: [usingVolume()] }],
    volumes: [aVolume()],
    definedLater: true,
  });
  cluster.start();
  await until(() => Object.keys(state().members).length === 3);
  const metrics = createMetrics({ processMetrics: false });
  daemon = createOperatorView(cluster.machine('node1').runtime, {
    metrics,
    version: '0',
    issueToken: async () => '',
  });
  cluster.watched = (node, news) => void (node === 'node1' && daemon.publish(news));
  server = createOperatorServer({ daemon, socketPath: join(directory, 'socket') });
  await server.start();
  expect(await apply(GROUP + VOLUME, '--no-wait')).toContain(
    '+ volume shared new, at /srv/shared on all nodes + group web',
  );
  await settled(3, 'node3');
  await cluster.clock.until(() => false, 500); // The owner's next heartbeat confirms it.
});

afterEach(async () => {
  await server.stop();
  cluster.end();
  rmSync(directory, { recursive: true });
  expect(cluster.violations).toEqual([]);
});

it('a healthy volume is shown, predicted and restored', async () => {
  expect(await ask('status')).toMatch(/^served cluster/);
  expect(await ask('volumes')).toMatch(/shared running 3 online \/srv\/shared node1, node2, node3/);
  expect(await ask('why', 'shared')).toContain('Groups on it: web.');
  expect(await ask('show', 'shared')).toContain('directory: /srv/shared');
  expect(await ask('complete-names', 'definitions')).toBe('web shared ');
  for (const event of ['node3 dies', 'node3 loses volume shared']) {
    expect(await ask('cluster', 'plan', '--if', event)).toMatch(
      /1\. node3 is expelled.*volume shared: node1, node2 web: node2/,
    );
  }
  expect(await ask('cluster', 'plan', '--if', 'node3 standby')).toMatch(
    /web is stopped.*node3 unmounts.*shared: node1, node2 web: node2/,
  );
  expect(await ask('cluster', 'plan', '--if', 'volume shared stops')).toContain(
    'shared: nowhere web: nowhere',
  );

  const founder = { node: 'node1', number: 1, peerId: 'new', addresses: {} };
  const restored = restoredState(state(), { founder, epochJump: 100, by: 'ada' }).state;
  expect(restored.volumes).toMatchObject({
    shared: { definition: shared()?.definition, phase: 'unmounted', members: [] },
  });
});

it('an expulsion and a restarted recovery are told everywhere', async () => {
  cluster.hanging.add('node3 clear');
  cluster.machine('node1').illness.hangingRecoveries = 2;
  for (const over of INTERCONNECTS) cluster.cut('node3', over, true);
  await until(() => shared()?.retries === 1 && shared()?.phase === 'recovering');
  expect(await ask('status')).toMatch(
    /^not served: volume shared.*did not end, and is in attempt 2/,
  );
  expect(await ask('why', 'shared')).toContain('open TCP port 21064');
  expect(await daemon.metrics()).toContain('holdfast_volume_served{volume="shared"} 0');
  await settled(2, 'node2');
  expect(await ask('cluster', 'plan', '--if', 'node3 returns')).toContain(
    'node3 mounts volume shared',
  );

  for (const over of INTERCONNECTS) cluster.cut('node3', over, false);
  await cluster.clock.until(() => false, 3_000);
  expect(await ask('status')).toMatch(
    /^served; \d alerts? warning: node3 was expelled from shared, and waits for its kernel to unmount/,
  );
  expect(await ask('why', 'shared')).toMatch(
    /reboot.*node3 was expelled; silence.*`holdfast doctor` on that node says how long/,
  );
  expect(await ask('why', 'web')).toContain('locked node3 out of the disk of volume shared');
  expect(await ask('why', 'node3')).toContain('node3 was expelled from shared');
  expect(await ask('timeline', 'shared')).toMatch(
    /recovery without node3 1\d.*restarted.*detect.*fence.*mount/,
  );
  expect(await ask('history', '--volume', 'shared')).not.toContain('web');
  expect(await daemon.metrics()).toContain(
    'holdfast_volume_mounted{volume="shared",node="node3"} 0',
  );
  const sent = state().history.flatMap(
    (entry) => notificationOf(entry, { cluster: 'c', from: 'node1' }) ?? [],
  );
  expect(
    sent
      .filter(({ volume, severity }) => volume && severity !== 'info')
      .map(({ severity }) => severity),
  ).toEqual(['warning', 'critical', 'critical']);
  SCHEMAS.ClusterStatus.parse((await daemon.status({ current: false })).data);
});

it('a node whose kernel keeps the mount asks for a reset, and promises no unmount', async () => {
  cluster.keeping.add('node3');
  cluster.removeKey('shared', 'node3');
  await settled(2, 'node2');
  await until(() => shared()?.offers['node3']?.code === 'VOLUME_NEEDS_RESET');
  expect(await ask('status')).toContain('node3 was expelled from shared, and needs a reset');
  const why = await ask('why', 'shared');
  expect(why).toMatch(/systemctl reboot -ff.*only after a reset/);
  expect(why).not.toMatch(/has unmounted|wait or reboot/);
});

it('standby and status name the process that keeps a volume mounted', async () => {
  cluster.machine('node1').illness.hasStuckUser = true;
  await order('standby', '--no-wait', 'node1');
  await until(() => state().history.some(({ event }) => event === 'volume-degraded'));
  expect(await ask('status')).toMatch(/node1 .*a process waits for a flock/);
  await expect(order('standby', '--timeout', '100ms', 'node1')).rejects.toThrow(
    'shared is still mounted on node1 (VOLUME_BUSY: a process waits for a flock)',
  );
});

it('standby returns when the volume is unmounted, and a failed join is no expulsion', async () => {
  expect(await order('standby', 'node3')).toContain('volume shared is unmounted on node3');
  expect(cluster.users()).toBe('node1,node2');
  await order('standby', '--volume', 'shared');
  expect(cluster.mounts).toBe(0);
  expect(await ask('status')).not.toContain('critical');
  expect(await ask('why', 'shared')).toContain('online --volume');
  expect(await apply(VOLUME.replace('/srv/shared', '/srv/new'))).toContain(
    'directory: /srv/shared → /srv/new',
  );
  expect(await ask('why', 'web')).toContain('online --volume');
  await cluster.clock.until(() => false, 30_000); // Longer than a group waits for its preferred node.
  expect(await order('online', '--volume', 'shared')).toContain(
    'mounted on node1, node2 web is served on node2',
  );
  await settled(2, 'node2');
  cluster.hanging.add('node3 join');
  await order('online', 'node3', '--no-wait');
  await until(() => shared()?.offers['node3']?.code === 'VOLUME_TIMEOUT');
  expect(await ask('status')).toContain('node3 cannot mount shared: VOLUME_TIMEOUT');
});

it('apply refuses what would harm a mounted volume, and deletes it together with its group', async () => {
  expect(await apply(JSON.stringify(JSON.parse(await ask('show', '--json')).data))).toBe(
    'nothing differs ',
  );
  expect(await apply(GROUP, '--prune')).toContain('nothing differs');
  const refusals = {
    [VOLUME.replace('/srv/shared', '/srv/new')]: 'VOLUME_IN_USE',
    [`${VOLUME}    nodes: [node1]`]: 'WOULD_INTERRUPT',
    [VOLUME.replaceAll('shared', 'other')]: 'DUPLICATE_ADDRESS',
    [GROUP.replace('shared', 'other')]: 'INVALID_DEFINITION',
    'groups: [{name: db, resources: [{name: d, type: disk, identity: naa.6001}]}]':
      'DUPLICATE_ADDRESS',
    'addresses: {node2: {ic1: "10.1.0.22:7100"}}': 'VOLUME_NEEDS_INTERCONNECT',
    'delete: [shared]': 'VOLUME_IN_USE',
    'delete: [shared, web]': 'WOULD_INTERRUPT',
  };
  for (const [text, code] of Object.entries(refusals))
    await expect(apply(text), text).rejects.toMatchObject({ code });
  expect(cluster.mounts).toBe(3);
  await apply(`${VOLUME}    nodes: [node1, node2]`, '--yes');
  await settled(2, 'node2');
  await apply('delete: [shared, web]', '--yes');
  expect(cluster.mounts).toBe(0);
  expect(await ask('volumes')).toContain('no volumes');
});
