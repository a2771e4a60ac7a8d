/** A group on a mirror in a whole cluster, on the virtual clock and with the default settings. */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { mirrorOf } from '../../../src/cluster/mirror.ts';
import { DEFAULT_TIMEOUTS } from '../../../src/cluster/timing.ts';
import { leave, prepareRestart } from '../../../src/daemon/leave.ts';
import { assertDefined } from '../../../src/lib/assert.ts';
import { HoldfastError } from '../../../src/lib/error.ts';
import type { Question } from '../../../src/mesh/question.ts';
import { MIB } from '../../../src/mirror/geometry.ts';
import { LINK_STALL_MS, SLOWEST_PACE } from '../../../src/mirror/next-task.ts';
import { mirrorText } from '../../../src/operator/explain/mirror-text.ts';
import { MirrorCommands } from '../../../src/operator/orders/mirror-commands.ts';
import { clusterStatus } from '../../../src/operator/status/status.ts';
import { Cluster, INTERCONNECTS } from '../../tools/simulation/cluster.ts';
import { startChecked } from '../../tools/simulation/expect-promises.ts';
import { faultNamed } from '../../tools/simulation/faults.ts';
import { LEG_NODES } from '../../tools/simulation/mirror/legs.ts';
import { MirrorMount } from '../../tools/simulation/mirror/mirror-mount.ts';
import type { Setting } from '../../tools/simulation/script.ts';
import { replayed } from '../trace/a-trace.ts';

const { detectionMs, leaseMs } = DEFAULT_TIMEOUTS;
const by = 'test';
const WITH_WITNESS = { clockRates: [1, 1], witness: true };
let cluster: Cluster;

const node = (number: number) => cluster.machine(`node${number}`);
const mirror = () => assertDefined(cluster.mirrorUnder('g'), 'the mirror');
const client = () => assertDefined(cluster.clients[0], 'the client');
const leader = () => assertDefined(cluster.leader(), 'a leader');
const committed = () => mirrorOf(leader().driver.replica.state, mirror().name);
const lines = (event: string) => cluster.history.filter((line) => line.event === event);
const application = () => node(1).kernel?.applications.get('g/app');
const story = () => cluster.score.draw(['node1', 'node2', 'node3'], 70);
const strike = (fault: string, machine = node(1)) =>
  faultNamed(fault).begin({ cluster, machine, other: node(2), group: 'g', amount: 1 });

async function until(holds: () => boolean, limitMs = 20_000): Promise<void> {
  expect(await cluster.clock.until(holds, limitMs), story()).toBe(true);
}

/** A request from now on is acknowledged by that node. */
function servedBy(name: string, limitMs?: number): Promise<void> {
  const fromMs = cluster.clock.now();
  return until(() => client().servedMs >= fromMs && client().servedBy === name, limitMs);
}

async function healed(limitMs?: number): Promise<void> {
  await until(() => mirror().isRedundant, limitMs);
  expect(mirror().differingChunks()).toEqual([]);
}

async function finish<T>(work: Promise<T>): Promise<T> {
  let isDone = false;
  const note = (): void => {
    isDone = true;
  };
  work.then(note, note);
  await until(() => isDone);
  return await work;
}

async function submit(command: Command): Promise<void> {
  expect(await finish(leader().runtime.submit(command, 1_000))).toMatchObject({ ok: true });
}

function setMode(mode: 'online' | 'standby'): Promise<void> {
  return submit({ kind: 'set-mode', subject: { kind: 'group', group: 'g' }, mode, by });
}

/** The operator's commands, given on node3. */
function operator(): MirrorCommands {
  const { runtime, driver } = node(3);
  return new MirrorCommands({
    currentState: async () => driver.replica.state,
    ask: (to, question) => runtime.questions.ask(to, question),
    order: async (command) => {
      expect(await runtime.submit(command, 1_000)).toMatchObject({ ok: true });
    },
    redefine: () => expect.unreachable(),
    randomId: () => 'new-leg',
    pause: (ms) => cluster.clock.after(ms),
  });
}

/** The longest time without an acknowledgement. */
async function longestStallWithin(durationMs: number): Promise<number> {
  const { clock, checkers } = cluster;
  let last = { atMs: clock.now(), count: checkers.records.acknowledgements };
  let longestMs = 0;
  for (const endMs = clock.now() + durationMs; clock.now() < endMs;) {
    await clock.advance(5);
    longestMs = Math.max(longestMs, clock.now() - last.atMs);
    const count = checkers.records.acknowledgements;
    if (count > last.count) last = { atMs: clock.now(), count };
  }
  return longestMs;
}

function cut(from: string, to: string, overs: readonly string[] = INTERCONNECTS): () => void {
  const change = (count: 1 | -1): void => {
    for (const over of overs) {
      cluster.network.addCut(from, to, over, count);
      cluster.network.addCut(to, from, over, count);
    }
  };
  change(1);
  return () => change(-1);
}

function start(setting: Partial<Setting> = {}, trace: ((line: string) => void) | null = null) {
  cluster = new Cluster({
    seed: 1,
    clockRates: [1, 1, 1],
    groups: [{ name: 'g', paths: [], target: {}, mirror: true }],
    compactEvery: 2_000,
    leaseMs,
    pulse: true,
    defaults: true,
    thinkMs: 10,
    ...setting,
  });
  cluster.score.trace = trace;
  startChecked(cluster);
}

