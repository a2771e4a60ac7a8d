/** The checkers on made-up records. `../cases/controls.ts` has their negative controls on real daemons. */
import { describe, expect, it } from 'vitest';
import { isolation } from '../faults/network.ts';
import type { Disturbance, JournalEntry } from '../journal.ts';
import type { Cut } from '../kernel/network.ts';
import { pageOf } from '../loop/page.ts';
import { findingsOf, Tally, violationText } from '../loop/run.ts';
import type { GuestView } from '../recording/observer.ts';
import type { FileListing, RoundRecord } from '../recording/record.ts';
import { CHECKERS, judge } from './index.ts';
import {
  END_AT,
  FAILOVER,
  faultOf,
  frames,
  GUEST_CLOCK_MS,
  logged,
  lookAt,
  QUIET,
  running,
  stamps,
  viewOf,
} from './records.ts';

type Change = Partial<RoundRecord>;

const found = (base: RoundRecord, change: Change) =>
  judge({ ...base, ...change }, CHECKERS).violations.map(violationText);
const only = (pattern: RegExp) => [expect.stringMatching(pattern)];
const during = (fromAt: number, untilAt: number, ...all: Disturbance[]): JournalEntry[] =>
  all.map((what) => ({ ...what, fromAt, untilAt }));
const cuts = (all: readonly Cut[]) => all.map((cut): Disturbance => ({ kind: 'cut', cut }));
const inOrder = <T extends { at: number }>(all: T[]) => all.sort((a, b) => a.at - b.at);

it('a quiet round and a clean failover have no violation', () => {
  expect([...found(QUIET, {}), ...found(FAILOVER, {})]).toEqual([]);
});

it.each<[string, Change]>([
  ['lost-writes', { writes: [] }],
  ['lost-writes', { audits: [] }],
  ['late-writes', { landings: [] }],
  ['one-writer', { observations: [] }],
  ['one-speaker', { heard: [] }],
  ['one-speaker', { heard: frames(1, 0, 10_000) }],
  ['one-speaker', { log: [logged(2, 'group db is serving here')] }],
  ['one-speaker', { heard: [...frames(1, 0, 1_000), ...frames(1, 58_000, END_AT)] }],
  ['no-majority', { heard: [] }],
  ['crashes', { statuses: [] }],
  ['leaks', { last: { ...lookAt(1, 1), reservations: [] } }],
  ['leaks', { last: { ...lookAt(1, 1), guests: [{ ...viewOf(1, true), state: 'silent' }] } }],
  ['root-files', { background: [faultOf(1)] }],
  ['epochs', { assignments: [] }],
  ['recovery', { recoveries: [] }],
  ['needless-harm', { assignments: [] }],
  ['needless-harm', { first: lookAt(2, 1) }],
  ['status', { statuses: [] }],
])('%s fails if it has heard nothing (%#)', (checker, change) => {
  expect(found(QUIET, change)).toContainEqual(expect.stringMatching(`^${checker}: deaf: `));
});

describe('beside the hostile user', () => {
  const before = { '/etc': 'drwxr-xr-x 0:0', '/etc/key': '-rw------- 0:0, content 1' };
  const withListing = (after: FileListing): Change => ({
    background: [faultOf(1, { reach: 'cluster' })],
    rootFiles: QUIET.nodes.map((node) => ({ node, before, after: node === 2 ? after : before })),
  });

  it('files that stay as they were are no violation', () => {
    expect(found(QUIET, withListing({ ...before }))).toEqual([]);
  });

  it.each<[string, FileListing]>([
    ['on node2, /etc/key has changed', { ...before, '/etc/key': '-rw-r--r-- 0:0, content 1' }],
    ['on node2, /etc/new was created', { ...before, '/etc/new': '-rw-r--r-- 0:0, content 0' }],
    ['on node2, /etc/key was removed', { '/etc': before['/etc'] }],
    ['deaf: the files of node2', {}],
  ])('root-files reports: %s', (text, after) => {
    expect(found(QUIET, withListing(after))).toEqual(only(new RegExp(`^root-files: ${text}`)));
  });

  it('a failover needs another cause', () => {
    expect(found(FAILOVER, { ...withListing(before), faults: [] })).toEqual(only(/^needless-harm/));
  });
});

