/** Whole failovers with the production driver, on a virtual clock: every situation of the README. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { clusterStatus } from '../../src/operator/status/status.ts';
import { INTERCONNECTS } from '../tools/simulation/cluster.ts';
import { startChecked } from '../tools/simulation/expect-promises.ts';
import {
  ScenarioCluster,
  type ScenarioClusterOptions,
} from '../tools/simulation/scenario-cluster.ts';
import { groupNamed } from './a-group.ts';

let cluster: ScenarioCluster;

async function boot(options: Partial<ScenarioClusterOptions> = {}): Promise<ScenarioCluster> {
  cluster = new ScenarioCluster({ nodes: 3, ...options });
  startChecked(cluster);
  await served();
  return cluster;
}

/** Waits until somebody, or exactly `node`, serves. */
async function until(holds: () => boolean, limitMs: number): Promise<void> {
  expect(await cluster.clock.until(holds, limitMs), cluster.story()).toBe(true);
}

const served = (node?: string, limitMs = 20_000) =>
  until(() => (node ? cluster.serving() === node : cluster.serving() !== null), limitMs);

async function servedByAnother(than: string, limitMs = 20_000): Promise<string> {
  await until(() => ![null, than].includes(cluster.serving()), limitMs);
  return cluster.serving() ?? '';
}

const noNodeServes = (limitMs = 20_000) => until(() => cluster.showing().length === 0, limitMs);
const answering = () => cluster.answering('g').map(({ name }) => name);
const holds = (node: string) => cluster.machine(node).kernel?.holds('g') === true;

/** As a machine hears it that was away without knowing it, from a peer whose life is new to it. */
function tellOfEpoch(owner: string, epoch: number): void {
  const heartbeat = {
    from: 'node2',
    incarnation: 7,
    sequence: 1,
    sentMs: 0,
    hears: [],
    level: 1,
    lateMs: 0,
    preflight: [],
    groups: [{ group: 'g', epoch, state: 'serving' }],
  } as const;
  cluster.machine(owner).runtime.post({ kind: 'heartbeat', over: 'lan-a', heartbeat });
}