/** node1 serves, and both legs are current. */
async function boot(...options: Parameters<typeof start>): Promise<void> {
  start(...options);
  await healed();
  await servedBy('node1');
  await cluster.clock.advance(2_000);
}

/** From now on, a kill, a restart or a move fails the test. */
async function bootAndForbidHarm(setting: Partial<Setting> = {}): Promise<void> {
  await boot(setting);
  cluster.checkers.harm.isWatching = true;
}

/** What `status` on node3 says about the legs. */
function legsText(): string {
  const [status] = clusterStatus(node(3).runtime, '').groups[0]?.mirrors ?? [];
  return status === undefined ? '' : mirrorText(status);
}

function setParameters(
  parameters: Readonly<Record<string, string | boolean | readonly string[]>>,
): Promise<void> {
  const { definition, revision } = assertDefined(leader().driver.replica.state.groups['g'], 'g');
  const resources = definition.resources.map((each) =>
    each.type === 'mirror' ? { ...each, parameters: { ...each.parameters, ...parameters } } : each,
  );
  const changed = { definition: { ...definition, resources }, expectedRevision: revision };
  return submit({ kind: 'define-group', ...changed, inPlace: true, by });
}

/** Returns when a new pairing has made both legs current. */
async function pairedAgain(cause: () => unknown, limitMs?: number): Promise<void> {
  const before = lines('mirror-synced').length;
  await cause();
  await until(() => lines('mirror-synced').length > before, limitMs);
  await healed();
}

describe('a planned step copies nothing that both legs have:', () => {
  it.each<[string, () => Promise<unknown>]>([
    [
      'a move',
      () =>
        submit({
          kind: 'release',
          group: 'g',
          expectedEpoch: mirror().checker.takenBy,
          to: 'node2',
          reason: 'move',
          by,
        }),
    ],
    [
      'a stop and a start',
      async () => {
        await setMode('standby');
        await until(() => mirror().on('node1')?.stack === null);
        await setMode('online');
      },
    ],
    ["a graceful end of the standby's daemon", async () => void node(2).shutDaemonDown(1_000)],
  ])('%s', async (_, step) => {
    await boot();
    client().stop();
    await cluster.clock.advance(100);
    const { mark } = assertDefined(committed(), 'the record');
    expect(
      mirror()
        .on('node1')
        ?.stack?.writtenSince(mark ?? 0).length,
    ).toBeGreaterThan(10);
    await step();
    const copying = () =>
      LEG_NODES.map((name) => mirror().on(name)?.stack?.pair.loaded).find(
        (each) => each?.table === 'copying',
      );
    expect(await cluster.clock.until(() => copying() !== undefined, 20_000, 1), story()).toBe(true);
    // The era metadata, and the superblock that a mount writes.
    expect(copying()?.uncopied.size).toBeLessThanOrEqual(2);
    await healed();
  });
});

describe('an image from before the eras began again', () => {
  async function takeImagesAndFormat(): Promise<void> {
    await boot();
    for (let times = 0; times < 3; times += 1) await pairedAgain(() => strike('export-killed'));
    const { era = 0 } = mirror().disk('node1').metadata ?? {};
    for (const name of LEG_NODES) mirror().takeImage(name);
    await pairedAgain(async () => {
      const repair = strike('leg-fails');
      await servedBy('node2');
      repair?.();
    });
    await pairedAgain(() => strike('export-killed'));
    expect(committed()?.mark).toBeLessThan(era);
  }

  it('gets a full copy on the standby', async () => {
    await takeImagesAndFormat();
    await pairedAgain(() => {
      node(1).powerOff();
      expect(mirror().restoreImage('node1')).toBe(true);
      node(1).powerOn();
    });
    node(2).powerOff();
    await servedBy('node1');
  });

  it('does not serve on the preferred node of a stopped group, and `status` calls it stale', async () => {
    await takeImagesAndFormat();
    await setMode('standby');
    await until(() => mirror().on('node2')?.stack === null);
    node(1).powerOff();
    expect(mirror().restoreImage('node1')).toBe(true);
    node(1).powerOn();
    await until(() => /^node1 stale, node2 current.*MIRROR_LEG_ROLLED_BACK/.test(legsText()));
    // No copy begins, because the operator may be about to restore the other leg too.
    await cluster.clock.advance(10_000);
    expect(mirror().on('node2')?.stack).toBeNull();
    await setMode('online');
    await servedBy('node2');
    await healed();
    await until(() => legsText().startsWith('node1 current, node2 current'));
  });
});