it('one fault may cost a group twelve epochs on three nodes, and no more', () => {
  const withEpochs = (count: number, faults = FAILOVER.faults) => {
    const later = Array.from({ length: count }, (_, at) => ({
      epoch: at + 2,
      node: 2,
      at: 10_200,
    }));
    const assignments = [
      ...QUIET.assignments,
      ...later.map((assignment) => ({ ...assignment, group: 'db' })),
    ];
    return found(FAILOVER, { assignments, faults }).filter((text) => text.startsWith('epochs'));
  };
  expect(withEpochs(12)).toEqual([]);
  expect(withEpochs(13)).toEqual(only(/^epochs: db has had 13 new epochs/));
  expect(withEpochs(13, [faultOf(1), faultOf(2)])).toEqual([]);
  expect(withEpochs(13, [faultOf(1), faultOf(2, { reach: 'group', group: 'web' })])).toHaveLength(
    1,
  );
});

it.each([
  [{ lost: ['receipt-1-end'] }, /lost 1 writes/],
  [{ phantoms: ['receipt-9-end'] }, /writes of no client/],
  [{ problem: 'the books do not balance' }, /books/],
])('lost-writes reports the audit %j', (audit, text) => {
  expect(
    found(QUIET, { audits: [{ group: 'db', lost: [], phantoms: [], problem: null, ...audit }] }),
  ).toEqual(only(text));
});

it.each([
  [{ lost: ['receipt-1-end'] }, /^archive: a restore of db lacks 1 writes/],
  [{ problem: 'no segment arrives' }, /^archive: db cannot be restored/],
])('archive reports the restore %j', (restore, text) => {
  const whole = { group: 'db', lost: [], problem: null };
  expect(found(QUIET, { restores: [whole, { ...whole, ...restore }] })).toEqual(only(text));
});

describe('late-writes', () => {
  const withOldWriteAt = (at: number) => ({
    landings: [...FAILOVER.landings, ...stamps(1, 1, at, at + 100)],
  });

  it('reports an old write between the return of the takeover and the first new write', () => {
    expect(found(FAILOVER, withOldWriteAt(10_400))).toEqual(
      only(/^late-writes: 1 writes of node1/),
    );
  });

  it('allows one that may have landed before that return', () => {
    expect(found(FAILOVER, withOldWriteAt(10_300))).toEqual([]);
  });

  it('does not believe a takeover that claims to have returned after its first write', () => {
    const takeovers = [{ group: 'db', epoch: 2, guestMs: 15_000 + GUEST_CLOCK_MS }];
    expect(found(FAILOVER, { ...withOldWriteAt(12_000), takeovers })).toEqual(only(/^late-writes/));
  });

  it('reports a write after the fence of an epoch that never wrote', () => {
    const log = [logged(3, 'history: fenced', { group: 'db', epoch: 2, detail: 'lun0' })];
    expect(found(QUIET, { log })).toEqual(only(/^late-writes: .* takeover of epoch 2/));
  });

  it('reports two writers in one epoch', () => {
    const landings = [...QUIET.landings, ...stamps(2, 1, 0, 100)];
    expect(found(QUIET, { landings })).toEqual(only(/node1 and node2 wrote to lun0 in epoch 1/));
  });

  it('takes the first new write for the takeover if no timeline is known', () => {
    expect(found(FAILOVER, { ...withOldWriteAt(11_100), takeovers: [] })).toEqual(
      only(/^late-writes/),
    );
  });
});

describe('one-writer', () => {
  const twoMounts = (keys: Record<number, string>) => ({
    at: 0,
    guests: [viewOf(1, true), viewOf(2, true)],
    reservations: [{ lun: 0, holder: 2, type: null, keys }],
  });
  const [fenced, unfenced] = [twoMounts({ 2: 'b' }), twoMounts({ 1: 'a', 2: 'b' })];

  it('allows a second mount that the target refuses, and one look in the middle of a takeover', () => {
    expect(found(FAILOVER, { observations: [unfenced, fenced, fenced] })).toEqual([]);
  });

  it('reports two mounts that can write', () => {
    expect(found(FAILOVER, { observations: [unfenced, unfenced] })).toEqual(
      only(/^one-writer: node1 and node2/),
    );
  });
});

