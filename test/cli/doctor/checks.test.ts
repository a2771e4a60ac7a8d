/** Each check once on what is sound, and once for each thing that it must find. */
import { describe, expect, it } from 'vitest';
import { checkData, type DataFacts } from '../../../src/cli/doctor/data-directory.ts';
import {
  checkErrors,
  checkJournals,
  checkReservations,
  type DiskFacts,
  type PathFacts,
} from '../../../src/cli/doctor/disks.ts';
import { checkGroups, checkQuorum, renderFindings } from '../../../src/cli/doctor/doctor.ts';
import { type Findings, findingsOf } from '../../../src/cli/doctor/finding.ts';
import {
  type ClockFacts,
  checkClocks,
  checkScheduling,
  checkVersions,
  checkWatchdog,
  type VersionFacts,
} from '../../../src/cli/doctor/machine.ts';
import {
  checkAddresses,
  checkInterconnects,
  checkMetrics,
  checkPorts,
  type InterconnectFacts,
} from '../../../src/cli/doctor/network.ts';
import { terminalOf } from '../../../src/cli/render/terminal.ts';
import { clusterTag, packKey } from '../../../src/fencing/protocol/key.ts';
import { QUORATE, withVerdict } from '../../operator/server/fake-daemon.ts';

/** `level: words` of what is not good. */
const troubles = (findings: Findings): readonly string[] =>
  findings.filter(({ level }) => level !== 'good').map(({ level, text }) => `${level}: ${text}`);

/** Whoever complains says what to do. */
const found = (findings: Findings, expected: RegExp): void => {
  expect(troubles(findings).join('\n')).toMatch(expected);
  for (const { level, advice } of findings) if (level !== 'good') expect(advice).not.toBe('');
};

it('the report begins with what is wrong, and folds what is good', () => {
  const findings = [
    ...['quorum', 'clocks', 'clocks', 'ports'].map((check) => findingsOf(check).good('well')),
    findingsOf('ports').warning('closed', 'open it'),
    findingsOf('groups').failure('down', 'start it'),
  ];
  expect(renderFindings(terminalOf({}, {}), findings)).toEqual([
    '  failure  groups         down',
    '                          → start it',
    '  warning  ports          closed',
    '                          → open it',
    '  good     2 checks       quorum, clocks',
    '',
    '1 failure, 1 warning, 0 unknown',
  ]);
});

it.each([
  [{}, /^$/],
  [
    { served: false, phase: 'taking-over' as const },
    /^failure: ledger is not served: node2 is starting it$/,
  ],
  [{ served: false, mode: 'standby' as const }, /^failure: ledger is not served/],
  [{ stalled: 'storage' as const }, /^failure: ledger waits for its storage/],
  [
    { candidates: [{ node: 'node3', code: 'CAPACITY_EXCEEDED', why: '' }] },
    /^warning: no other node can take ledger/,
  ],
])('a group with %j', (change, expected) => {
  const groups = QUORATE.groups.map((group) => ({ ...group, ...change }));
  found(checkGroups(withVerdict({ ...QUORATE, groups })), expected);
});

describe('clocks', () => {
  const sound: ClockFacts = { source: 'tsc', synchronized: true, maxErrorMs: 12 };

  it('control: of a machine with TSC and NTP are good', () => {
    expect(troubles(checkClocks(sound))).toEqual([]);
  });

  it.each([
    [{ source: 'hpet' }, /^warning: the monotonic clock comes from hpet/],
    [{ source: null }, /^unknown: the source/],
    [{ synchronized: false }, /^warning: the wall clock is not synchronized/],
    [{ maxErrorMs: 16_000 }, /^warning: the wall clock is not synchronized/],
    [{ synchronized: null }, /^unknown: cannot tell if the wall clock/],
  ])('%j', (change, expected) => found(checkClocks({ ...sound, ...change }), expected));
});

describe('metrics', () => {
  it.each([
    ['answered', /^$/],
    ['foreign', /^warning: another program, or another node, answers at 10.1.0.1:9413$/],
    ['silent', /^warning: no program answers at 10.1.0.1:9413$/],
  ] as const)('%s', (outcome, expected) =>
    found(checkMetrics({ address: '10.1.0.1:9413', outcome }), expected),
  );
});