describe('an image of the only current leg, restored while its group is stopped', () => {
  it.each([
    [
      'is not copied to the standby',
      () => (cluster.sabotage as Set<string>).delete('export-refuses'),
    ],
    ['does not serve', () => setMode('online')],
  ] as const)('%s', async (_, act) => {
    await boot();
    const disk = mirror().disk('node1');
    const { generation } = disk;
    (cluster.sabotage as Set<string>).add('export-refuses');
    strike('export-killed');
    await until(() => (committed()?.generation?.count ?? 0) > (generation?.count ?? 0));
    await setMode('standby');
    await until(() => lines('released').length > 0 && (committed()?.pairings ?? 0) > 3);
    await until(() => mirror().on('node1')?.link === null);
    await cluster.clock.advance(100);
    expect(mirror().on('node1')?.stack).not.toBeNull();
    const stoppedMs = cluster.clock.now();
    const { generation: newest } = disk;
    disk.generation = generation;
    await act();
    await until(() => /^node1 stale, node2 stale.*MIRROR_LEG_ROLLED_BACK/.test(legsText()));
    await cluster.clock.advance(10_000);
    expect([mirror().on('node1')?.stack, disk.generation]).toEqual([null, generation]);
    expect(committed()?.legs['node2']?.state).toBe('stale');
    expect(client().servedMs).toBeLessThanOrEqual(stoppedMs);

    // The first blocks of the newer image are back, and the daemon remembers nothing.
    disk.generation = newest;
    (cluster.sabotage as Set<string>).delete('export-refuses');
    node(1).killDaemon();
    node(1).start();
    await until(() => cluster.leader() !== null);
    await setMode('online');
    await cluster.clock.advance(20_000);
    expect([mirror().on('node1')?.stack, disk.generation]).toEqual([null, newest]);
    expect(client().servedMs).toBeLessThanOrEqual(stoppedMs);
  });
});

it('a takeover commits a generation at once', async () => {
  await boot();
  const before = committed()?.generation;
  node(1).powerOff();
  await servedBy('node2');
  await until(() => committed()?.generation?.count !== before?.count, 1_000);
});

it('a stale leg stays stale while no link can be made', async () => {
  await bootAndForbidHarm();
  (cluster.sabotage as Set<string>).add('export-refuses');
  strike('export-killed');
  await until(() => (committed()?.pairings ?? 0) > 3);
  expect(committed()?.legs['node2']?.state).toBe('stale');
  (cluster.sabotage as Set<string>).delete('export-refuses');
  await healed();
});

describe('the command before-copy', () => {
  /** The state of the leg at each run. */
  let runs: (string | undefined)[];

  async function bootWithCommand(work: () => Promise<unknown> = async () => {}): Promise<void> {
    await bootAndForbidHarm();
    await setParameters({ 'before-copy': ['/bin/snapshot'] });
    runs = [];
    mirror().beforeCopy = async ({ environment }) => {
      expect(environment).toMatchObject({ HOLDFAST_NODE: 'node2', HOLDFAST_SOURCE: 'node1' });
      runs.push(committed()?.legs['node2']?.state);
      await work();
    };
  }

  it('runs once for each time that the leg is stale, and never on a half-copied leg', async () => {
    await bootWithCommand();
    await pairedAgain(async () => {
      const endThrottle = mirror().throttleCopies();
      strike('export-killed');
      await until(() => committed()?.legs['node2']?.state === 'incomplete');
      strike('export-killed');
      endThrottle();
    });
    expect(runs).toEqual(['stale']);
    await pairedAgain(() => strike('export-killed'));
    expect(runs).toEqual(['stale', 'stale']);
  });

  it('holds the copy back while it fails, and an alert says so', async () => {
    await bootWithCommand(() =>
      Promise.reject(new HoldfastError('MIRROR_BEFORE_COPY_FAILED', { detail: 'full' })),
    );
    strike('export-killed');
    await until(() => runs.length === 3, 30_000);
    expect(legsText()).toBe(
      'node1 current, node2 stale; no copy, because node2 has MIRROR_BEFORE_COPY_FAILED: full',
    );
    expect(clusterStatus(node(3).runtime, '').verdict.line).toContain('MIRROR_BEFORE_COPY_FAILED');
    mirror().beforeCopy = async () => {};
    await healed();
  });

  it('is named if it takes long', async () => {
    await bootWithCommand(() => cluster.clock.after(40_000));
    strike('export-killed');
    await until(() => /MIRROR_COPY_DELAYED.*before-copy still runs/.test(legsText()), 25_000);
    await healed(25_000);
    expect(runs).toEqual(['stale']);
  });
});

describe('the data', () => {
  const [first = '', second = ''] = INTERCONNECTS;

  it('stay on one interconnect while it works, also after the standby has lost its power', async () => {
    await bootAndForbidHarm();
    for (const fault of ['export-killed', 'standby-power-loss', 'export-killed']) {
      await pairedAgain(async () => {
        const end = strike(fault);
        await cluster.clock.advance(end ? 1_000 : 0);
        end?.();
      });
      expect(mirror().on('node1')?.link?.options.over).toBe(first);
    }
  });

  it('take the preferred interconnect whenever it works at a pairing, and `status` shows it', async () => {
    await bootAndForbidHarm();
    await setParameters({ interconnect: second });
    const shows = (text: string) =>
      until(() => legsText() === `node1 current, node2 current; ${text}`);
    await shows(`over ${first}, although ${second} is preferred`);
    await pairedAgain(() => strike('export-killed'));
    await shows(`over ${second}`);
    const mend = cut('node1', 'node2', [second]);
    await shows(`over ${first}, although ${second} is preferred`);
    mend();
    await cluster.clock.advance(5_000);
    await pairedAgain(() => strike('export-killed'));
    await shows(`over ${second}`);
  });
});

