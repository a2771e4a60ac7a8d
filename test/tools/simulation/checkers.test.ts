/** Each checker of the simulation reports what it is there for, and nothing else. */

import { describe, expect, it } from 'vitest';
import { emptyState, type HistoryEntry } from '../../../src/cluster/state.ts';
import { firstTiming } from '../../../src/cluster/timing.ts';
import { packKey } from '../../../src/fencing/protocol/key.ts';
import { QUORATE } from '../../operator/server/fake-daemon.ts';
import { TIMEOUTS } from '../../planner/a-plan.ts';
import { whyUnsettled } from './checkers/configuration.ts';
import { whyUnfollowed } from './checkers/edits.ts';
import { checkHolders } from './checkers/holders.ts';
import { Checkers } from './checkers/index.ts';
import { JournalChecker } from './checkers/journals.ts';
import { EMPTY, LineChecker } from './checkers/lines.ts';
import { checkReplacement } from './checkers/replacement.ts';
import { groupOf } from './definitions.ts';

function bench() {
  const told: string[] = [];
  const report = (rule: string, node: string, words: string): void => {
    told.push(`${rule}: ${node}: ${words}`);
  };
  return { told, report, checkers: new Checkers(report, { leaseMs: 360, teardownMs: 50 }) };
}

const ASSIGNED: HistoryEntry = {
  index: 1,
  group: 'g',
  epoch: 5,
  event: 'assigned',
  node: 'node1',
  from: null,
  reason: 'failover',
  evidence: { kind: 'silence', observer: 'node2', perInterconnectMs: {}, detail: '' },
  timings: [],
  detail: '',
};

it('more epochs than one fault may cost', () => {
  const { told, checkers } = bench();
  const assign = (count: number, now: number) => {
    for (let at = 0; at < count; at += 1) checkers.epochs.committed(ASSIGNED, { now, nodes: 3 });
  };
  assign(12, 0);
  checkers.epochs.newCause();
  assign(12, 1_000);
  assign(12, 61_000);
  expect(told).toEqual([]);
  assign(1, 62_000);
  expect(told).toEqual(['few epochs: node1: g has had 13 epochs in a minute, without a new fault']);
});

it('a client that is refused, or that waits for an earlier owner', () => {
  const { told, checkers } = bench();
  const client = { group: 'g', openedMs: 0, reachableMs: 1_000, succeededMs: 2_000 };
  checkers.clients.waits(client, 3_000);
  checkers.clients.waits({ ...client, reachableMs: 999 }, 9_000);
  checkers.clients.waits({ ...client, succeededMs: null }, 9_000);
  expect(told).toEqual([]);
  checkers.clients.waits(client, 3_001);
  checkers.clients.refused('g', 'node2');
  expect(told).toEqual([
    'no hung client: world: a client of g waits for an earlier owner',
    'no refused client: node2: it has refused a client of g',
  ]);
});

it('answers that the clients, the planner or the next failover refute', () => {
  const {
    told,
    checkers: { answers },
  } = bench();
  answers.judgeServed([QUORATE], 0);
  answers.served('ledger', 'node2');
  answers.judgeServed([QUORATE], 1_000);
  answers.judgePlan({ g: 'node1' }, 'g', 'node1');
  expect(told).toEqual([]);
  answers.served('ledger', 'node1');
  answers.judgeServed([QUORATE], 2_000);
  answers.judgeWhy(QUORATE, {
    state: emptyState,
    view: { self: 'node3', nodes: {}, hears: [] },
    timeouts: TIMEOUTS,
    wallMs: 0,
  });
  answers.judgePlan({ g: 'node1' }, 'g', 'node2');
  expect(told).toEqual([
    'served is true: node3: node2 has not answered for ledger since 1000',
    'why is true: node3: node3 cannot take ledger: UNKNOWN_GROUP',
    'plan is true: world: g went to node2, not to node1',
  ]);
});