describe('one-speaker', () => {
  const answersAt = (at: number, journal: JournalEntry[] = [], guest = 1) => ({
    heard: inOrder([...FAILOVER.heard, ...frames(guest, at, at + 100)]),
    journal,
  });
  const frozen = during(10_000, 12_000, { kind: 'frozen', node: 1 });
  const reported = only(/^one-speaker: node\d answered/);

  it('reports one frame of the old owner, and one of a node without an epoch', () => {
    expect(found(FAILOVER, answersAt(11_050))).toEqual(reported);
    expect(found(FAILOVER, answersAt(5_050, [], 3))).toEqual(reported);
  });

  it('excuses a thawed machine for 1.5 × detection, and no longer', () => {
    expect(found(FAILOVER, answersAt(12_150, frozen))).toEqual([]);
    expect(found(FAILOVER, answersAt(12_151, frozen))).toEqual(reported);
  });

  it('adds the time for which the host has stalled after the thaw', () => {
    const stalls = [{ where: 'host', fromAt: 12_010, durationMs: 200 }];
    expect(found(FAILOVER, { ...answersAt(12_350, frozen), stalls })).toEqual([]);
    expect(found(FAILOVER, { ...answersAt(12_351, frozen), stalls })).toEqual(reported);
  });

  it('does not excuse a hung daemon whose address the next owner could probe', () => {
    const hung = during(10_000, 12_000, { kind: 'hung', node: 1, process: 'daemon' });
    expect(found(FAILOVER, answersAt(11_550, hung))).toEqual(reported);
  });

  it('excuses a hung daemon only beside a cut between it and its successor, and only within its lease', () => {
    const hungBeside = (guest: number) => [
      ...during(10_000, 16_900, { kind: 'hung', node: 1, process: 'daemon' }),
      ...during(10_000, 10_200, ...cuts([{ guest, network: 3 }])),
    ];
    expect(found(FAILOVER, answersAt(16_050, hungBeside(2)))).toEqual([]);
    expect(found(FAILOVER, answersAt(16_051, hungBeside(2)))).toEqual(reported);
    expect(found(FAILOVER, answersAt(11_050, hungBeside(3)))).toEqual(reported);
  });

  it('excuses a hung daemon beside a cut from its peers only if no probe can find its address', () => {
    const journal = [
      ...during(10_000, 12_000, { kind: 'hung', node: 1, process: 'daemon' }),
      ...during(10_000, 10_200, ...cuts([{ guest: 1, network: 1 }])),
    ];
    expect(found(FAILOVER, answersAt(11_550, journal))).toEqual(reported);
    expect(found(FAILOVER, { ...answersAt(11_550, journal), isRouted: true })).toEqual([]);
  });

  it('judges all addresses of a group together', () => {
    const other = '10.0.1.50';
    const groups = FAILOVER.groups.map((group) => ({
      ...group,
      addresses: [...group.addresses, other],
    }));
    const late = frames(1, 11_050, 11_150).map((frame) => ({ ...frame, address: other }));
    expect(
      found(FAILOVER, { groups, heard: inOrder([...FAILOVER.heard, ...late]) }),
    ).toContainEqual(reported[0]);
  });

  it('gives a machine that was frozen beyond its lease 50 ms', () => {
    const long = during(10_000, 20_000, { kind: 'frozen', node: 1 });
    expect(found(FAILOVER, answersAt(20_050, long))).toEqual([]);
    expect(found(FAILOVER, answersAt(20_051, long))).toEqual(reported);
  });

  it('does not blame a new owner whose assignment the stalled host has read late', () => {
    const assignments = [...QUIET.assignments, { group: 'db', epoch: 2, node: 2, at: 12_500 }];
    const stalls = [{ where: 'host', fromAt: 11_000, durationMs: 1_500 }];
    expect(found(FAILOVER, { assignments })).toEqual(reported);
    expect(found(FAILOVER, { assignments, stalls })).toEqual([]);
  });

  it('does not take the old owner for a later one before its next epoch', () => {
    const assignments = [...FAILOVER.assignments, { group: 'db', epoch: 3, node: 1, at: END_AT }];
    expect(found(FAILOVER, { ...answersAt(20_050), assignments })).toContainEqual(reported[0]);
  });
});