describe('a new mirror', () => {
  it('serves from its first leg, copies all of it, and then has two current legs', async () => {
    start();
    const reports = () => node(1).runtime.mirrors.reports();
    await until(() => reports().some(({ copy }) => (copy?.doneBytes ?? 0) > 0));
    expect(reports()[0]?.copy?.totalBytes).toBeGreaterThan(25 * MIB);
    expect(committed()?.legs['node2']?.state).toBe('incomplete');
    await until(() => reports()[0]?.copy === undefined);
    expect(committed()?.legs['node2']?.state).toBe('current');
    await healed();
    await servedBy('node1');
    expect(reports()).toEqual([]);
    expect(lines('mirror-synced')).toHaveLength(1);
  });

  it('leaves its secret in no trace and no log, and the trace replays', async () => {
    const trace: string[] = [];
    await boot({ thinkMs: 200 }, (line) => trace.push(line));
    node(1).powerOff();
    await servedBy('node2');
    node(1).powerOn();
    await healed();
    const secrets = [...mirror().secrets];
    expect(secrets).toHaveLength(2);
    expect(trace.filter((line) => secrets.some((secret) => line.includes(secret)))).toEqual([]);
    expect(replayed(trace).steps).toBeGreaterThan(300);
  });
});

describe('the encryption', () => {
  const status = () => clusterStatus(node(3).runtime, '');
  const isEncrypted = () => committed()?.pairing?.isEncrypted === true;

  it('is on by default, and an edit turns it off and on while the group serves', async () => {
    await bootAndForbidHarm();
    expect(isEncrypted()).toBe(true);
    await pairedAgain(() => setParameters({ encrypt: false }));
    expect(isEncrypted()).toBe(false);
    expect(legsText()).toContain('in clear text over');
    await pairedAgain(() => setParameters({ encrypt: true }), 30_000);
    expect(isEncrypted()).toBe(true);
    expect(legsText()).not.toContain('clear text');
    await servedBy('node1');
  });

  it('replaces no working link while its packets do not pass, and raises an alert', async () => {
    await bootAndForbidHarm();
    await pairedAgain(() => setParameters({ encrypt: false }));
    const pairing = committed()?.pairing;
    mirror().blocksEncryption = true;
    await setParameters({ encrypt: true });
    await cluster.clock.advance(30_000);
    expect(committed()?.pairing).toEqual(pairing);
    expect(JSON.stringify(status().verdict)).toMatch(
      /still mirrored in clear text.*ENCRYPTION_BLOCKED/,
    );
    await pairedAgain(() => {
      mirror().blocksEncryption = false;
    });
    expect(isEncrypted()).toBe(true);
    await cluster.clock.advance(1_000);
    expect(JSON.stringify(status().verdict)).not.toContain('clear text');
  });

  it('never falls back to clear text', async () => {
    await bootAndForbidHarm();
    mirror().blocksEncryption = true;
    strike('export-killed');
    await cluster.clock.advance(120_000);
    expect(legsText()).toContain('MIRROR_LINK_FAILED');
    expect(mirror().on('node1')?.link).toBeNull();
    await servedBy('node1');
  });
});

it('a server with an incomplete leg that boots first, and is cut off, leaves the witness to the other', async () => {
  await boot(WITH_WITNESS);
  mirror().askForFullCopy(node(2));
  mirror().throttleCopies();
  await until(() => committed()?.legs['node2']?.state === 'incomplete');
  await cluster.clock.advance(1_000);
  for (const number of [1, 2]) node(number).powerOff();
  cut('node1', 'node2');
  node(2).powerOn();
  await cluster.clock.advance(3_000);
  node(1).powerOn();
  await servedBy('node1');
});

it.each([1_000, 7_000])(
  'a server with a stale leg leaves the witness to a daemon that comes after %i ms, and is cut off',
  async (awayMs) => {
    await boot(WITH_WITNESS);
    mirror().disk('node2').setTrouble('fails');
    await until(() => committed()?.legs['node2']?.state === 'stale');
    await cluster.clock.advance(1_000);
    void node(1).restartDaemon(awayMs);
    await until(() => node(1).daemon === null);
    await cluster.clock.advance(awayMs - 100);
    cut('node1', 'node2');
    await cluster.clock.advance(60_000);
    await servedBy('node1');
    expect(lines('assigned')).toHaveLength(1);
  },
);

describe.each([
  ['three servers', {}],
  ['two servers and a witness', WITH_WITNESS],
])('with %s', (_, setting) => {
  it('the group fails over, and a short copy heals the leg of the old owner', async () => {
    await boot(setting);
    node(1).powerOff();
    await servedBy('node2', 1_000);
    expect(committed()?.legs['node1']?.state).toBe('stale');
    node(1).powerOn();
    await until(() => mirror().on('node2')?.stack?.pair.loaded.table === 'copying');
    expect(committed()?.mark).not.toBe(null);
    await healed();
    node(2).powerOff();
    await servedBy('node1');
  });

  it('the death of the standby stalls the writes for at most twice the detection', async () => {
    await bootAndForbidHarm(setting);
    node(2).powerOff();
    expect(await longestStallWithin(1_000), story()).toBeLessThanOrEqual(2 * detectionMs);
    expect(mirror().checker.current).toEqual(['node1']);
    node(2).powerOn();
    await healed();
  });

  it('the group starts again after both machines have lost their power', async () => {
    await boot(setting);
    strike('both-lose-power')?.();
    await servedBy('node1');
    await healed();
  });

  it('the group waits for the node that has its only current leg', async () => {
    await boot(setting);
    node(2).powerOff();
    await until(() => mirror().checker.current.length === 1);
    await servedBy('node1');
    node(1).powerOff();
    node(2).powerOn();
    await cluster.clock.advance(3 * leaseMs);
    expect(cluster.running('g')).toEqual([]);
    node(1).powerOn();
    await servedBy('node1');
    await healed();
  });
});