it('a configuration that is not what the roles say, and a member that does not go', () => {
  const configuration = { voters: ['b', 'a', 'witness:1'], outgoing: [], learners: ['c'] };
  const leader = { configuration, configurationIndex: 4, commitIndex: 4 };
  const roles = { a: { role: 'voter' }, b: { role: 'voter' }, c: { role: 'learner' } } as const;
  expect(whyUnsettled(leader, roles)).toBeNull();
  expect(whyUnsettled({ ...leader, commitIndex: 3 }, roles)).toBe('a change is under way');
  expect(whyUnsettled(leader, { ...roles, c: { role: 'leaving' } })).toBe('c did not go');
  expect(whyUnsettled(leader, { ...roles, c: { role: 'voter' } })).toBe(
    'voters a b; learners c, and not voters a b c; learners ',
  );
});

it('two groups with one claim, also in a pending definition', () => {
  const { told, checkers } = bench();
  const defined = (name: string, address: string) =>
    groupOf({ name, paths: ['a'], target: {} }, { preferred: [], nodes: [], address });
  const g = defined('g', '10.3.0.1');
  const h = { definition: defined('h', '10.3.0.2'), pending: null };
  checkers.claims.committed([{ definition: g, pending: { definition: g } }, h]);
  expect(told).toEqual([]);
  checkers.claims.committed([
    { definition: g, pending: null },
    { ...h, pending: { definition: { ...g, group: 'h' } } },
  ]);
  expect(told).toEqual(
    ['disk naa.g', 'filesystem /srv/g', 'floating-ip 10.3.0.1'].map(
      (claim) => `a thing belongs to one group: log: g and h: ${claim}`,
    ),
  );
});

describe('ownership', () => {
  it('two nodes that differ only in the names that were used', () => {
    const { told, checkers } = bench();
    checkers.ownership.state('node1', 7, emptyState);
    checkers.ownership.state('node2', 7, { ...emptyState, usedNames: ['node9'] });
    expect(told).toEqual(['one state: node2: differs after entry 7']);
  });

  it('an epoch that is given out twice, or does not grow', () => {
    const { told, checkers } = bench();
    checkers.ownership.assigned('node1', ASSIGNED, 4);
    checkers.ownership.assigned('node2', ASSIGNED, 4);
    expect(told).toEqual([]);
    checkers.ownership.assigned('node3', { ...ASSIGNED, node: 'node2' }, 5);
    expect(told).toEqual([
      'one owner per epoch: node3: epoch 5: g on node1 and g on node2',
      'epochs grow: node3: epoch 5 after 5',
    ]);
  });

  it('two nodes that differ after the same entry', () => {
    const { told, checkers } = bench();
    checkers.ownership.state('node1', 7, emptyState);
    checkers.ownership.state('node2', 7, { ...emptyState, lastEpoch: 1 });
    expect(told).toEqual(['one state: node2: differs after entry 7']);
  });
});