describe('a cluster of three', () => {
  it('an owner is silent as soon as it hears that a newer epoch runs elsewhere', async () => {
    await boot();
    const epoch = cluster.machine('node1').driver.replica.state.groups['g']?.epoch ?? 0;
    tellOfEpoch('node1', epoch);
    expect(await cluster.clock.until(() => cluster.serving() !== 'node1', 100)).toBe(false);
    tellOfEpoch('node1', epoch + 1);
    expect(
      await cluster.clock.until(() => cluster.serving() !== 'node1', 100),
      cluster.story(),
    ).toBe(true);
    await served();
  });

  it('starts the group on its preferred node', async () => {
    await boot();
    expect(cluster.serving()).toBe('node1');
  });

  it('serves from another node after the owner lost power, and takes the owner back', async () => {
    await boot();
    cluster.machine('node1').powerOff();
    const next = await servedByAnother('node1');
    cluster.machine('node1').powerOn();
    await cluster.clock.advance(5_000);
    expect(cluster.serving()).toBe(next);
  });

  it('serves from another node when the owner’s daemon is killed, without waiting for the lease', async () => {
    await boot();
    cluster.machine('node1').killDaemon();
    await servedByAnother('node1');
  });

  it('a frozen owner is silent before another answers, and yields when thawed (pain 30: both active)', async () => {
    await boot();
    cluster.machine('node1').freeze();
    const next = await cluster.clock.until(
      () => answering().some((node) => node !== 'node1'),
      20_000,
    );
    expect(next, cluster.story()).toBe(true);
    expect(answering()).not.toContain('node1');
    cluster.machine('node1').thaw();
    await served(undefined);
    expect(cluster.serving()).not.toBe('node1');
  });

  it('replaces a machine that hangs (pain 28: stuck for minutes; pain 29: no power device)', async () => {
    await boot();
    const types = cluster
      .configOf('node1')
      .groups.flatMap(({ resources }) => resources.map(({ type }) => type));
    expect(types).not.toContain('power-fence');
    cluster.machine('node1').freeze();
    const sinceMs = cluster.clock.now();
    const others = () => answering().some((node) => node !== 'node1');
    expect(await cluster.clock.until(others, 20_000), cluster.story()).toBe(true);
    expect(cluster.clock.now() - sinceMs).toBeLessThan(1_000);
  });

  it.each([
    ['back', -365],
    ['forth', 365],
  ])(
    'serves on when all wall clocks jump %s by %i days (pain 21: a jump of the clock blocks failover)',
    async (_, days) => {
      await boot();
      const term = cluster.leader()?.driver.raft.term;
      cluster.wallSkewMs = days * 86_400_000;
      await cluster.clock.advance(3_000);
      expect(cluster.serving()).toBe('node1');
      expect(cluster.leader()?.driver.raft.term).toBe(term);
      expect(cluster.machine('node1').driver.replica.state.groups['g']?.epoch).toBe(1);
      cluster.machine('node1').powerOff();
      await servedByAnother('node1', 1_000);
    },
  );

  it('lets go before another takes over when the owner is cut off', async () => {
    await boot();
    for (const over of INTERCONNECTS) cluster.cut('node1', over, true);
    await servedByAnother('node1');
    for (const over of INTERCONNECTS) cluster.cut('node1', over, false);
    await cluster.clock.advance(5_000);
    expect(cluster.serving()).not.toBe('node1');
  });

  it('moves nothing and elects nobody when one interconnect is cut', async () => {
    await boot();
    const term = cluster.leader()?.driver.raft.term;
    for (const name of ['node1', 'node2', 'node3']) cluster.cut(name, 'ic1', true);
    await cluster.clock.advance(5_000);
    expect(cluster.serving()).toBe('node1');
    expect(cluster.leader()?.driver.raft.term).toBe(term);
    expect(cluster.machine('node1').driver.replica.state.groups['g']?.epoch).toBe(1);
  });

  it('serves nothing without a majority, and serves again when one node returns', async () => {
    await boot();
    cluster.machine('node2').powerOff();
    cluster.machine('node3').powerOff();
    await noNodeServes();
    await cluster.clock.advance(5_000);
    await noNodeServes(1);
    cluster.machine('node3').powerOn();
    await served();
  });

  it('keeps the group where it is when only the leader fails', async () => {
    await boot();
    const leader = cluster.leader();
    const name = leader?.name ?? '';
    if (name === 'node1') {
      // The owner leads: let another lead first, by a short cut-off that costs no lease.
      leader?.runtime.post({ kind: 'transfer', to: 'node2', timeoutMs: 1_000 });
      await cluster.clock.until(() => cluster.leader()?.name === 'node2', 5_000);
    }
    const leading = cluster.leader()?.name ?? '';
    expect(leading).not.toBe('node1');
    cluster.machine(leading).powerOff();
    await cluster.clock.advance(5_000);
    expect(cluster.serving()).toBe('node1');
    expect(cluster.machine('node1').driver.replica.state.groups['g']?.epoch).toBe(1);
  });

  /** Milliseconds from the leader's knowing that the group is down to its knowing the next owner. */
  async function betweenStopAndAssignment(stop: () => void): Promise<number> {
    const knownMs = new Map<string, number>();
    const { clock } = cluster;
    cluster.watched = (node, news) => {
      if (node !== cluster.leader()?.name || news.kind !== 'applied') return;
      for (const { event } of news.after.history.slice(news.before.history.length)) {
        if (!knownMs.has(event)) knownMs.set(event, clock.now());
      }
    };
    stop();
    expect(await clock.until(() => knownMs.has('assigned'), 5_000), cluster.story()).toBe(true);
    cluster.watched = null;
    return (knownMs.get('assigned') ?? 0) - (knownMs.get('stopped') ?? 0);
  }

  it('a move assigns after the stop is committed, and the next owner waits for no lease', async () => {
    await boot();
    // The other nodes report their preflight.
    await cluster.clock.advance(200);
    const from = cluster.serving() ?? '';
    const { driver, runtime } = cluster.leader() ?? cluster.machine(from);
    const { epoch = 0 } = driver.replica.state.groups['g'] ?? {};
    const release = { kind: 'release', group: 'g', expectedEpoch: epoch, to: null } as const;
    const move = () => void runtime.submit({ ...release, reason: 'move', by: 'a test' }, Infinity);
    expect(await betweenStopAndAssignment(move)).toBeGreaterThan(0);
    const assignedMs = cluster.clock.now();
    expect(driver.replica.state.groups['g']?.leaseRemainderMs).toBe(0);
    await servedByAnother(from);
    expect(cluster.clock.now() - assignedMs).toBeLessThan(driver.config.timeouts.leaseMs / 2);
    const assigned = driver.replica.state.history.findLast(({ event }) => event === 'assigned');
    expect(assigned?.timings.map(({ phase }) => phase)).toContain('decide');
  });

  it('a stop that nobody asked for is judged when all that is said of it is known', async () => {
    await boot();
    const owner = cluster.machine(cluster.serving() ?? '');
    const leave = () => owner.runtime.post({ kind: 'leave' });
    expect(await betweenStopAndAssignment(leave)).toBeGreaterThan(0);
  });

  it('nobody is told that a node could take the group which has died since it said so', async () => {
    await boot();
    const { runtime } = cluster.machine(cluster.serving() ?? '');
    const named = () => {
      const [group] = clusterStatus(runtime, '1').groups;
      return group?.preflight.map(({ node }) => node).join();
    };
    expect(await cluster.clock.until(() => named() === 'node2,node3', 20_000), named()).toBe(true);
    cluster.machine('node3').powerOff();
    expect(await cluster.clock.until(() => named() === 'node2', 5_000), named()).toBe(true);
  });

  it('goes to the next node when a takeover fails', async () => {
    await boot();
    cluster.machine('node2').illness.failStart = 'data';
    cluster.machine('node1').powerOff();
    await served('node3');
  });

  it('survives ten power losses in a row', async () => {
    await boot();
    for (let round = 0; round < 10; round += 1) {
      const owner = cluster.serving() ?? '';
      cluster.machine(owner).powerOff();
      await servedByAnother(owner);
      cluster.machine(owner).powerOn();
      await cluster.clock.advance(3_000);
    }
  });
});