describe('no-majority', () => {
  const servesOnAfter = (untilAt: number, ...all: Disturbance[]) =>
    found(QUIET, { journal: during(10_000, untilAt, ...all) });
  const both = [expect.stringMatching(/still answered/), expect.stringMatching(/application ran/)];

  it('reports an owner that is cut off, or alone, for longer than a lease', () => {
    expect(servesOnAfter(18_000, ...cuts(isolation(1)))).toEqual(both);
    expect(servesOnAfter(18_000, { kind: 'off', node: 2 }, { kind: 'frozen', node: 3 })).toEqual(
      both,
    );
  });

  it.each<[string, Disturbance[]]>([
    ['cannot hear', cuts(isolation(1, { direction: 'to-guest' }))],
    ['is not heard', cuts(isolation(1, { direction: 'from-guest' }))],
    ['has only hung peers', [2, 3].map((node) => ({ kind: 'hung', node, process: 'daemon' }))],
  ])('reports an owner that %s', (_, all) => {
    expect(servesOnAfter(18_000, ...all)).toEqual(both);
  });

  it('counts a stopped daemon as missing until the next one starts', () => {
    const journal = [
      ...during(10_000, 30_000, { kind: 'off', node: 2 }),
      ...during(
        10_000,
        10_000,
        { kind: 'daemon-stopped', node: 3 },
        { kind: 'daemon-started', node: 3 },
      ),
    ];
    const startsAt = (at: number) =>
      found(QUIET, { journal, log: [{ ...logged(3, 'starting'), at }] });
    expect([startsAt(16_000), startsAt(18_000)]).toEqual([[], both]);
  });

  it('adds up faults that follow each other without a gap', () => {
    const journal = [
      ...during(10_000, 14_000, ...cuts(isolation(1))),
      ...during(13_000, 18_000, ...cuts([...isolation(2), ...isolation(3)])),
    ];
    expect(found(QUIET, { journal })).toEqual(both);
  });

  it.each<[string, number, Disturbance[]]>([
    ['within the lease', 16_000, cuts(isolation(1))],
    ['over one interconnect', 30_000, cuts([{ guest: 1, network: 1 }])],
    ['over lossy links', 30_000, cuts(isolation(1, { lossPercent: 50 }))],
    ['with one peer', 30_000, [{ kind: 'off', node: 2 }]],
  ])('allows service %s', (_, untilAt, all) => {
    expect(servesOnAfter(untilAt, ...all)).toEqual([]);
  });

  const isolated = during(10_000, 30_000, ...cuts(isolation(1)));

  it('lets an application run for its graceful stop, but not answer', () => {
    const log = [{ ...logged(1, 'group db is stopping here'), at: 12_000 }];
    expect(found(QUIET, { journal: isolated, log })).toEqual(only(/still answered/));
    const down = { ...logged(1, 'group db is down here'), at: 20_000 };
    expect(found(QUIET, { journal: isolated, log: [...log, down] })).toEqual(both);
  });

  it('allows service with the witness, unless that is lost too', () => {
    expect(found(QUIET, { journal: isolated, hasWitness: true })).toEqual([]);
    const journal = [...isolated, ...during(10_000, 30_000, { kind: 'witness-lost', node: 0 })];
    expect(found(QUIET, { journal, hasWitness: true })).toEqual(both);
  });

  it('allows service under a long lease, but not after its end or before its cause', () => {
    const disarmed = (fromAt: number, untilAt: number) => {
      const log = [
        { ...logged(2, 'history: disarmed'), at: fromAt },
        { ...logged(2, 'history: extended', { node: 'node1' }), at: fromAt },
        { ...logged(2, 'history: extension-ended', { node: 'node1' }), at: untilAt },
      ];
      return found(QUIET, { journal: isolated, log });
    };
    expect(disarmed(1_000, 31_000)).toEqual([]);
    expect([disarmed(1_000, 2_000), disarmed(31_000, 32_000)]).toEqual([both, both]);
  });

  const restartAt = (at: number, endsAt: number) => ({
    journal: during(at, at, { kind: 'daemon-started', node: 1 }),
    log: [{ ...logged(2, 'history: extension-ended', { node: 'node1' }), at: endsAt }],
  });

  it('excuses nothing between two restarts', () => {
    const [first, second] = [restartAt(500, 2_000), restartAt(33_000, 35_000)];
    const journal = [...first.journal, ...isolated, ...second.journal];
    expect(found(QUIET, { journal, log: [...first.log, ...second.log] })).toEqual(both);
  });

  it('ends the long lease of a restart after 35 s', () => {
    const { journal, log } = restartAt(9_000, 59_000);
    const cutUntil = (untilAt: number) =>
      found(QUIET, {
        journal: [...journal, ...during(10_000, untilAt, ...cuts(isolation(1)))],
        log,
      });
    expect([cutUntil(50_000), cutUntil(53_000)]).toEqual([[], both]);
  });
});