describe('interconnects', () => {
  const link = (change: Partial<InterconnectFacts>): InterconnectFacts => ({
    interconnect: 'lan-a',
    address: '10.1.0.1',
    device: 'eth0',
    subnet: '10.1.0.0/24',
    loopback: false,
    carrier: true,
    nics: ['eth0'],
    slots: ['0000:03:00'],
    switches: ['sw1'],
    ...change,
  });
  const a = link({});
  const b = link({
    interconnect: 'lan-b',
    device: 'eth1',
    subnet: '10.2.0.0/24',
    nics: ['eth1'],
    slots: ['0000:04:00'],
    switches: ['sw2'],
  });

  it('control: with separate NICs, subnets and switches are good', () => {
    expect(troubles(checkInterconnects([a, b]))).toEqual([]);
  });

  it.each<readonly [string, readonly InterconnectFacts[], RegExp]>([
    ['only one', [a], /^warning: there is only one interconnect: the data are safe/],
    [
      'one device',
      [a, { ...b, device: 'eth0' }],
      /^warning: lan-a and lan-b share the device eth0/,
    ],
    ['two VLANs of one port', [a, { ...b, nics: ['eth0'] }], /^warning: .* share the port eth0/],
    ['one subnet', [a, { ...b, subnet: a.subnet }], /^warning: .* in one subnet, 10.1.0.0\/24/],
    ['one card', [a, { ...b, slots: a.slots }], /^warning: .* two ports of one NIC/],
    ['one switch', [a, { ...b, switches: ['sw1'] }], /^warning: .* end at one switch/],
    ['no LLDP', [a, { ...b, switches: [] }], /^unknown: .* their switches are not known/],
    ['no carrier', [a, { ...b, carrier: false }], /^failure: lan-b: eth1 has no carrier/],
    ['no device', [a, { ...b, device: null }], /^failure: lan-b: no network device/],
    ['loopback', [a, { ...b, loopback: true }], /^warning: lan-b runs over loopback/],
  ])('%s', (_name, all, expected) => found(checkInterconnects(all), expected));
});

describe('scheduling', () => {
  const sound = {
    daemon: { policy: 0, nice: -10 },
    runtimeUs: 950_000,
    needsRealTime: false,
    isRealTimeHarmful: false,
  } as const;
  const member = { needsRealTime: true, daemon: { policy: 2, nice: 0 } };

  it.each([{}, member, { runtimeUs: 0 }])('control: %j is good', (change) => {
    expect(troubles(checkScheduling({ ...sound, ...change }))).toEqual([]);
  });

  it.each([
    [{ daemon: { policy: 0, nice: 0 } }, /^warning: the daemon runs at nice 0/],
    [{ needsRealTime: true }, /^failure: the daemon has no real-time priority/],
    [{ daemon: { policy: 1, nice: 0 } }, /^failure: the daemon runs in SCHED_FIFO/],
    [{ daemon: member.daemon, isRealTimeHarmful: true }, /^failure: .* starve the network/],
    [{ daemon: null }, /^unknown: no daemon/],
    [{ ...member, runtimeUs: 0 }, /^failure: the kernel gives real-time processes no CPU time/],
  ])('%j', (change, expected) => found(checkScheduling({ ...sound, ...change }), expected));
});

describe('the watchdog', () => {
  const sound = { devices: ['iTCO_wdt'], serviceMs: 2_000, unguarded: [] };

  it('control: of the board, under systemd, is good', () => {
    expect(troubles(checkWatchdog(sound))).toEqual([]);
  });

  it.each([
    [{ devices: [] }, /^warning: the machine has no watchdog/],
    [{ devices: ['Software Watchdog'] }, /^warning: the only watchdog is in the kernel/],
    [{ devices: [], unguarded: ['web'] }, /^failure: .* frozen owner of web/],
    [{ serviceMs: null }, /^warning: systemd does not restart a hung daemon/],
  ])('%j', (change, expected) => found(checkWatchdog({ ...sound, ...change }), expected));
});