describe('a long copy', () => {
  const copiedBytes = () => (cluster.leader() && committed()?.backlog?.fromBytes) ?? 0;

  async function copyHalf(): Promise<void> {
    start();
    mirror().throttleCopies();
    await until(() => copiedBytes() > 10 * MIB, 40_000);
  }

  /** Returns how much the second copy has to do. */
  async function secondCopy(): Promise<number> {
    const report = () => node(1).runtime.mirrors.reports()[0]?.copy;
    const hasPairedAgain = () => cluster.leader() && committed()?.pairings !== 1;
    await until(() => Boolean(hasPairedAgain() && node(1).daemon && report()), 30_000);
    return report()?.totalBytes ?? 0;
  }

  it.each(['export-killed', 'standby-power-loss', 'power-loss', 'both-lose-power'])(
    'resumes at its checkpoint after %s',
    async (fault) => {
      await copyHalf();
      cluster.clients[0]?.stop();
      const end = strike(fault);
      await cluster.clock.advance(end ? 1_000 : 0);
      end?.();
      expect(await secondCopy(), story()).toBeLessThan(25 * MIB);
      await healed(60_000);
    },
  );
});

describe('the application lives on', () => {
  it.each([
    ['standby-leg-hangs', LINK_STALL_MS + 3 * detectionMs],
    ['standby-leg-fails', 2 * detectionMs],
    ['export-killed', 2 * detectionMs],
  ])('after %s, and stalls for at most %i ms', async (fault, mostMs) => {
    await bootAndForbidHarm();
    const end = strike(fault);
    expect(await longestStallWithin(8_000), story()).toBeLessThanOrEqual(mostMs);
    expect(lines('mirror-alone')).toHaveLength(1);
    end?.();
    await healed();
  });

  it('beside a standby whose disk crawls, and does not stall for it again', async () => {
    await bootAndForbidHarm();
    const end = strike('standby-leg-crawls');
    await until(
      () => lines('mirror-alone').length > 0,
      SLOWEST_PACE.stalls * LINK_STALL_MS + 1_000,
    );
    await servedBy('node1');
    expect(await longestStallWithin(60_000), story()).toBeLessThan(detectionMs);
    end?.();
    await healed();
  });

  it.each([
    ['a restart', 1],
    ['a restart', 2],
    ['a crash', 1],
    ['a crash', 2],
  ])('after %s of the daemon of node%i, and so does the mirror', async (how, number) => {
    await bootAndForbidHarm({ comebackMs: 100 });
    const before = { life: node(number).life, link: mirror().on('node1')?.link };
    if (how === 'a restart') void node(number).restartDaemon(50);
    else {
      node(number).killDaemon();
      cluster.clock.schedule(50, () => node(number).start());
    }
    const stallMs = await longestStallWithin(2 * leaseMs);
    expect(node(number).life).toBe(before.life + 1);
    expect(lines('mirror-alone'), story()).toEqual([]);
    expect(mirror().on('node1')?.link).toBe(before.link);
    // A guardian silences the groups of a daemon that has crashed.
    if (how === 'a restart' || number === 2) expect(stallMs).toBeLessThan(detectionMs);
    await servedBy('node1');
  });

  it('when the daemon of the owner is told to restart while a write is held', async () => {
    await bootAndForbidHarm();
    mirror().on('node2')?.export?.kill();
    const hasLostLink = () => mirror().on('node1')?.link?.isOpen === false;
    expect(await cluster.clock.until(hasLostLink, 1_000, 1), story()).toBe(true);
    void node(1).restartDaemon(1_000);
    expect(await longestStallWithin(2_000), story()).toBeLessThan(2 * detectionMs);
    await healed();
  });

  it('when a thread of a daemon that restarts waits for the standby, without using up the long lease', async () => {
    await bootAndForbidHarm();
    mirror().disk('node2').setTrouble('hangs');
    await cluster.clock.advance(LINK_STALL_MS - 500);
    node(1).hasThreadInStorage = true;
    const before = cluster.history.length;
    void node(1).restartDaemon(1_000);
    await until(() => lines('extended').length > 0);
    const events = cluster.history.slice(before).map(({ event }) => event);
    expect(events.filter((event) => /^(mirror-alone|extended)$/.test(event))).toEqual([
      'mirror-alone',
      'extended',
    ]);
    await servedBy('node1');
  });

  it('while a daemon that restarts takes the steps of each end', async () => {
    await bootAndForbidHarm();
    const { runtime } = node(1);
    const link = mirror().on('node1')?.link;
    let hasLeft = false;
    void prepareRestart(runtime, 10_000).then(async () => {
      await leave(runtime, null);
      hasLeft = true;
    });
    expect(await longestStallWithin(1_000), story()).toBeLessThan(detectionMs);
    expect(hasLeft).toBe(true);
    expect(mirror().on('node1')?.link).toBe(link);
  });

  it('after the death of a standby that leads, and stalls for at most twice the detection', async () => {
    await bootAndForbidHarm();
    leader().runtime.post({ kind: 'transfer', to: 'node2', timeoutMs: 500 });
    await until(() => cluster.leader() === node(2));
    await cluster.clock.advance(detectionMs);
    expect(leader().name).toBe('node2');
    node(2).powerOff();
    expect(await longestStallWithin(2_000), story()).toBeLessThanOrEqual(2 * detectionMs);
  });

  it('without a majority, whose return releases the held writes', async () => {
    await bootAndForbidHarm();
    node(3).powerOff();
    await servedBy('node1');
    node(2).powerOff();
    await cluster.clock.advance(5);
    const acknowledged = cluster.checkers.records.acknowledgements;
    await cluster.clock.advance(3 * leaseMs);
    expect(cluster.checkers.records.acknowledgements).toBe(acknowledged);
    expect(application()?.waitsForDisk).toBe(true);
    node(3).powerOn();
    await servedBy('node1');
    expect(mirror().checker.current).toEqual(['node1']);
  });

  it.each(INTERCONNECTS)('when %s is cut, and the legs pair on the other one', async (over) => {
    await bootAndForbidHarm();
    cut('node1', 'node2', [over]);
    expect(await longestStallWithin(2_000), story()).toBeLessThanOrEqual(4 * detectionMs);
    await healed(3_000);
    expect(mirror().on('node1')?.link?.options.over).not.toBe(over);
  });

  it('when the standby dies under maintenance', async () => {
    await bootAndForbidHarm();
    await submit({ kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'maintenance', by });
    node(2).powerOff();
    expect(await longestStallWithin(1_000), story()).toBeLessThanOrEqual(2 * detectionMs);
  });

  it('when the standby dies while the daemon of the owner restarts', async () => {
    await bootAndForbidHarm();
    void node(1).restartDaemon(300);
    await until(() => node(1).daemon === null);
    node(2).powerOff();
    await servedBy('node1', 2_000);
  });

  it('in a disarm, during which the owner writes alone', async () => {
    await bootAndForbidHarm();
    const arm = strike('disarm');
    await cluster.clock.advance(300);
    expect(mirror().checker.current).toEqual(['node1']);
    arm?.();
    await healed();
  });
});