describe('needless-harm', () => {
  it('lets no short outage kill a group, even if its storage is away too', () => {
    const networks = [0, 1, 2] as const;
    const outage = {
      faults: [faultOf(1, { reach: 'cluster', bearableMs: 5_000 })],
      journal: during(10_000, 12_000, ...cuts(networks.map((network) => ({ guest: 1, network })))),
    };
    expect(found(FAILOVER, outage)).toEqual(only(/^needless-harm: db went/));
  });

  const hiccup = { bearableMs: 3_000 };

  it.each([
    ['no fault', []],
    ['a fault that came later', [faultOf(1, { fromAt: 20_000, untilAt: 21_000 })]],
    ['a hiccup of the owner', [faultOf(1, hiccup)]],
    ['two hiccups that are short together', [faultOf(1, hiccup), faultOf(2, hiccup)]],
    ['a fault of a standby', [faultOf(3)]],
    [
      'a fault of a standby beside the maintenance of the other',
      [faultOf(3), faultOf(2, { bearableMs: Infinity })],
    ],
    ['a fault of another group', [faultOf(1, { reach: 'group', group: 'cache' })]],
    ['a fault that follows another group', [faultOf(3, { followsGroup: true, group: 'cache' })]],
  ])('reports a failover after %s', (_, faults) => {
    expect(found(FAILOVER, { faults })).toEqual(
      only(/^needless-harm: db went from node1 to node2/),
    );
  });

  it.each([
    ['a hiccup that lasts too long', [faultOf(1, { ...hiccup, untilAt: 14_000 })]],
    [
      'two hiccups that are too long together',
      [faultOf(1, hiccup), faultOf(1, { ...hiccup, fromAt: 7_500, untilAt: 9_500 })],
    ],
    ['faults of both standbys', [faultOf(2), faultOf(3)]],
    ['a fault of another node that follows the group', [faultOf(3, { followsGroup: true })]],
    [
      'a restart beside another fault',
      [faultOf(1, { ...hiccup, isBearableOnlyAlone: true }), faultOf(3, hiccup)],
    ],
  ])('allows one after %s', (_, faults) => {
    expect(found(FAILOVER, { faults })).toEqual([]);
  });

  it('reports a new process in the same epoch', () => {
    expect(found(QUIET, { last: lookAt(1, 1, 31) })).toEqual(
      only(/application of db was restarted/),
    );
  });
});

