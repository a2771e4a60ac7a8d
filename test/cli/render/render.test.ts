import { describe, expect, it } from 'vitest';
import { checkPulse } from '../../../src/cli/doctor/doctor.ts';
import { checkMtu } from '../../../src/cli/doctor/network.ts';
import { whenText } from '../../../src/cli/inspect/watch.ts';
import { renderTimeline } from '../../../src/cli/render/chart.ts';
import { eventText, renderHistory } from '../../../src/cli/render/history.ts';
import { renderMembers, renderStatus } from '../../../src/cli/render/status.ts';
import { type Terminal, terminalOf } from '../../../src/cli/render/terminal.ts';
import { durationText } from '../../../src/lib/duration.ts';
import type { Answer, ClusterStatus } from '../../../src/operator/api/operator.ts';
import { timelineChart } from '../../../src/operator/explain/chart/timeline-chart.ts';
import { INQUORATE, QUORATE, withVerdict } from '../../operator/server/fake-daemon.ts';
import { HISTORY, RECOVERY, TIMELINE, TIMINGS } from '../../operator/server/fake-history.ts';

const plain: Terminal = { width: 80, colour: false, unicode: true, wraps: false };

const answer = (data: ClusterStatus, stale = false): Answer<ClusterStatus> => ({
  clusterId: 'lab',
  answeredBy: data.node,
  stale,
  appliedIndex: 1042,
  data: withVerdict(data),
});