describe('the disk', () => {
  it('a takeover by a second machine with the same initiator name', () => {
    const { told, checkers } = bench();
    for (const host of ['node1', 'node1', 'node2']) checkers.twins.taken('g', host, 'iqn.a');
    checkers.twins.taken('g', 'node3', 'iqn.b');
    expect(told).toEqual(['no takeover from a twin: node2: node1 also took g as iqn.a']);
  });

  it('a write of an older epoch after a newer takeover returned', () => {
    const { told, checkers } = bench();
    const disk = { name: 'g', takenBy: 4, unfencedSince: null };
    checkers.lateWrites.landed(disk, 'node1:a', 4);
    expect(told).toEqual([]);
    checkers.lateWrites.landed({ ...disk, takenBy: 5 }, 'node1:a', 4);
    expect(told.join()).toMatch('a write of epoch 4 lands after epoch 5 has the disk');
  });

  it('nothing while a volatile reservation is lost and not taken again', () => {
    const { told, checkers } = bench();
    checkers.lateWrites.landed({ name: 'g', takenBy: 5, unfencedSince: 1 }, 'node1:a', 4);
    expect(told).toEqual([]);
  });

  it('two hosts with the file system mounted that can both write', () => {
    const { told, checkers } = bench();
    const holder = { host: 'node1', canWrite: true };
    checkers.mounts.judge('g', [holder, { host: 'node2', canWrite: false }]);
    expect(told).toEqual([]);
    checkers.mounts.judge('g', [holder, { host: 'node2', canWrite: true }]);
    expect(told.splice(0).join()).toMatch('one writer: node1 and node2');
    checkers.mounts.opened('g', 'node1', 5, 5);
    expect(told).toEqual([]);
    checkers.mounts.opened('g', 'node1', 6, 5);
    expect(told.join()).toMatch('fenced before it is mounted: node1');
  });

  it('an acknowledged record that the next owner does not read', () => {
    const { told, checkers } = bench();
    for (const record of ['g#1', 'g#2']) checkers.records.acknowledged('g', record);
    checkers.records.mounted('g', 'node2', ['g#1', 'g#2', 'g#3']);
    expect(told).toEqual([]);
    checkers.records.mounted('g', 'node2', ['g#1', 'g#3']);
    expect(told.join()).toMatch('1 acknowledged records are gone: g#2');
  });

  it("a stranger's key that is gone after a command of ours", () => {
    const { told, checkers } = bench();
    checkers.strangers.judge('g', 'node1:a', 'register', true);
    expect(told).toEqual([]);
    checkers.strangers.judge('g', 'node1:a', 'preempt', false);
    expect(told.join()).toMatch('preempt took its key off g');
  });

  it('an owner that does not hold it in calm weather', () => {
    const { told, checkers } = bench();
    const holder = { nexus: 'node1:a', key: packKey({ tag: 1, node: 1, epoch: 5 }) };
    const held = { group: 'g', owner: 'node1', epoch: 5, holder };
    checkers.reservations.judge(held);
    expect(told).toEqual([]);
    checkers.reservations.judge({ ...held, epoch: 6 });
    checkers.reservations.judge({ ...held, owner: 'node2' });
    checkers.reservations.judge({ ...held, holder: null });
    expect(told).toHaveLength(3);
  });

  it('an older key of which the status does not tell', () => {
    const { told, checkers } = bench();
    const keys = [5, 4].map((epoch) => packKey({ tag: 1, node: 1, epoch }));
    const held = { group: 'g', owner: 'node1', epoch: 5 };
    const alert = { level: 'warning', kind: 'group', name: 'g', command: '' } as const;
    const judge = (found: bigint[], text: string) =>
      checkers.reservations.judgeOlderKeys(held, found, () => [{ ...alert, text }]);
    judge(keys.slice(0, 1), 'g is in maintenance');
    judge(keys, 'disk of g is degraded: KEY_SURVIVES_PREEMPT');
    expect(told).toEqual([]);
    judge(keys, 'g is in maintenance');
    expect(told).toHaveLength(1);
  });
});

const awake = (host: string) => ({ host, isExcused: false });

describe('placement', () => {
  const line = (index: number, rest: Partial<HistoryEntry>): HistoryEntry => {
    return { ...ASSIGNED, index, node: null, ...rest };
  };
  const failed = { event: 'takeover-failed', node: 'node1', detail: 'USER_UNKNOWN: db' } as const;

  it('a try where the group cannot start, unless something has changed since', () => {
    const { told, checkers } = bench();
    const { placement } = checkers;
    placement.told([line(1, failed), line(2, { node: 'node2' })]);
    placement.told([line(3, { event: 'serving', node: 'node2' }), line(4, { node: 'node1' })]);
    expect(told).toEqual([]);
    placement.told([line(5, failed), line(6, { node: 'node1' })]);
    placement.told([line(6, { node: 'node1' })]);
    expect(told).toEqual(['no hopeless try: node1: g in epoch 5, where it cannot start']);
  });

  it('a move under maintenance, but no failover', () => {
    const { told, checkers } = bench();
    const { placement } = checkers;
    const mode = { event: 'mode', group: null, detail: 'maintenance, by op' } as const;
    placement.told([line(1, mode), line(2, { from: 'node1', node: 'node2' })]);
    expect(told).toEqual([]);
    placement.told([line(5, { event: 'released', from: 'node2', node: 'node3' })]);
    expect(told.join()).toMatch('left alone under maintenance: node2: g in epoch 5');
    placement.told([line(6, { ...mode, detail: 'online, by op' }), line(7, { event: 'released' })]);
    expect(told).toHaveLength(1);
  });
});