describe('things that happen at a bad moment', () => {
  it('a guardian that dies alone costs nothing but its restart', async () => {
    await boot();
    cluster.machine('node1').killGuardian();
    await cluster.clock.advance(3_000);
    expect(cluster.serving()).toBe('node1');
    expect(cluster.machine('node1').driver.replica.state.groups['g']?.epoch).toBe(1);
  });

  it('a daemon killed between mount and first lease leaves nothing behind', async () => {
    await boot();
    const others = ['node2', 'node3'];
    for (const name of others) cluster.machine(name).illness.startDelayMs = 300;
    cluster.machine('node1').powerOff();
    await cluster.clock.until(() => others.some(holds), 5_000);
    const taker = others.find(holds) ?? '';
    cluster.machine(taker).killDaemon();
    await cluster.clock.advance(50);
    expect(holds(taker)).toBe(false);
    cluster.machine(taker).start();
    await served(undefined);
  });

  it('a resource that hangs on one node is tried on another, and stops are bounded', async () => {
    await boot();
    cluster.machine('node2').illness.hangStart = 'data';
    cluster.machine('node1').illness.hangStop = 'app';
    submit({
      kind: 'set-mode',
      subject: { kind: 'node', node: 'node1' },
      mode: 'standby',
      by: 't',
    });
    await served('node3', 30_000);
  });

  it('a process stopped for long reads its mail before it judges anybody', async () => {
    await boot();
    const term = (): number => cluster.machine('node3').driver.raft.term;
    cluster.machine('node1').stopDaemon();
    await servedByAnother('node1');
    const before = term();
    cluster.machine('node1').continueDaemon();
    await cluster.clock.advance(3_000);
    expect(term()).toBe(before);
  });

  it('a group is deleted and defined again under the same name', async () => {
    await boot();
    const subject = { kind: 'group', group: 'g' } as const;
    submit({ kind: 'set-mode', subject, mode: 'standby', by: 't' });
    await noNodeServes();
    await cluster.clock.advance(500);
    submit({ kind: 'delete-group', group: 'g', by: 't' });
    await cluster.clock.advance(500);
    expect(cluster.machine('node2').driver.replica.state.groups['g']).toBe(undefined);
    const definition = groupNamed('g', ['node2']);
    submit({ kind: 'define-group', definition, expectedRevision: 0, by: 't' });
    // By whichever node has verified first that it could: nobody asked before there was such a group.
    await served();
    expect(cluster.machine('node2').driver.replica.state.groups['g']?.epoch).toBeGreaterThan(1);
  });

  it('a group that is defined anew goes back to where it was, although others are eligible earlier', async () => {
    await boot();
    cluster.machine('node1').powerOff();
    const was = await servedByAnother('node1');
    cluster.machine('node1').powerOn();
    await cluster.clock.advance(5_000);
    const group = () => cluster.machine('node1').driver.replica.state.groups['g'];
    const { epoch = 0, revision = 0 } = group() ?? {};
    // node1 is wanted most, and eligible all the time.
    const { resources, ...rest } = groupNamed('g', ['node1']);
    const definition = {
      ...rest,
      resources: resources.map((resource) => ({ ...resource, stopTimeoutMs: 3_000 })),
    };
    const anew = { kind: 'define-group', definition, expectedRevision: revision } as const;
    submit({ ...anew, by: 't', whenDown: true });
    const again = () => group()?.epoch === epoch + 1 && cluster.serving() !== null;
    expect(await cluster.clock.until(again, 20_000), cluster.story()).toBe(true);
    expect(cluster.serving()).toBe(was);
    expect(group()).toMatchObject({ revision: revision + 1, reason: 'restart' });
  });

  it('a node that was away for long comes back by a snapshot, and counts again', async () => {
    await boot({ compactEvery: 5 });
    cluster.machine('node3').powerOff();
    for (let round = 0; round < 4; round += 1) {
      const subject = { kind: 'node', node: 'node3' } as const;
      submit({ kind: 'set-mode', subject, mode: round % 2 ? 'online' : 'standby', by: 't' });
      await cluster.clock.advance(300);
    }
    cluster.machine('node3').powerOn();
    await cluster.clock.advance(2_000);
    const [replica, three] = ['node1', 'node3'].map((name) => cluster.machine(name).driver.replica);
    expect(three?.state).toEqual(replica?.state);
    cluster.machine('node1').powerOff();
    await servedByAnother('node1');
  });
});