describe('reservations', () => {
  const key = (node: number, epoch: number, cluster = 'lab'): bigint =>
    packKey({ tag: clusterTag(cluster), node, epoch });
  const path: PathFacts = {
    path: '/dev/sda',
    error: null,
    keys: [key(2, 6)],
    holder: key(2, 6),
    type: 5,
  };
  const sound: DiskFacts = {
    group: 'ledger',
    disk: 'data',
    error: null,
    paths: [path, { ...path, path: '/dev/sdb' }],
    persistent: true,
    accepted: { volatile: false },
    owner: { number: 2, epoch: 6 },
  };
  const check = (change: Partial<DiskFacts>): Findings =>
    checkReservations(clusterTag('lab'), [{ ...sound, ...change }]);
  const held = (holder: bigint | null, keys = [key(2, 6)]): Partial<DiskFacts> => ({
    paths: sound.paths.map((facts) => ({ ...facts, holder, keys })),
  });

  it('control: of the owner, in its epoch, on every path are good', () => {
    expect(troubles(check({}))).toEqual([]);
    expect(troubles(check({ owner: null }))).toEqual([]);
    expect(troubles(check(held(key(2, 6), [key(2, 6), key(1, 7)])))).toEqual([]);
    expect(troubles(check({ persistent: false, accepted: { volatile: true } }))).toEqual([]);
  });

  it.each<readonly [string, Partial<DiskFacts>, RegExp]>([
    ['unreachable', { error: 'DISK_NOT_FOUND' }, /^failure: ledger\/data cannot be reached/],
    ['nobody, owned', held(null), /^failure: .* is not reserved, .* although it has an owner/],
    ['nobody, unowned', { ...held(null), owner: null }, /^warning: .* is not reserved, so any/],
    ['a stranger', held(0xa1n), /^failure: .* reserved with a foreign key, 0x00000000000000a1/],
    ['another cluster', held(key(2, 6, 'other')), /^failure: .* reserved with a foreign key/],
    ['a namesake', { issued: [{ from: 1, to: 5 }] }, /^failure: .* reserved with a foreign key/],
    ['an older epoch', held(key(1, 5)), /^failure: .* member 1 in epoch 5, but member 2/],
    ['missing on a path', held(key(2, 6), []), /^warning: .* not registered on \/dev\/sda/],
    [
      'an older key beside the holder',
      { paths: [{ ...path, type: 1, keys: [key(2, 6), key(1, 5)] }] },
      /^warning: .* still has the key 0x\w+ of member 1 in epoch 5/,
    ],
    [
      'an older key that may write',
      { paths: [{ ...path, type: 5, keys: [key(2, 6), key(1, 5)] }] },
      /^failure: .* member 1 in epoch 5, so that fenced node can write/,
    ],
    ['a stranger beside it', held(key(2, 6), [key(2, 6), 0xa1n]), /^failure: .* has a foreign key/],
    [
      'volatile and unused',
      { ...held(null, []), owner: null, persistent: false },
      /^failure: .* no node can take the disk$/,
    ],
    ['volatile', { persistent: false }, /^failure: .* forgets reservations/],
    [
      'a dead path',
      { paths: [path, { ...path, error: 'path-lost' }] },
      /^failure: ledger\/data: path \/dev\/sda does not answer: path-lost/,
    ],
    [
      'two holders',
      { paths: [path, { ...path, holder: key(1, 5) }] },
      /^failure: .* the paths name different holders/,
    ],
  ])('%s', (_name, change, expected) => found(check(change), expected));

  it('are not called foreign while no daemon tells the identity', () => {
    const facts = { ...sound, ...held(key(2, 6, 'lab#x'), [key(2, 6, 'lab#x')]), owner: null };
    expect(checkReservations(null, [facts])).toMatchObject([{ level: 'unknown' }]);
  });

  it('of no disk are good', () => {
    expect(checkReservations(clusterTag('lab'), [])).toMatchObject([{ level: 'good' }]);
  });
});

it('a file system with errors gets the command that checks it', () => {
  const sound = { group: 'g', resource: 'fs', device: '/dev/sdb', errors: 0 };
  expect(checkErrors([sound, { ...sound, errors: 2 }])).toMatchObject([
    { level: 'warning', advice: expect.stringContaining('`e2fsck -f /dev/sdb`') },
  ]);
});