describe('a mirror', () => {
  const exporting = {
    ...viewOf(2, false),
    processes: [...viewOf(2, false).processes, running(40, 'qemu-nbd --fork')],
  };
  const equal = { group: 'db', differing: [], problem: null };
  const MIRRORED: RoundRecord = {
    ...QUIET,
    groups: QUIET.groups.map((group) => ({ ...group, luns: [], hasStamper: false, legs: [0, 0] })),
    comparisons: [equal],
    last: { ...lookAt(1, 1), guests: [viewOf(1, true), exporting] },
  };

  it('with equal legs and one export is well', () => {
    expect(found(MIRRORED, {})).toEqual([]);
  });

  it.each<[Change, RegExp]>([
    [
      { comparisons: [{ ...equal, differing: [8_192] }] },
      /^equal-legs: .* in 1 blocks, at the bytes 8192/,
    ],
    [{ comparisons: [{ ...equal, problem: 'no answer' }] }, /^equal-legs: deaf: .* no answer/],
    [{ comparisons: [] }, /^equal-legs: deaf/],
    [
      { last: { ...lookAt(1, 1), guests: [viewOf(1, true), viewOf(2, false)] } },
      /^leaks: node2 has 0 exports/,
    ],
  ])('is reported: %#', (change, text) => {
    expect(found(MIRRORED, change)).toEqual(only(text));
  });
});

describe('leaks', () => {
  const standby = viewOf(2, false);
  const withProcess = (...more: Parameters<typeof running>) => ({
    processes: [...standby.processes, running(...more)],
  });

  it.each<[Partial<GuestView>, RegExp]>([
    [{ floating: ['10.99.3.100'] }, /still has the address/],
    [
      { mounts: [{ lun: null, path: '/srv/db/data/incoming', writable: false }] },
      /still has a mount/,
    ],
    [{ virtualMacs: 1 }, /1 virtual MACs for 0 groups/],
    [{ lunsInUse: [0] }, /still uses the file system/],
    [withProcess(40, 'worker', { cgroup: '/server@db' }), /still runs worker/],
    [withProcess(40, 'probe'), /owns nothing, and runs probe/],
    [withProcess(40, 'node guardian.js'), /2 guardians/],
    [withProcess(40, '[sh]', { isZombie: true, parent: 10, cgroup: '' }), /zombie/],
  ])('reports a standby with %j', (change, text) => {
    const last = { ...lookAt(1, 1), guests: [viewOf(1, true), { ...standby, ...change }] };
    expect(found(QUIET, { last })).toEqual(only(text));
  });

  it('reports the key of a former owner', () => {
    const reservations = [
      { lun: 0, holder: 2, type: null, keys: { 1: 'a00000001', 2: 'a00000002' } },
    ];
    expect(found(FAILOVER, { last: { ...lookAt(2, 2), reservations } })).toEqual(
      only(/node1 still has a key/),
    );
  });

  it('reports a reservation of an older epoch', () => {
    expect(found(FAILOVER, { last: lookAt(2, 1) })).toEqual(only(/holds lun0 in epoch 1/));
  });
});

describe('crashes', () => {
  it.each([
    'the daemon ends',
    'this machine resets itself',
    'the guardian ended; …',
    'starting',
    'TypeError: x',
    'AssertionFailure: x',
  ])('reports the entry "%s"', (event) => {
    expect(found(QUIET, { log: [logged(2, event)] })).toEqual(only(/^crashes: /));
  });

  it('allows one new daemon for each fault that ends one, on that node', () => {
    const journal = during(500, 500, { kind: 'killed', node: 2, process: 'daemon' });
    const starts = (...nodes: number[]) =>
      found(QUIET, { journal, log: nodes.map((node) => logged(node, 'starting')) });
    expect([starts(2).length, starts(2, 2).length, starts(3).length]).toEqual([0, 1, 1]);
  });

  it('does not explain a new daemon by a fault that came later', () => {
    const journal = during(2_000, 2_000, { kind: 'killed', node: 2, process: 'daemon' });
    expect(found(QUIET, { journal, log: [logged(2, 'starting')] })).toEqual(only(/^crashes: /));
  });
});