describe('the group moves', () => {
  it('when the disk of the owner fails', async () => {
    await boot();
    const repair = strike('leg-fails');
    await servedBy('node2');
    repair?.();
    await healed();
  });

  it('when it starts on a disk that fails only its writes', async () => {
    await boot();
    await setMode('standby');
    await until(() => mirror().on('node1')?.stack === null);
    strike('leg-fails-writes');
    await setMode('online');
    await servedBy('node2');
  });

  it('when the disk of the owner hangs for good', async () => {
    await boot({ thinkMs: 200 });
    strike('leg-hangs');
    await servedBy('node2', 120_000);
  });

  it('away from an owner that is cut off, whose held writes fail', async () => {
    await boot();
    const mends = [cut('node1', 'node2'), cut('node1', 'node3')];
    await servedBy('node2');
    for (const mend of mends) mend();
    await healed();
    expect(application()?.isAlive).toBe(false);
  });

  it('back when it cannot start on the new owner, because the copy goes on', async () => {
    await boot();
    node(2).illness.failStart = 'app';
    const expectedEpoch = mirror().checker.takenBy;
    await submit({ kind: 'release', group: 'g', expectedEpoch, to: 'node2', reason: 'move', by });
    await until(() => lines('takeover-failed').length > 0);
    expect(lines('mirror-alone')[0]?.node).toBe('node2');
    await servedBy('node1');
    await healed();
  });
});

describe('a new daemon', () => {
  const DROP = ['commit-alone', 'drop-leg'];
  const COPY = ['ask', 'connect', 'pause', 'copy', 'resume', 'settle', 'mark'];

  /** Kills the daemon of node1 in the middle of the step that follows this one. */
  function crashAfter(task: string): void {
    cluster.score.trace = (line) => {
      if (!line.includes(`\\"task\\":\\"${task}\\"`)) return;
      cluster.score.trace = null;
      cluster.clock.schedule(0.6, () => node(1).killDaemon());
      cluster.clock.schedule(50, () => node(1).start());
    };
  }

  it.each([...DROP, ...COPY])('finishes what its predecessor has begun after %s', async (task) => {
    await bootAndForbidHarm({ comebackMs: 100 });
    const { life } = node(1);
    crashAfter(task);
    strike('export-killed');
    await until(() => node(1).life > life);
    await servedBy('node1', 1_000);
    await healed(5_000);
  });

  it('changes nothing until a majority has confirmed its log', async () => {
    await boot();
    const { export: exported } = assertDefined(mirror().on('node2'), 'a kernel');
    for (const number of [1, 3]) node(number).powerOff();
    exported?.kill();
    node(2).killDaemon();
    node(2).start();
    await cluster.clock.advance(leaseMs);
    expect(mirror().on('node2')?.export).toBe(exported);
    node(3).powerOn();
    await servedBy('node2');
  });
});