describe('the journal', () => {
  const sound = { group: 'g', resource: 'fs', type: 'ext4', journalBytes: 64 << 20, error: '' };

  it('control: of 64 MiB is good', () => expect(troubles(checkJournals([sound]))).toEqual([]));

  it.each([
    [{ journalBytes: 1 << 30 }, /^warning: .* 1024 MiB/],
    [{ journalBytes: 1 << 20 }, /^warning: .* 1 MiB/],
    [{ journalBytes: null, error: 'no dumpe2fs' }, /^unknown: .*no dumpe2fs/],
  ])('%j', (change, expected) => found(checkJournals([{ ...sound, ...change }]), expected));
});

describe('versions', () => {
  const sound: VersionFacts = {
    command: '0.1.0',
    daemon: '0.1.0',
    node: 'v26.1.0',
    kernel: '6.1.0-13-amd64',
    missing: [],
  };

  it('control: of today are good', () => expect(troubles(checkVersions(sound))).toEqual([]));

  it.each([
    [{ daemon: '0.0.9' }, /^warning: the daemon has version 0.0.9, this command 0.1.0/],
    [{ node: 'v24.9.0' }, /^failure: Node v24.9.0 is too old/],
    [{ kernel: '5.10.0' }, /^warning: Linux 5.10.0: cgroup.kill/],
    [{ kernel: '4.19.1' }, /^warning: Linux 4.19.1/],
    [{ missing: [{ program: 'nft', package: 'nftables' }] }, /^failure: the program nft/],
  ])('%j', (change, expected) => found(checkVersions({ ...sound, ...change }), expected));
});

describe('ports', () => {
  const sound = { node: 'node2', interconnect: 'lan-a', address: '10.1.0.2:7400' };

  it('control: that all accept are good', () => {
    expect(troubles(checkPorts([{ ...sound, outcome: 'accepted' }]))).toEqual([]);
  });

  it.each([
    ['refused', /^failure: node2 at 10.1.0.2:7400 \(lan-a\) refuses/],
    ['silent', /^failure: .* does not answer/],
    ['unreachable', /^failure: .* cannot be reached/],
  ] as const)('%s', (outcome, expected) => found(checkPorts([{ ...sound, outcome }]), expected));
});

describe('the data directory', () => {
  const sound: DataFacts = {
    directory: '/var/lib/holdfast',
    error: null,
    volatile: false,
    freeBytes: 20 * 2 ** 30,
    logBytes: 1 << 20,
    mode: 0o700,
    syncMs: 2,
  };

  it('control: on a quick disk, closed to others, is good', () => {
    expect(troubles(checkData(sound))).toEqual([]);
  });

  it.each([
    [{ syncMs: 60 }, /^warning: a synced write .* 60.0 ms, and each failover waits/],
    [{ volatile: true }, /^failure: .* is in memory/],
    [{ freeBytes: 9 << 20 }, /^warning: .* 9 MiB left/],
    [{ logBytes: 2 ** 31 }, /^warning: the log has 2048 MiB/],
    [{ mode: 0o755 }, /^failure: .* open to all users/],
    [{ error: 'EACCES' }, /^unknown: .* EACCES/],
  ])('%j', (change, expected) => found(checkData({ ...sound, ...change }), expected));
});

describe('the quorum', () => {
  const sound = { voters: 3, heard: 3, quorate: true, why: '' };

  it('control: of three of three is good', () => {
    expect(troubles(checkQuorum({ cluster: sound }))).toEqual([]);
  });

  it.each([
    [{ heard: 2 }, /^warning: 2 of 3 voters are alive; 0 more may fail/],
    [{ voters: 4, heard: 4 }, /^warning: .* even number/],
    [{ quorate: false, why: 'no majority' }, /^failure: this node has no quorum: no majority/],
  ])('%j', (change, expected) =>
    found(checkQuorum({ cluster: { ...sound, ...change } }), expected),
  );
});

describe('addresses', () => {
  it('control: with arp_ignore, or without floating addresses, are good', () => {
    expect(troubles(checkAddresses({ floating: true, arpIgnore: 1 }))).toEqual([]);
    expect(troubles(checkAddresses({ floating: false, arpIgnore: 0 }))).toEqual([]);
  });

  it('that two NICs answer for are found', () =>
    found(checkAddresses({ floating: true, arpIgnore: 0 }), /^warning: net.ipv4.conf.all/));
});
