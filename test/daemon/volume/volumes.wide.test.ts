/** Volumes in a whole cluster, on the virtual clock. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { allVolumes } from '../../../src/cluster/volume-queries.ts';
import { leave, prepareRestart } from '../../../src/daemon/leave.ts';
import { Recorder } from '../../../src/daemon/trace/recorder.ts';
import { Replay } from '../../../src/daemon/trace/replay.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { volumeStatuses } from '../../../src/operator/status/volume-status.ts';
import { TURN_LIMIT_MS, UNMOUNT_LIMIT_MS } from '../../../src/volume/plan.ts';
import { INTERCONNECTS } from '../../tools/simulation/cluster.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';
import type { ScenarioClusterOptions } from '../../tools/simulation/scenario-cluster.ts';
import { usingVolume } from '../../volume/a-volume.ts';
import { groupNamed, volumeNamed } from '../a-group.ts';
import { LineSink } from '../trace/line-sink.ts';
import { VolumeCluster } from './volume-cluster.ts';

const ALL = 'node1,node2,node3';
const WITHOUT_3 = 'node1,node2';
const SHARED = volumeNamed('shared');
const OTHER = volumeNamed('other');
let cluster: VolumeCluster;

const state = () => cluster.machine('node1').driver.replica.state;
const volume = () => state().volumes?.['shared'];
const lines = (event: string) => state().history.filter((line) => line.event === event);
const everyNode = () => cluster.machines.map(({ name }) => name).join();
const node3 = () => cluster.machine('node3');
const submit = (command: Command) => void cluster.machine('node1').runtime.submit(command, 5_000);

async function until(holds: () => boolean, limitMs = 20_000): Promise<void> {
  const came = await cluster.clock.until(holds, limitMs);
  expect(came, cluster.story()).toBe(true);
}

function runsOn(nodes: string, limitMs?: number): Promise<void> {
  const members = () =>
    volume()
      ?.members.map(({ node }) => node)
      .sort()
      .join();
  return until(
    () => volume()?.phase === 'running' && members() === nodes && cluster.users() === nodes,
    limitMs,
  );
}

async function boot(options: Partial<ScenarioClusterOptions> = {}): Promise<void> {
  cluster = new VolumeCluster({
    nodes: 3,
    leaseMs: 6_000,
    groups: [],
    volumes: [SHARED],
    ...options,
  });
  startChecked(cluster);
  await runsOn(everyNode());
}

function cut(nodes: string, isCut = true): void {
  for (const node of nodes.split(','))
    for (const over of INTERCONNECTS) cluster.cut(node, over, isCut);
}

function stopAll(): Promise<unknown> {
  return Promise.all(
    cluster.machines.map((machine) =>
      leave(machine.runtime, null).then(() => machine.killDaemon()),
    ),
  );
}

async function finish(work: Promise<unknown>, limitMs?: number): Promise<void> {
  let isDone = false;
  void work.then(() => {
    isDone = true;
  });
  await until(() => isDone, limitMs);
}

describe('a member of a volume', () => {
  it('that is cut off is fenced and suspended before the others go on, and joins again later', async () => {
    await boot();
    cut('node3');
    await runsOn(WITHOUT_3);
    expect(lines('volume-expelled')).toMatchObject([
      { node: 'node3', evidence: { kind: 'silence' } },
    ]);
    expect(lines('volume-fenced')).toMatchObject([
      { detail: 'node3', timings: [{ phase: 'fence' }] },
    ]);
    cut('node3', false);
    await runsOn(ALL);
  });

  it('that is degraded stays, and tells the operator on each node', async () => {
    await boot();
    const status = () => {
      const view = cluster.machine('node1').driver.detection.view(cluster.machine('node1').hostNow);
      return volumeStatuses({ state: state(), view, noQuorum: '' })?.[0]?.nodes[2];
    };
    cluster.warnings.set('node3', { code: 'DISK_PATH_LOST', detail: 'sdb' });
    await until(() => lines('volume-degraded').length > 0);
    expect(status()).toMatchObject({ state: 'mounted', code: 'DISK_PATH_LOST', why: 'sdb' });
    // Notifications follow the alerts of the status.
    const { runtime } = cluster.machine('node1');
    expect(clusterStatus(runtime, '').verdict.dangers).toContainEqual(
      expect.objectContaining({
        level: 'warning',
        text: expect.stringContaining('DISK_PATH_LOST'),
      }),
    );
    cluster.warnings.clear();
    await until(() => lines('volume-well').length > 0, 40_000);
    expect(status()).toMatchObject({ state: 'mounted', code: null });
    expect(lines('volume-expelled')).toEqual([]);
  });

  it('whose disk is slow stays during a pause of the array, and goes if it alone stays slow', async () => {
    await boot();
    const slow = { code: 'DISK_SLOW', detail: '' };
    cluster.warnings.set('node1', { code: 'DISK_PATH_LOST', detail: 'sdb' });
    await until(() => lines('volume-degraded').length > 0);
    for (const node of ['node1', 'node2', 'node3']) cluster.warnings.set(node, slow);
    await until(() => lines('volume-degraded').length === 4, 2_000);
    await cluster.clock.advance(35_000);
    expect([cluster.users('shared'), lines('volume-expelled')]).toEqual([ALL, []]);
    for (const node of ['node1', 'node2']) cluster.warnings.delete(node);
    await until(() => lines('volume-expelled').length > 0, 32_000);
    expect(lines('volume-expelled')).toMatchObject([{ node: 'node3' }]);
  });

  it('that loses its key is expelled from all its volumes, without a wait for its lease', async () => {
    await boot({ volumes: [SHARED, OTHER] });
    await until(() => cluster.users('other') === ALL);
    cluster.hanging.add('node3 clear');
    cluster.removeKey('other', 'node3');
    await runsOn(WITHOUT_3, 1_000);
    expect(state().volumes?.['other']?.offers['node3']?.code).toBe('DISK_FENCED');
    expect(volume()?.offers['node3']?.code).toBe('VOLUME_EXPELLED');
  });

  it('whose disk hangs resets its machine if that is configured', async () => {
    await boot({ volumes: [{ ...SHARED, onExpulsion: 'reset' }] });
    cluster.hanging.add('node3 defend').add('node3 clear');
    await until(() => node3().kernel === null);
    await runsOn(WITHOUT_3);
  });

  it('whose kernel keeps the mount resets its machine if that is configured', async () => {
    await boot({ volumes: [{ ...SHARED, onExpulsion: 'reset' }] });
    cluster.keeping.add('node3');
    cluster.removeKey('shared', 'node3');
    await until(() => volume()?.offers['node3']?.code === 'VOLUME_NEEDS_RESET');
    await until(() => node3().kernel === null);
  });

  it('suspends without a majority, and keeps its mount even if it returns last', async () => {
    await boot();
    cut(ALL);
    await cluster.clock.advance(12_000);
    expect(cluster.users()).toBe('');
    cluster.healAll();
    cut('node3');
    await until(() => cluster.users() === WITHOUT_3);
    cluster.healAll();
    await runsOn(ALL);
    expect(volume()?.generation).toBe(3);
  });

  it('goes on in the same generation after a crash of its daemon, unless no daemon comes', async () => {
    await boot();
    node3().killDaemon();
    await cluster.clock.advance(9_000);
    expect(cluster.users()).toBe(WITHOUT_3);
    node3().start();
    await runsOn(ALL);
    expect(volume()?.generation).toBe(3);
    node3().killDaemon();
    await runsOn(WITHOUT_3, 40_000);
    node3().start();
    await runsOn(ALL);
  });

  it('keeps its fcntl lock through a crash of all daemons, and loses it only after fence and lease', async () => {
    await boot();
    const usersAtGrant: string[] = [];
    const lock = (node: string) =>
      cluster
        .machine(node)
        .kernel?.fileLocks.call(1, { verb: 'wait' }, ({ result }) =>
          usersAtGrant.push(`${result} ${cluster.users()}`),
        );
    lock('node3');
    await until(() => usersAtGrant.length === 1);
    lock('node2');
    for (const machine of cluster.machines) machine.killDaemon();
    for (const machine of cluster.machines) machine.start();
    await until(() => volume()?.locks?.files[0]?.waiting.length === 1);
    await runsOn(ALL);
    cut('node3');
    await until(() => usersAtGrant.length === 2);
    expect(usersAtGrant).toEqual([`ok ${ALL}`, `ok ${WITHOUT_3}`]);
    expect(lines('volume-fenced')).toHaveLength(1);
  });

  it('stays usable through a restart, and is expelled only after its long lease', async () => {
    await boot();
    await finish(prepareRestart(node3().runtime, 10_000));
    node3().killDaemon();
    const isInterrupted = () => cluster.users() !== ALL;
    expect(await cluster.clock.until(isInterrupted, 5_000)).toBe(false);
    node3().start();
    expect(await cluster.clock.until(isInterrupted, 5_000)).toBe(false);
    expect(state().extensions).toBeUndefined();
    await finish(prepareRestart(node3().runtime, 10_000));
    cut('node3');
    await runsOn(WITHOUT_3);
  });

  it('unmounts in order before it leaves the cluster; a stuck recovery begins again', async () => {
    await boot();
    cluster.machine('node1').illness.hangingRecoveries = 1;
    submit({ kind: 'set-role', node: 'node3', role: 'leaving', by: 'test' });
    await runsOn(WITHOUT_3);
    await until(() => state().members['node3'] === undefined);
    expect(
      ['volume-left', 'volume-retried', 'volume-expelled'].map((event) => lines(event).length),
    ).toEqual([1, 1, 0]);
  });

  it('whose log has no room still takes part in a generation', async () => {
    await boot();
    node3().log.syncMs = 600_000;
    node3().runtime.post({ kind: 'log-problem', problem: 'DATA_DISK_FULL' });
    const subject = { kind: 'node', node: 'node2' } as const;
    submit({ kind: 'set-mode', subject, mode: 'standby', by: 'test' });
    await runsOn('node1,node3');
    expect(lines('volume-expelled')).toEqual([]);
  });

  it('stays while a user outlasts SIGKILL, lets another node leave, and unmounts afterwards', async () => {
    await boot();
    const first = assertDefined(volume()?.members[0], 'a member').node;
    const [second = '', third = ''] = ALL.split(',').filter((node) => node !== first);
    const { illness } = cluster.machine(first);
    illness.hasStuckUser = true;
    for (const node of [first, second])
      submit({ kind: 'set-mode', subject: { kind: 'node', node }, mode: 'standby', by: 'test' });
    await cluster.clock.advance(2 * TURN_LIMIT_MS);
    await runsOn([first, third].sort().join());
    expect(lines('volume-degraded')).toMatchObject([{ node: first }]);
    illness.hasStuckUser = false;
    await runsOn(third, 5_000);
    expect(lines('volume-expelled')).toEqual([]);
  });

  it('stays a member if its daemon could not unmount, and a new one comes', async () => {
    await boot();
    const epochs = () => volume()?.members.map(({ epoch }) => epoch);
    const before = epochs();
    node3().illness.hasStuckUser = true;
    await finish(leave(node3().runtime, null), 2 * TURN_LIMIT_MS);
    node3().killDaemon();
    node3().start();
    await runsOn(ALL);
    await until(() => volume()?.members.every(({ wantsToLeave }) => !wantsToLeave) === true);
    node3().illness.hasStuckUser = false;
    await cluster.clock.advance(10_000);
    expect(epochs()).toEqual(before);
  });

  it.each([3, 4, 5])('unmounts when all %i daemons stop at once', async (nodes) => {
    await boot({ nodes });
    await finish(stopAll());
    expect(cluster.mounts).toBe(0);
    for (const machine of cluster.machines) machine.start();
    await runsOn(everyNode());
  });

  it('unmounts when all daemons stop, and the users of the others wait for the last member', async () => {
    await boot();
    const machines = (volume()?.members ?? []).map(({ node }) => cluster.machine(node));
    const waiters = machines.slice(0, -1);
    for (const { illness } of waiters) illness.hasStuckUser = true;
    const stopping = stopAll();
    await until(() => cluster.mounts === 2);
    for (const { illness } of waiters) illness.hasStuckUser = false;
    await finish(stopping);
    expect(cluster.mounts).toBe(0);
  });

  /** The kernel has one queue for the requests of all volumes, and a `close` may outlast its mount. */
  it('answers the fcntl calls that hold its last mounts, without a majority', async () => {
    await boot({ volumes: [SHARED, OTHER] });
    await until(() => cluster.mounts === 6);
    for (const node of ['node1', 'node2'])
      submit({ kind: 'set-mode', subject: { kind: 'node', node }, mode: 'standby', by: 'test' });
    const volumes = () => allVolumes(node3().driver.replica.state);
    await until(() =>
      volumes().every(({ phase, members }) => phase === 'running' && members.length === 1),
    );
    cut('node3');
    const held = assertDefined(cluster.volume('other').on('node3'), 'the last mount');
    held.kernel.fileLocks.call(volume()?.lockspaceId ?? 0, { verb: 'close' });
    const unlocked = held.locker.call({ verb: 'unlock' });
    await finish(leave(node3().runtime, null), UNMOUNT_LIMIT_MS);
    expect(held.state).toBe('gone');
    expect(await unlocked).toBe(false);
  });

  it('waits for its turn to unmount, however long the others take together', async () => {
    await boot({ volumes: [SHARED, OTHER] });
    await until(() => cluster.mounts === 6);
    cluster.unmountDelayMs = UNMOUNT_LIMIT_MS / 2;
    await finish(stopAll(), 4 * UNMOUNT_LIMIT_MS);
    expect(cluster.mounts).toBe(0);
  });

  it('stops in the end if an unmount hangs', async () => {
    await boot();
    cluster.unmountDelayMs = 1e9;
    await finish(stopAll(), 4 * UNMOUNT_LIMIT_MS);
  });

  it('mounts again after all nodes have lost their power', async () => {
    await boot();
    for (const machine of cluster.machines) machine.powerOff();
    for (const machine of cluster.machines.slice(0, 2)) machine.powerOn();
    await runsOn(WITHOUT_3);
  });
});