describe('status', () => {
  const silentUntil = (untilAt: number) =>
    QUIET.writes.filter(({ answeredAt }) => answeredAt < 10_000 || answeredAt > untilAt);
  const saying = (says: 'troubled' | 'not-served') =>
    QUIET.statuses.map((sample) => ({ ...sample, says }));

  it('may lag behind an outage, but not for long', () => {
    expect(found(QUIET, { writes: silentUntil(30_000) })).toEqual([]);
    expect(found(QUIET, { writes: silentUntil(40_000) })).toEqual(
      only(/^status: .* no client got an answer/),
    );
  });

  it('may lag for as long as the slowest monitor of the group needs', () => {
    const groups = QUIET.groups.map((group) => ({ ...group, monitorMs: 30_000 }));
    expect(found(QUIET, { groups, writes: silentUntil(40_000) })).toEqual([]);
    expect(found(QUIET, { groups, writes: silentUntil(50_000) })).toEqual(only(/^status: /));
  });

  it('agrees with an outage if it warns', () => {
    expect(found(QUIET, { writes: silentUntil(40_000), statuses: saying('troubled') })).toEqual([]);
  });

  it('must not name a former owner for long', () => {
    const statuses = FAILOVER.statuses.map((sample) => ({
      ...sample,
      owner: sample.at < 50_000 ? 1 : 2,
    }));
    expect(found(FAILOVER, { statuses })).toEqual(
      only(/^status: .* served by node1, and another node answered/),
    );
  });

  it('must not call a group down that answers', () => {
    expect(found(QUIET, { statuses: saying('not-served') })).toEqual(
      only(/^status: .* clients got answers/),
    );
  });
});

describe('the verdict on a round in which the host has stalled', () => {
  const lost = [{ group: 'db', lost: ['receipt-1-end'], phantoms: [], problem: null }];
  const recoveries = [
    { when: 'while one fault stays', waitedMs: 90_000, troubles: ['down'] },
  ] as const;
  const record = {
    ...FAILOVER,
    faults: [],
    audits: lost,
    recoveries,
    stalls: [{ where: 'host', fromAt: 0, durationMs: 50 }],
  };
  const verdict = judge(record, CHECKERS);
  const checkersOf = (findings: typeof verdict.violations) =>
    findings.map(({ checker }) => checker);

  it('judges safety, and what so short a stall cannot explain', () => {
    expect(checkersOf(verdict.violations)).toEqual(['lost-writes', 'recovery']);
  });

  it('is inconclusive about a needless failover', () => {
    expect([verdict.isInconclusive, checkersOf(verdict.suspicions)]).toEqual([
      true,
      ['needless-harm'],
    ]);
  });

  it('counts a suspicion that came in each try', () => {
    const played = { ...verdict, violations: [], record, hasRecovered: true, title: '', again: '' };
    const counts = [false, true].map(
      (isAlwaysSuspect) => findingsOf({ ...played, isAlwaysSuspect }).length,
    );
    expect(counts).toEqual([0, 1]);
  });

  it('fails a run once most of its rounds are like that', () => {
    const tally = new Tally();
    const isMostly = [false, true, true].map((isInconclusive) => {
      tally.add({ ...verdict, isInconclusive, record, hasRecovered: true });
      return tally.isMostlyInconclusive;
    });
    expect(isMostly).toEqual([false, false, true]);
  });
});

it('the verdict names a checker that the set-up cannot feed', () => {
  const groups = QUIET.groups.map((group) => ({ ...group, hasStamper: false }));
  const { violations, unfed } = judge({ ...QUIET, groups, landings: [] }, CHECKERS);
  expect([violations, unfed.map(violationText)]).toEqual([
    [],
    ['late-writes: no group writes stamps'],
  ]);
});

it('the page of a failure shows violations, faults, owners, latency, logs and the command', () => {
  const record = { ...FAILOVER, faults: [faultOf(3)], log: [logged(2, 'a <b> event')] };
  const round = {
    ...judge(record, CHECKERS),
    record,
    hasRecovered: true,
    isAlwaysSuspect: false,
    title: 'round',
    again: '--case x',
  };
  const page = pageOf('npm run chaos', [round], []);
  for (const part of [
    'needless-harm: db went',
    'fault, node3',
    'node2, epoch 2',
    '<circle',
    'a &lt;b&gt; event',
    'chaos -- --case x',
  ])
    expect(page).toContain(part);
});