describe('an operator', () => {
  const request = { group: 'g', resource: null } as const;

  it('replaces the disk of the standby, which then serves', async () => {
    await boot();
    node(2).powerOff();
    mirror().swapDisk('node2');
    node(2).powerOn();
    await cluster.clock.advance(2_000);
    await finish(operator().replace({ ...request, node: 'node2', device: null }, by));
    await healed();
    node(1).powerOff();
    await servedBy('node2');
  });

  it('deletes a mirror, and creates one with its name on new disks', async () => {
    start();
    // The checkers would miss its records on the new disks.
    client().stop();
    await healed();
    await setMode('standby');
    await until(() => cluster.owner('g') === null);
    await cluster.clock.advance(2_000);
    for (const name of LEG_NODES) mirror().swapDisk(name);
    await setMode('online');
    await cluster.clock.advance(10_000);
    expect(cluster.running('g')).toEqual([]);
    await finish(operator().delete({ ...request, yes: true }, by));
    const creation = { ...request, source: null, oneLeg: false, maintenance: false, dryRun: false };
    await finish(operator().create(creation, by));
    await until(() => cluster.running('g').length === 1);
    await healed();
  });

  it('compares the legs, and finds a region that differs', async () => {
    await boot();
    mirror().disk('node2').put(20, { epoch: 0, records: [] });
    const compare = (begins: boolean) =>
      finish(
        node(3).runtime.questions.ask('node1', {
          kind: 'mirror-compare',
          ...mirror().name,
          begins,
        }),
      );
    await compare(true);
    await cluster.clock.advance(100);
    expect((await compare(false)).comparison).toMatchObject({
      state: 'complete',
      differingRegions: 1,
      firstDifference: 20 * MIB,
    });
  });
});

describe('a node refuses', () => {
  const ask = <Q extends Question>(question: Q) =>
    finish(node(3).runtime.questions.ask('node2', question));
  const request = { kind: 'mirror-export', over: 'ic1', secret: 's'.repeat(64) } as const;

  it('to export a current leg, or a mirror that the log does not know', async () => {
    await bootAndForbidHarm();
    const { link } = assertDefined(mirror().on('node1'), 'a kernel');
    expect(await ask({ ...request, ...mirror().name })).toMatchObject({
      offer: null,
      problem: { code: 'MIRROR_BUSY' },
    });
    const { problem } = await ask({ ...request, group: 'g', resource: 'other' });
    expect(problem?.code).toBe('MIRROR_NOT_CREATED');
    expect(link?.isOpen).toBe(true);
  });

  it('the label of a new mirror while the stack of the deleted one exists', async () => {
    await boot();
    node(1).powerOff();
    await servedBy('node2');
    await setMode('standby');
    await until(() => cluster.owner('g') === null);
    const { disk } = assertDefined(mirror().on('node2')?.stack, 'a stack').pair.options;
    const label = { ...assertDefined(disk.label, 'a label'), mirror: 'new', leg: 'new' };
    disk.setTrouble('hangs');
    await finish(operator().delete({ group: 'g', resource: null, yes: true }, by));
    const { problem } = await ask({
      kind: 'mirror-label',
      ...mirror().name,
      device: '/dev/new',
      label,
    });
    expect(problem?.detail).toBe('the maps of a deleted mirror still exist');
    disk.setTrouble('none');
    await until(() => mirror().on('node2')?.stack === null);
  });

  it('a new label for a leg', async () => {
    await boot();
    const label = { ...assertDefined(mirror().disk('node2').label, 'a label'), leg: 'other' };
    const { problem } = await ask({ kind: 'mirror-label', ...mirror().name, device: null, label });
    expect(problem?.code).toBe('MIRROR_DISK_IS_LEG');
  });
});