describe('what clients see', () => {
  it('an address that two hosts answer', () => {
    const { told, checkers } = bench();
    const [first, second] = [awake('node1'), awake('node2')];
    checkers.visible.address('g/ip', [first, { ...second, isExcused: true }]);
    expect(told).toEqual([]);
    checkers.visible.address('g/ip', [first, second]);
    expect(told.join()).toMatch('both answer for g/ip');
  });

  it('an application on two hosts, neither of which was frozen a moment ago', () => {
    const { told, checkers } = bench();
    const steady = awake('node1');
    checkers.visible.application('g/app', [steady, { ...awake('node2'), isExcused: true }]);
    expect(told).toEqual([]);
    checkers.visible.application('g/app', [steady, awake('node2')]);
    expect(told.join()).toMatch('g/app runs on both');
  });

  it('a longest lease that falls while a longer one may run', () => {
    const { told, checkers } = bench();
    checkers.timeouts.applied(firstTiming({ detectionMs: 100, leaseMs: 2_100 }), 0);
    expect(told).toEqual([]);
    checkers.timeouts.applied(
      { ...firstTiming({ detectionMs: 100, leaseMs: 300 }), revision: 2 },
      9_000,
    );
    expect(told.join()).toMatch('one of 2100 ms may run');
  });

  it('a replacement that votes as the earlier machine', () => {
    const told: string[] = [];
    const vote = {
      kind: 'vote-reply',
      from: 'a',
      to: 'b',
      term: 2,
      granted: true,
      quietMs: 0,
    } as const;
    for (const known of ['new', 'old'])
      checkReplacement((rule) => told.push(rule), vote, { own: 'new', known });
    expect(told).toHaveLength(1);
  });

  it('an action after its lease, or without one', () => {
    const { told, checkers } = bench();
    const { lease } = checkers;
    const when = { now: 1_400, isExcused: false, slowMs: 0 };
    const answer = { what: 'answer', group: 'g', epoch: 5 } as const;
    const asked = { from: 'node1', to: 'node2', requestId: 1, incarnation: 3 };
    const answered = {
      ...asked,
      from: 'node2',
      to: 'node1',
      kind: 'lease-round-reply',
      terms: { leaseMs: 360, teardownMs: 50 },
      waits: [],
    } as const;
    const subjects = [['g', 5]] as const;
    lease.asked('node1', { ...asked, kind: 'lease-round', subjects }, 1_000);
    lease.act('node1', answer, { ...when, now: 1_100 });
    expect(told.splice(0).join()).toMatch('without a lease');
    const refused = [{ group: 'g', code: 'STALE_EPOCH', newestEpoch: 6 }];
    lease.answered('node1', { ...answered, refused });
    lease.answered('node1', { ...answered, incarnation: 4, refused: [] });
    lease.act('node1', answer, { ...when, now: 1_100 });
    expect(told.splice(0).join()).toMatch('without a lease');
    lease.answered('node1', { ...answered, refused: [] });
    lease.act('node1', answer, { ...when, now: 1_360 });
    lease.act('node1', { ...answer, what: 'append' }, { ...when, now: 1_410 });
    lease.act('node1', answer, { ...when, isExcused: true });
    expect(told).toEqual([]);
    lease.act('node1', answer, when);
    lease.act('node1', { ...answer, what: 'append' }, { ...when, now: 1_411 });
    expect(told).toHaveLength(2);
  });
});