/** As an operator would, on a node that runs. */
function submit(command: Command): void {
  void cluster.machine('node2').runtime.submit(command, 1_000);
}

/** Its disk is full: what it writes waits until there is room. */
describe('an owner whose log cannot be written', () => {
  const NO_ROOM_MS = 60_000;

  /** Whether node1 has acknowledged all that its leader knows to be committed. */
  function isFullMember(): boolean {
    const { commitIndex = 0, followers } = cluster.leader()?.driver.raft.core.status() ?? {};
    const { matchIndex = -1 } = followers?.find(({ node }) => node === 'node1') ?? {};
    return matchIndex >= commitIndex;
  }

  async function hasNoRoom(): Promise<void> {
    const { log, driver } = cluster.machine('node1');
    log.syncMs = NO_ROOM_MS;
    cluster.machine('node1').runtime.post({ kind: 'log-problem', problem: 'DATA_DISK_FULL' });
    await anotherLeads();
    const isStalled = (): boolean => driver.raft.core.status().diskStalled;
    expect(await cluster.clock.until(isStalled, 5_000), cluster.story()).toBe(true);
  }

  /** Each node that follows has to write that. */
  async function anotherLeads(): Promise<void> {
    const leader = cluster.leader();
    const to = leader?.name === 'node2' ? 'node3' : 'node2';
    const transfer = { kind: 'transfer', to, timeoutMs: 500 } as const;
    leader?.runtime.post(transfer);
    const leads = (): boolean => cluster.leader()?.name === to;
    expect(await cluster.clock.until(leads, 5_000), cluster.story()).toBe(true);
  }

  it('serves without a gap under one leader after the other, and takes part again', async () => {
    await boot();
    await served('node1');
    await hasNoRoom();
    const isGone = (): boolean => cluster.serving() !== 'node1';
    for (let i = 0; i < 3; i += 1) {
      await anotherLeads();
      expect(await cluster.clock.until(isGone, 10_000), cluster.story()).toBe(false);
      expect(isFullMember()).toBe(false);
    }
    cluster.machine('node1').log.syncMs = 1;
    expect(await cluster.clock.until(isFullMember, NO_ROOM_MS), cluster.story()).toBe(true);
    expect(cluster.serving()).toBe('node1');
    expect(cluster.machine('node1').driver.replica.state.groups['g']?.epoch).toBe(1);
  });

  it('gives its group away when an operator wants that, and gets none', async () => {
    await boot();
    await served('node1');
    await hasNoRoom();
    let owner = 'node1';
    for (let i = 0; i < 3; i += 1) {
      const { driver, runtime } = cluster.leader() ?? cluster.machine('node2');
      const { epoch = 0 } = driver.replica.state.groups['g'] ?? {};
      const release = { kind: 'release', group: 'g', expectedEpoch: epoch, to: null } as const;
      void runtime.submit({ ...release, reason: 'move', by: 'a test' }, Infinity);
      owner = await servedByAnother(owner, 60_000);
      expect(owner).not.toBe('node1');
    }
  });
});