describe('nothing stays in the kernel', () => {
  const NOTHING = { stack: null, link: null, export: null };

  it('of an owner whose daemon stops gracefully', async () => {
    await boot();
    void node(1).shutDaemonDown(60_000);
    await servedBy('node2');
    await until(() => node(1).daemon === null, 1_000);
    expect(mirror().on('node1')).toEqual(NOTHING);
  });

  it('after all daemons have stopped gracefully', async () => {
    await boot();
    for (const machine of cluster.machines) void machine.shutDaemonDown(60_000);
    await until(() => cluster.machines.every(({ daemon }) => daemon === null));
    for (const name of LEG_NODES)
      expect(mirror().on(name)).toMatchObject({ stack: null, link: null });
    expect(mirror().exports.filter(({ isRunning }) => isRunning)).toEqual([]);
  });

  it('of a group that is deleted', async () => {
    await boot();
    await setMode('standby');
    await until(() => cluster.owner('g') === null);
    await submit({ kind: 'delete-group', group: 'g', by });
    await cluster.clock.advance(2_000);
    for (const name of LEG_NODES) expect(mirror().on(name)).toEqual(NOTHING);
  });

  describe('of a node whose daemon was down', () => {
    async function killDaemonAndStopGroup(number: number): Promise<void> {
      await boot();
      node(number).killDaemon();
      await servedBy(number === 1 ? 'node2' : 'node1');
      await until(() => cluster.leader() !== null);
      await setMode('standby');
      await until(() => cluster.owner('g') === null);
    }
    const deleteMirror = () =>
      finish(operator().delete({ group: 'g', resource: null, yes: true }, by));

    /** The node with the only current leg keeps its stack while the group is down. */
    async function leaveIdleStackOnNode1(): Promise<void> {
      await boot();
      mirror().disk('node2').setTrouble('fails');
      await until(() => mirror().checker.current.length === 1);
      await setMode('standby');
      await until(() => cluster.owner('g') === null);
      node(1).killDaemon();
      await until(() => cluster.leader() !== null);
    }

    async function startAndExpectNothing(number: number): Promise<void> {
      const { name } = node(number);
      expect(mirror().on(name)).not.toEqual(NOTHING);
      node(number).start();
      await cluster.clock.advance(5_000);
      expect(mirror().on(name)).toEqual(NOTHING);
    }

    it.each([1, 2])('while the mirror was deleted (node%i)', async (number) => {
      await killDaemonAndStopGroup(number);
      await deleteMirror();
      await startAndExpectNothing(number);
    });

    it.each([1, 2])('while the group was deleted (node%i)', async (number) => {
      await killDaemonAndStopGroup(number);
      await cluster.clock.advance(2 * leaseMs);
      await submit({ kind: 'delete-group', group: 'g', by });
      await startAndExpectNothing(number);
    });

    it('whose disk has failed meanwhile, and the log gets no entries about it', async () => {
      await leaveIdleStackOnNode1();
      await deleteMirror();
      mirror().disk('node1').setTrouble('fails');
      await startAndExpectNothing(1);
      const { commitIndex } = leader().driver.raft;
      await cluster.clock.advance(2_000);
      expect(leader().driver.raft.commitIndex).toBe(commitIndex);
    });

    it('but a stack stays while its device is open', async () => {
      await leaveIdleStackOnNode1();
      await deleteMirror();
      const kernel = assertDefined(node(1).kernel, 'a kernel');
      const { stack } = mirror().inKernel(kernel);
      const mount = new MirrorMount(stack, 0);
      kernel.mount('g', mount);
      node(1).start();
      await cluster.clock.advance(5_000);
      expect(mirror().inKernel(kernel).stack).toBe(stack);
      mount.unmount(() => undefined);
      await until(() => mirror().inKernel(kernel).stack === null);
    });
  });
});

it('a source that fails its reads for a moment delays the copy only by seconds', async () => {
  start();
  const stack = () => mirror().on('node1')?.stack?.facts(false);
  await until(() => stack()?.table === 'copying');
  mirror().disk('node1').setTrouble('fails-reads');
  await until(
    () => node(1).runtime.mirrors.reports()[0]?.problem?.code === 'MIRROR_LEG_UNREADABLE',
  );
  mirror().disk('node1').setTrouble('none');
  await healed();
});

it('a standby reports a disk that keeps hanging, and gets its copy when that disk answers', async () => {
  await bootAndForbidHarm();
  mirror().disk('node2').setTrouble('hangs');
  await until(() => node(2).runtime.mirrors.reports()[0]?.problem?.code === 'MIRROR_LEG_HANGS');
  mirror().disk('node2').setTrouble('none');
  await healed();
});

it('starts on the other node if the disk of the first one crawls', async () => {
  await boot();
  await setMode('standby');
  await until(() => mirror().on('node1')?.stack === null);
  mirror().disk('node1').setTrouble('crawls');
  await setMode('online');
  await servedBy('node2');
  expect(JSON.stringify(lines('takeover-failed'))).toContain('MIRROR_LEG_SLOW');
});

describe('a wrong disk', () => {
  it('gets no write, and the copy begins when the leg is back', async () => {
    await bootAndForbidHarm();
    node(2).powerOff();
    await until(() => mirror().checker.current.length === 1);
    const putBack = mirror().swapDisk('node2');
    node(2).powerOn();
    const problemOn = (number: number) => node(number).runtime.mirrors.reports()[0]?.problem?.code;
    await until(() => node(2).daemon !== null && problemOn(2) === 'MIRROR_WRONG_DISK');
    // The owner must not seem to have the same problem.
    await until(() => problemOn(1) === 'MIRROR_BUSY');
    expect(mirror().disk('node2').metadata).toBe(null);
    putBack();
    await healed();
  });

  it('does not serve, and does not make the other leg stale', async () => {
    await boot();
    for (const number of [1, 2]) node(number).powerOff();
    mirror().disk('node1').label = null;
    node(1).powerOn();
    await cluster.clock.advance(2 * leaseMs);
    expect(cluster.running('g')).toEqual([]);
    expect(mirror().checker.current).toEqual(LEG_NODES);
    node(2).powerOn();
    await servedBy('node2');
  });
});

it('after a recovery, nothing serves until an operator trusts a leg', async () => {
  await boot();
  await submit({ kind: 'recover', survivors: ['node1', 'node2', 'node3'], epochJump: 100, by });
  await submit({ kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'online', by });
  await cluster.clock.advance(1_000);
  expect(await longestStallWithin(3 * leaseMs), story()).toBeGreaterThanOrEqual(3 * leaseMs);
  const { id, version, legBytes, blockBytes, legs } = assertDefined(committed(), 'the record');
  await submit({
    kind: 'mirror-trust',
    ...mirror().name,
    node: 'node2',
    id,
    version,
    lineage: 'new',
    legBytes,
    blockBytes,
    legId: legs['node2']?.id ?? '',
    peerLegId: null,
    mayBeIncomplete: false,
    by,
  });
  await servedBy('node2');
  await healed();
});