describe('status', () => {
  it('without a pulse has a note, and the same verdict', () => {
    const slow = answer({ ...QUORATE, noPulse: ['node3'] });
    expect(renderStatus(plain, slow).join(' ')).toMatch(/NO_PULSE for node3.*CAP_NET_RAW/);
    expect(slow.data.verdict).toEqual(QUORATE.verdict);
    expect(checkPulse(slow.data, [])).toMatchObject([{ level: 'warning' }]);
    expect(checkPulse(QUORATE, [])).toEqual([]);
  });

  it('names an interconnect that loses large packets, as the doctor does', () => {
    const members = QUORATE.members.map((member) => ({
      ...member,
      links: member.links.slice(0, 1).map((link) => ({ ...link, lostBytes: 9000 })),
    }));
    const words = /loses packets of 9000 bytes to .*MTU_MISMATCH.*set the same MTU/;
    expect(renderStatus(plain, answer({ ...QUORATE, members })).join(' ')).toMatch(words);
    expect(JSON.stringify(checkMtu(members))).toMatch(words);
    expect(checkMtu(QUORATE.members)).toEqual([]);
  });

  it('of three nodes, one of them dead', () => {
    expect(`\n${renderStatus(plain, answer(QUORATE)).join('\n')}\n`).toBe(`
served; 1 alert
  warning: redundancy lost: node1 is dead -> holdfast why node1

cluster lab  quorate  leader node2  term 7  commit 1042

MEMBER        STATE  MODE    ROLE    VERSION  LINKS
node1         dead   online  voter   0.1.0    0/2 up
node2         alive  online  leader  0.1.0    2/2 up
node3 (here)  alive  online  voter   0.1.0    -
  node1: silent for 1 min 23 s on lan-a, lan-b

GROUP   PHASE    OWNER  ADDRESS  SINCE  MODE
ledger  serving  node2  -        -      online

ledger on node2:
  RESOURCE  TYPE         STATE
  disk      disk         started
  server    application  started
`);
  });

  it('of a node that is alone: stale, and why nothing is served', () => {
    expect(`\n${renderStatus(plain, answer(INQUORATE, true)).join('\n')}\n`).toBe(`
STALE: node3 cannot reach a majority of the cluster.
This is its last known state (log index 1042). It may be out of date.

no quorum: this node serves nothing; 3 alerts
  critical: only 1 of 3 voters is heard; 2 are needed -> holdfast problems NO_QUORUM
  warning: node1 is dead -> holdfast why node1
  warning: node2 is dead -> holdfast why node2
  to do: bring back members or interconnects; only if most nodes are lost for
    good, run \`holdfast cluster recover\` on a survivor. That discards what only
    they knew, and causes split-brain if they still run

cluster lab  NOT QUORATE  no leader  term 7  commit 1042

MEMBER        STATE  MODE    ROLE   VERSION  LINKS
node1         dead   online  voter  0.1.0    0/2 up
node2         dead   online  voter  0.1.0    0/2 up
node3 (here)  alive  online  voter  0.1.0    -
  node1: silent for 4.2 s on lan-a
  node1: no heartbeat yet on lan-b
  node2: silent for 4.2 s on lan-a
  node2: no heartbeat yet on lan-b

GROUP   PHASE        OWNER  ADDRESS  SINCE  MODE
ledger  unconfirmed  node2  -        -      online

ledger on node2:
  node3 cannot take it: IDENTITY_MISMATCH
  RESOURCE  TYPE         STATE
  disk      disk         unknown
  server    application  unknown
`);
  });

  it('has one line for the earlier failures of a served group, however many they are', () => {
    const [group] = QUORATE.groups;
    if (group === undefined) throw new Error('the fixture has a group');
    const failures = Array.from({ length: 60 }, (_, i) => {
      return {
        epoch: i + 1,
        node: `node${1 + (i % 3)}`,
        code: 'MOUNT_FAILED',
        detail: 'exit 32',
        hadServed: i === 59,
      };
    });
    const lines = renderStatus(plain, answer({ ...QUORATE, groups: [{ ...group, failures }] }));
    expect(lines.filter((line) => line.includes('MOUNT_FAILED'))).toEqual([
      '  earlier, it failed on all 3 nodes: MOUNT_FAILED: exit 32',
    ]);
  });

  it('shows the addresses of each group, and since when it is served', () => {
    const atMs = new Date(2026, 11, 18, 3, 5, 9).getTime();
    const ip = { resource: 'ip', type: 'floating-ip', state: 'started', code: null };
    const groups = QUORATE.groups.flatMap((group) => [
      {
        ...group,
        resources: [{ ...ip, address: '10.0.0.9' }],
        servedSince: { atMs, isExact: true },
      },
      { ...group, group: 'old', servedSince: { atMs, isExact: false } },
    ]);
    expect(renderStatus(plain, answer({ ...QUORATE, groups })).join('\n')).toContain(`
GROUP   PHASE    OWNER  ADDRESS   SINCE                   MODE
ledger  serving  node2  10.0.0.9  Dec 18 03:05:09         online
old     serving  node2  -         before Dec 18 03:05:09  online
`);
  });

  it('says why the stop of a stopped group hangs, although that is no outage', () => {
    const why = 'STOP_BLOCKED: node2 cannot stop server';
    const change = { mode: 'standby', phase: 'releasing', served: false, why } as const;
    const groups = QUORATE.groups.map((group) => ({ ...group, ...change }));
    const lines = renderStatus(plain, answer({ ...QUORATE, groups }));
    expect(lines.filter((line) => line.includes('node2 cannot stop server'))).toHaveLength(1);
  });

  it('says what is wrong with a resource only once', () => {
    const sick = { resource: 'app', type: 'application', state: 'degraded', code: 'SLOW' };
    const resources = [{ ...sick, detail: 'the pool is sick' }];
    const groups = QUORATE.groups.map((group) => ({ ...group, resources }));
    const lines = renderStatus(plain, answer({ ...QUORATE, groups }));
    expect(lines.filter((line) => line.includes('pool'))).toEqual([
      '  warning: app of ledger is degraded: SLOW: the pool is sick -> holdfast why ledger',
    ]);
  });

  it('on the leader shows who lags, who becomes what, and what that waits for', () => {
    const [node1, node2, node3] = QUORATE.members;
    if (node1 === undefined || node2 === undefined || node3 === undefined) throw new Error('three');
    const waits = 'CATCHING_UP: node1 does not have the whole log yet';
    const members = [
      { ...node1, raft: 'learner', lag: 812, waits, links: [], addresses: {} },
      { ...node2, lag: 0, links: [], addresses: {} },
      { ...node3, role: 'leaving', raft: 'outgoing', lag: 3, addresses: {} },
    ] as const;
    expect(`\n${renderMembers(plain, members).join('\n')}\n`).toBe(`
MEMBER        STATE  MODE    ROLE              LAG  VERSION  LINKS
node1         dead   online  learner -> voter  812  0.1.0    0/0 up
node2         alive  online  leader            0    0.1.0    0/0 up
node3 (here)  alive  online  outgoing -> out   3    0.1.0    -
  node1 was admitted and has not connected yet.
`);
    expect(renderMembers(plain, [{ ...members[0], state: 'alive' }]).join()).toContain(
      'does not have the whole log yet',
    );
  });

  it('says when the disk of the log does not answer', () => {
    const lines = renderStatus(plain, answer({ ...QUORATE, logStalled: true }));
    expect(lines[2]).toBe('  warning: the log disk of node3 does not answer -> holdfast doctor');
    expect(renderStatus(plain, answer(QUORATE)).join()).not.toContain('log disk');
  });

  it('says what to do when the disk of the log is full', () => {
    const full = { ...QUORATE, logStalled: true, logProblem: 'DATA_DISK_FULL' } as const;
    const text = renderStatus(plain, answer(full)).join('\n');
    expect(text).toContain('node3 reports DATA_DISK_FULL -> holdfast problems DATA_DISK_FULL');
    expect(text).toContain('to do: free at least 64 MiB, and the node recovers');
    expect(text).not.toContain('does not answer');
  });

  it('on the owner shows lease and resources', () => {
    const [group] = QUORATE.groups;
    if (group === undefined) throw new Error('the fixture has a group');
    const local = {
      state: 'serving',
      epoch: 6,
      leaseRemainingMs: 310,
      resources: [
        { resource: 'ledger-data', type: 'filesystem', state: 'started', code: null },
        { resource: 'app', type: 'application', state: 'failed', code: 'PROBE_FAILED' },
      ],
    };
    const lines = renderStatus(
      plain,
      answer({ ...QUORATE, groups: [{ ...group, local, resources: local.resources }] }),
    );
    expect(`\n${lines.slice(-4).join('\n')}\n`).toBe(`
ledger on node2 (lease 310 ms):
  RESOURCE     TYPE         STATE
  ledger-data  filesystem   started
  app          application  failed: PROBE_FAILED
`);
  });

  it('says why a peer is refused, and does not call it dead', () => {
    const refused = 'WRONG_CLUSTER';
    const members = QUORATE.members.map((member) =>
      member.state === 'dead'
        ? { ...member, refused, links: member.links.map((link) => ({ ...link, refused })) }
        : member,
    );
    const lines = renderStatus(plain, answer({ ...QUORATE, members }));
    expect(lines[1]).toContain('warning: redundancy lost: node1 is refused: WRONG_CLUSTER');
    expect(lines).toContain('  node1: refused: WRONG_CLUSTER on lan-a, lan-b');
    expect(lines.join()).not.toContain('dead');
  });

  it.each([QUORATE, INQUORATE])(
    'fits into 80 columns with the longest names and eight interconnects',
    (status) => {
      const links = Array.from(
        { length: 8 },
        (_, i) =>
          ({ interconnect: `lan-${i}`, state: 'dead', silentMs: 83_000, refused: null }) as const,
      );
      const wide = {
        links,
        mode: 'maintenance',
        raft: 'outgoing',
        lag: 12_345,
        state: 'suspect',
        version: '10.20.30-rc.1+build5',
      } as const;
      const members = status.members.map((member) => ({ ...member, ...wide }));
      const text = JSON.stringify(answer({ ...status, members }, true));
      const long = JSON.parse(
        text.replace(/node\d|ledger|lan-\d|server|lab/g, (name) => name.padEnd(64, 'x')),
      );
      const tooWide = (terminal: Terminal) =>
        renderStatus(terminal, long).filter((line) => line.length > 80);
      expect(tooWide({ ...plain, wraps: true })).toEqual([]);
      // In a pipe, an alert is one line, however long it is.
      const alert = /^ {2}(warning|critical): .* -> holdfast /;
      expect(tooWide(terminalOf({}, {})).filter((line) => !alert.test(line))).toEqual([]);
    },
  );

  it('has colour on a terminal, and columns that stand just as well', () => {
    const colour = renderStatus({ ...plain, colour: true }, answer(INQUORATE, true)).join('\n');
    expect(colour).toContain('\u001b[1m\u001b[97m\u001b[41mSTALE');
    // biome-ignore lint/suspicious/noControlCharactersInRegex: the sequences are what is removed
    const stripped = colour.replace(/\u001b\[[\d;]*m/g, '').replace(/ +$/gm, '');
    expect(stripped).toBe(renderStatus(plain, answer(INQUORATE, true)).join('\n'));
  });
});

describe('timeline', () => {
  it('of a failover from node1 to node2, decided by node3', () => {
    expect(`\n${renderTimeline(plain, TIMELINE).join('\n')}\n`).toBe(`
ledger  epoch 6  failover from node1 to node2  358 ms in all
  Dec  8 03:05:09, unplanned: node1 stopped answering (silence on lan-a and
  lan-b)
  detect             node3  ██████████████████████                        204 ms
  elect              node3                        ██                       18 ms
  decide             node3                          █                       6 ms
  fence        disk  node2                           █                     14 ms
  mount        data  node2                            ███████              61 ms
  address      ip    node2                               ▏          0 ms of 2 ms
  application  app   node2                                   ████          35 ms
  serve        app   node2                                       ██        20 ms
`);
  });

  it('on a console without block characters', () => {
    const chart = renderTimeline({ ...plain, unicode: false }, TIMELINE).slice(3);
    expect(chart.join('')).toMatch(/^[\x20-\x7e]+$/);
    expect(chart[5]).toContain('|');
  });

  it('fits into the width of the terminal, whatever the durations are', () => {
    for (const width of [40, 60, 80, 160]) {
      for (const factor of [0.001, 1, 1_000]) {
        const timings = TIMINGS.map((timing) => ({
          ...timing,
          durationMs: timing.durationMs * factor,
          startedMs: timing.startedMs * factor,
        }));
        const longest = Math.max(
          ...renderTimeline({ ...plain, width }, { ...RECOVERY, timings })
            .slice(1)
            .map((l) => l.length),
        );
        expect(longest).toBeLessThanOrEqual(Math.max(width, 46));
      }
    }
  });

  it('never compares the clocks of two nodes: the owner goes on where the leader ended', () => {
    const { bars } = timelineChart(RECOVERY);
    expect(bars.map(({ phase, offsetMs }) => [phase, offsetMs])).toEqual([
      ['detect', 0],
      ['elect', 204],
      ['decide', 222],
      ['fence', 228],
      ['mount', 242],
      ['address', 268],
      ['application', 303],
      ['serve', 338],
    ]);
  });

  it('nor two lives of one node', () => {
    const [detect, , , fence] = TIMINGS;
    if (detect === undefined || fence === undefined) throw new Error('the fixture has timings');
    const timings = [detect, { ...fence, node: 'node3', incarnation: 99 }];
    const { bars } = timelineChart({ ...RECOVERY, timings });
    expect(bars[1]?.offsetMs).toBe(detect.durationMs);
  });

  it('of nothing is a sentence', () => {
    expect(renderTimeline(plain, { ...RECOVERY, timings: [], evidence: '' })).toEqual([
      'volume ledger  generation 4  recovery without node1  358 ms in all',
      '  no phase was measured',
    ]);
  });
});

describe('history', () => {
  it('tells a failover', () => {
    const when = 'Dec  8 03:05:09';
    const atMs = new Date(2026, 11, 8, 3, 5, 9).getTime();
    const short = HISTORY.map((entry) => ({
      ...entry,
      timings: entry.timings.slice(0, 3),
      ...(entry.group === null ? {} : { atMs }),
    }));
    expect(`\n${renderHistory(plain, short).join('\n')}\n`).toBe(`
INDEX  WHEN             GROUP   EPOCH  EVENT
3      -                -       -      the cluster was created
1036   ${when}  ledger  6      failover: node1 -> node2; silence, seen by node3 (silent: lan-a 204 ms, lan-b 204 ms)
1038   ${when}  ledger  6      node2 reserved ledger-disk
1041   ${when}  ledger  6      served by node2 (detect 204 ms, elect 18 ms, decide 6 ms)
`);
  });

  it('events are sentences too', () => {
    const [created] = HISTORY;
    if (created === undefined) throw new Error('the fixture has entries');
    expect(eventText({ kind: 'history', entry: created })).toBe('cluster: the cluster was created');
    const voters = ['node1', 'node2', 'node3'];
    const change = { kind: 'configuration', voters, outgoing: [], learners: [] } as const;
    expect(eventText(change)).toBe('cluster: node1, node2, node3 vote');
    const joint = { ...change, outgoing: ['node1', 'node2'], learners: ['node4'] };
    expect(eventText(joint)).toBe(
      'cluster: node1, node2, node3 vote, together with node1, node2; learners: node4',
    );
    expect(eventText({ ...change, voters: [] })).toBe('cluster: no node votes');
    expect(eventText({ kind: 'leader', leader: null, term: 4 })).toBe(
      'cluster: NO LEADER in term 4',
    );
    expect(
      eventText({ kind: 'local', group: 'g', epoch: 2, state: 'frozen', detail: 'lease lost' }),
    ).toBe('g epoch 2: frozen on this node (lease lost)');
    expect(eventText({ kind: 'lost', lost: 3 })).toContain('3 events were missed');
  });
});

describe('the terminal', () => {
  it.each([
    [
      { isTTY: true, columns: 120 },
      { LANG: 'en_GB.UTF-8' },
      { width: 120, colour: true, unicode: true, wraps: true },
    ],
    [
      { isTTY: true, columns: 120 },
      { LANG: 'C', NO_COLOR: '1' },
      { width: 120, colour: false, unicode: false, wraps: true },
    ],
    [
      { isTTY: true, columns: 10 },
      { TERM: 'dumb' },
      { width: 40, colour: false, unicode: false, wraps: true },
    ],
    [{}, {}, { width: 100, colour: false, unicode: true, wraps: false }],
    [
      {},
      { COLUMNS: '70', LC_ALL: 'C' },
      { width: 70, colour: false, unicode: false, wraps: false },
    ],
  ])('%j with %j', (stream, env, expected) => {
    expect(terminalOf(stream, env)).toEqual(expected);
  });

  it.each([
    [0.4, '0 ms'],
    [999, '999 ms'],
    [4_200, '4.2 s'],
    [83_000, '1 min 23 s'],
    [11_100_000, '3 h 5 min'],
  ])('%d ms reads %s', (ms, text) => {
    expect(durationText(ms)).toBe(text);
  });
});

it('watch dates an entry of the history by its commit, however late it arrives', () => {
  const atMs = new Date(2020, 0, 2, 3, 4, 5, 6).getTime();
  const times = HISTORY.map((entry) => whenText({ kind: 'history', entry: { ...entry, atMs } }));
  expect(new Set(times)).toEqual(new Set(['Jan  2 03:04:05.006']));
  expect(whenText({ kind: 'lost', lost: 3 }).trim()).toBe('-');
});