describe('a group on a volume', () => {
  async function bootWithGroup(volumes = [SHARED]): Promise<void> {
    const group = groupNamed('g', ['node3', 'node2']);
    await boot({
      volumes,
      groups: [{ ...group, resources: [usingVolume(), ...group.resources.slice(2)] }],
    });
    await until(() => state().groups['g']?.phase === 'serving');
    expect(cluster.serving()).toBe('node3');
  }
  const hasMoved = () => until(() => cluster.serving() === 'node2');

  it('gets its next owner only after the fence, and the trace replays', async () => {
    await bootWithGroup();
    const trace: string[] = [];
    const machine = cluster.machine('node2');
    const recorder = new Recorder(
      machine.driver,
      new LineSink((line) => trace.push(line)),
      '0.0.1',
    );
    cluster.traced = (givenMachine, step) =>
      void (givenMachine === machine && recorder.record(step));
    node3().freeze();
    await hasMoved();
    expect(lines('assigned')[1]?.index).toBeGreaterThan(
      lines('volume-fenced')[0]?.index ?? Infinity,
    );
    const replay = new Replay();
    expect(trace.flatMap((line) => replay.feed(JSON.parse(line)) ?? [])).toEqual([]);
    expect(replay.steps).toBeGreaterThan(100);
  });

  it('gets its next owner while the volume still waits for the lease of the dead', async () => {
    await bootWithGroup();
    node3().freeze();
    await until(() => state().groups['g']?.owner === 'node2');
    expect(await cluster.clock.until(() => volume()?.phase !== 'stopping', 100)).toBe(false);
    await hasMoved();
  });

  it('moves before its node unmounts for standby', async () => {
    await bootWithGroup();
    submit({
      kind: 'set-mode',
      subject: { kind: 'node', node: 'node3' },
      mode: 'standby',
      by: 'test',
    });
    await hasMoved();
    await runsOn(WITHOUT_3);
    expect(lines('volume-left')[0]?.index).toBeGreaterThan(lines('stopped')[0]?.index ?? Infinity);
  });

  it('gets the time for a slow stop when all daemons stop at once', async () => {
    const stopTimeoutMs = 3 * TURN_LIMIT_MS;
    const group = groupNamed('g', ['node3']);
    const slow = group.resources.slice(2).map((resource) => ({ ...resource, stopTimeoutMs }));
    await boot({ groups: [{ ...group, resources: [usingVolume(), ...slow] }] });
    await until(() => state().groups['g']?.phase === 'serving');
    node3().illness.stopShare = 0.5;
    const { replica } = node3().driver;
    const beganMs = cluster.clock.now();
    await finish(stopAll(), 2 * stopTimeoutMs);
    expect(cluster.clock.now() - beganMs).toBeGreaterThanOrEqual(stopTimeoutMs / 2);
    expect(replica.state.history.filter(({ event }) => event === 'stopped')).toHaveLength(1);
    expect(cluster.mounts).toBe(0);
  });

  it('lets its dead owner leave the cluster when no member is left to fence it', async () => {
    await bootWithGroup();
    const definition = { ...SHARED, nodes: ['node3'] };
    submit({ kind: 'define-volume', definition, expectedRevision: 1, by: 'test' });
    await runsOn('node3');
    node3().powerOff();
    submit({ kind: 'set-volume-mode', volume: 'shared', mode: 'standby', by: 'test' });
    submit({ kind: 'set-role', node: 'node3', role: 'leaving', by: 'test' });
    await until(() => state().members['node3'] === undefined);
  });

  it('follows the loss of the disk', async () => {
    await bootWithGroup();
    cluster.hanging.add('node3 defend');
    await hasMoved();
  });

  it.each([
    ['the guardian proves the stop', true, false, 0],
    ['the next daemon proves the stop', false, true, 0],
    ['the stop is not proven', false, false, 1],
  ])(
    'costs a crashed owner its mount only without a proof: %s',
    async (_, isHeard, comesBack, expulsions) => {
      await bootWithGroup();
      if (!isHeard) cluster.publish = () => undefined;
      node3().killDaemon();
      await until(() => cluster.serving() === null);
      if (comesBack) node3().start();
      await until(() => cluster.serving() !== null);
      expect(lines('volume-expelled')).toHaveLength(expulsions);
    },
  );

  it('does not wait long for the locks of a crashed owner that gets no next daemon', async () => {
    await bootWithGroup();
    node3().killDaemon();
    await hasMoved();
    expect(lines('volume-expelled')).toEqual([]);
    await runsOn(WITHOUT_3, 7_000);
  });

  it('keeps all mounts of its node while it is disarmed', async () => {
    await bootWithGroup([SHARED, OTHER]);
    await until(() => cluster.users('other') === ALL);
    submit({
      kind: 'disarm',
      forMs: 600_000,
      expiresAtMs: node3().runtime.world.wallMs() + 600_000,
      by: 'test',
    });
    await until(() => state().extensions?.['node3']?.isHeld === true);
    cut('node3');
    await cluster.clock.advance(8_000);
    expect([cluster.serving(), cluster.users()]).toEqual(['node3', ALL]);
    expect(lines('volume-expelled')).toEqual([]);
    node3().powerOff();
    submit({ kind: 'vouch', nodes: ['node3'], groups: ['g'], by: 'test' });
    await hasMoved();
  });
});