describe('history', () => {
  it('a service that no line explains, or that another node was given', () => {
    const { told, checkers } = bench();
    checkers.history.served('g', 5, 'node1');
    checkers.history.judge({ ...emptyState, history: [ASSIGNED] });
    expect(told).toEqual([]);
    checkers.history.judge({ ...emptyState, history: [{ ...ASSIGNED, epoch: 6 }] });
    checkers.history.judge({ ...emptyState, history: [{ ...ASSIGNED, node: 'node2' }] });
    checkers.history.judge({ ...emptyState, history: [{ ...ASSIGNED, evidence: null }] });
    expect(told).toEqual([
      'history: node1: g in epoch 5 is missing',
      'history: node1: g in epoch 5 was given to node2',
      'history: node1: g in epoch 5: nobody says why it is there',
    ]);
  });

  it('a timeline with a phase missing', () => {
    const { told, checkers } = bench();
    const serving: HistoryEntry = { ...ASSIGNED, event: 'serving', index: 2 };
    checkers.history.judge({ ...emptyState, history: [ASSIGNED, serving] });
    expect(told).toContain('timeline: node1: g epoch 5: no fence');
  });
});

describe('work on a living cluster', () => {
  it('a new epoch, or a request without an answer since the work began', () => {
    const { told, checkers } = bench();
    const work = {
      beganMs: 100,
      before: 'g/1',
      after: 'g/1',
      clients: [{ group: 'g', missedMs: 99 }],
    };
    checkers.unnoticed.judge(work);
    expect(told).toEqual([]);
    checkers.unnoticed.judge({ ...work, beganMs: 99, after: 'g/2' });
    expect(told).toEqual([
      'nothing moves: world: g/1 to g/2',
      'no answer is missing: world: g at 99',
    ]);
  });
});

it('a kill, a restart, a move and a reset, while only hiccups strike', () => {
  const { told, checkers } = bench();
  const { harm } = checkers;
  const harmAll = (): void => {
    harm.applicationEnded('node1', 'g', 'killed', true);
    harm.applicationEnded('node1', 'g', 'stopped', false);
    harm.committed(ASSIGNED);
    harm.committed({ ...ASSIGNED, event: 'volume-expelled', volume: 'v', detail: 'slow' });
    harm.reset('node1', 'app cannot be brought down');
  };
  harmAll();
  harm.isWatching = true;
  harm.applicationEnded('node1', 'g', 'stopped', true);
  harm.committed({ ...ASSIGNED, event: 'serving' });
  expect(told).toEqual([]);
  harmAll();
  expect(told).toEqual([
    'no needless kill: node1: g/app is killed',
    'no needless restart: node1: g/app has stopped',
    'no needless move: node1: g assigned ',
    'no needless move: node1: v volume-expelled slow',
    'no needless reset: node1: app cannot be brought down',
  ]);
});

describe('volumes', () => {
  const first = { id: 1, previous: EMPTY };
  const second = { id: 2, previous: first };

  it('a second holder of an exclusive right', () => {
    const { told, report } = bench();
    const reader = { host: 'node1', mode: 'shared' } as const;
    const writer = { host: 'node2', mode: 'exclusive' } as const;
    for (const holders of [[writer], [reader, reader], [reader, writer]])
      checkHolders(report, 'one', 'f', holders);
    expect(told).toEqual(['one: node1 and node2: they hold f at once']);
  });

  it('a journal whose owner can write, and a write that lands after the replay', () => {
    const { told, report } = bench();
    const journals = new JournalChecker(report);
    journals.landed('node2:a', 5);
    journals.replays('node1', { epoch: 5, canWrite: false });
    journals.landed('node3:a', 4);
    expect(told).toEqual([]);
    journals.landed('node2:a', 5);
    journals.replays('node1', { epoch: 4, canWrite: true });
    expect(told).toEqual([
      'no write after the replay: node2:a: a write of epoch 5 lands',
      'no replay before the fence: node1: epoch 4 can still write',
    ]);
  });

  it('an acknowledged line that the disk lacks, or that another line replaces', () => {
    const { told, report } = bench();
    const lines = new LineChecker(report);
    lines.acknowledged('node1', 'f', second);
    lines.acknowledged('node2', 'f', first);
    lines.found('node2', 'f', { id: 3, previous: second });
    expect(told).toEqual([]);
    lines.found('node2', 'f', first);
    lines.acknowledged('node2', 'f', { id: 4, previous: first });
    expect(told).toEqual(Array(2).fill('no acknowledged line is lost: node2: f lacks line 2'));
  });

  it('a stale read, unless the machine has just thawed', () => {
    const { told, report } = bench();
    const lines = new LineChecker(report);
    lines.acknowledged('node1', 'f', second);
    lines.read({ name: 'node1', mayRead: false }, 'f', second);
    lines.read({ name: 'node2', mayRead: true }, 'f', first);
    lines.read({ name: 'node3', mayRead: false }, 'f', first);
    expect(told).toEqual(['no stale read: node3: f lacks line 2']);
  });

  it('a key that no member has', () => {
    const { told, checkers } = bench();
    const keys = [4, 4, 5].map((epoch) => packKey({ tag: 1, node: 1, epoch }));
    checkers.reservations.judgeShared('v', [{ epoch: 5 }, { epoch: 4 }], keys);
    checkers.reservations.judgeShared('v', [{ epoch: 5 }], keys);
    expect(told).toEqual(['the members hold the disk: world: v has the epochs 4, 5, not 5']);
  });
});

describe('power fence', () => {
  it('may switch off only an epoch whose fence has succeeded, and that is not proven down', () => {
    const { told, checkers } = bench();
    const { power } = checkers;
    const order = (target: string, appliedIndex: number) =>
      power.ordered('g', target, { name: 'node3', appliedIndex, isExcused: false });
    power.committed({ ...ASSIGNED, index: 2, event: 'power-fenced' });
    power.committed({ ...ASSIGNED, index: 3, epoch: 6, node: 'node2' });
    order('node1', 3);
    power.committed({ ...ASSIGNED, index: 4, event: 'stopped' });
    order('node1', 3);
    expect(told).toEqual([]);
    order('node2', 3);
    order('node1', 4);
    power.committed({ ...ASSIGNED, index: 5, epoch: 6, event: 'serving' });
    order('node1', 3);
    expect(told).toEqual(
      ['node2', 'node1', 'node1'].map(
        (node) => `no needless power fence: node3: orders ${node} off for g`,
      ),
    );
  });

  it('leaves one application', () => {
    const { told, checkers } = bench();
    checkers.power.alive('g', ['node1']);
    checkers.power.alive('g', ['node1', 'node2']);
    expect(told).toEqual(['one fenced application: node1 and node2: g/app exists on both']);
  });
});

it('a resource that an edit has left behind, or that runs by an old definition', () => {
  const setting = { name: 'g', paths: ['a'], target: {} };
  const definition = groupOf(setting, { preferred: [], nodes: [], address: '10.3.0.1/24' });
  const why = (host: string, commands: Record<string, string>) =>
    whyUnfollowed({ definition, owner: 'node1' }, [
      { host, commands: new Map(Object.entries(commands)) },
    ]);
  expect(why('node1', { 'g/ip': '', 'g/app': '' })).toBeNull();
  expect(why('node1', { 'g/ip': '', 'g/app': 'old' })).toBe(
    'node1 runs g/app old, g/ip, and not g/app, g/ip',
  );
  expect(why('node2', { 'g/exporter': '' })).toBe('node2 runs g/exporter, and not nothing');
});
