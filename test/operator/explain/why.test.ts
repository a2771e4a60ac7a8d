import { describe, expect, it } from 'vitest';
import { checkPulse } from '../../../src/cli/doctor/doctor.ts';
import { terminalOf } from '../../../src/cli/render/terminal.ts';
import { renderWhy } from '../../../src/cli/render/why.ts';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import { firstTiming } from '../../../src/cluster/timing.ts';
import type { Explanation, GroupStatus } from '../../../src/operator/api/operator.ts';
import { whyGroup, whyNode } from '../../../src/operator/explain/why.ts';
import { whyTimeouts } from '../../../src/operator/explain/why-timeouts.ts';
import { INQUORATE, QUORATE } from '../server/fake-daemon.ts';
import { entry, HISTORY, OUTAGE } from '../server/fake-history.ts';

const line = (index: number, change: Partial<HistoryEntry>): HistoryEntry =>
  entry(index, { node: null, ...change });

const evidence = (change: Partial<NonNullable<HistoryEntry['evidence']>>) =>
  ({ kind: 'reported', observer: 'node3', perInterconnectMs: {}, detail: '', ...change }) as const;

const withGroup = (change: Partial<GroupStatus>) => ({
  ...QUORATE,
  groups: QUORATE.groups.map((group) => ({ ...group, ...change })),
});
const FAILURE = { epoch: 5, node: 'node3', code: 'APPLICATION_EXITED', detail: 'exit 1' };

const told = (explanation: Explanation | null): readonly string[] =>
  (explanation?.sentences ?? []).map(({ text, index }) => `${index ?? 'now'} ${text}`);

it.each([
  [420, 100, '{detection: 900ms}'],
  [2_000, 100, '{detection: 4s, lease: 12s}'],
  [420, 900, undefined],
  [3_600_000, 100, undefined],
])(
  'after a pause of %i ms with a detection of %i ms, the advice is %s',
  (silentMs, detectionMs, advice) => {
    const status = { ...QUORATE, timeouts: { detectionMs, leaseMs: 6_000 } };
    const history = [
      ...HISTORY,
      line(1050, { event: 'returned', group: null, node: 'node1', silentMs }),
    ];
    const adviceIn = (answer: unknown) => /`timeouts: (.*?)`/.exec(JSON.stringify(answer))?.[1];
    expect(adviceIn(whyGroup(status, history, 'ledger'))).toBe(advice);
    expect(adviceIn(whyNode(status, history, 'node1'))).toBe(advice);
    expect(adviceIn(whyTimeouts(firstTiming(status.timeouts), history))).toBe(advice);
    expect(adviceIn(checkPulse(status, history))).toBe(advice);
    expect(adviceIn(whyNode(status, history, 'node3'))).toBeUndefined();
  },
);

describe('why a group', () => {
  it('is where a failover by silence has brought it', () => {
    const before = line(900, { epoch: 5, node: 'node1', reason: 'boot' });
    expect(told(whyGroup(QUORATE, [before, ...HISTORY], 'ledger', [OUTAGE]))).toEqual([
      '1036 Epoch 6 was given to node2 by failover. The leader, node3, had heard nothing from node1. ' +
        'Silence: 204 ms on lan-a, 204 ms on lan-b.',
      '1038 node2 reserved ledger-disk, which now refuses writes of older epochs.',
      '1041 node2 began to answer clients.',
      '1041 It has had an unplanned outage of 358 ms (failover from node1 to node2) from Dec  8 03:05:09. ' +
        'Cause: node1 stopped answering (silence on lan-a and lan-b). The time went to: ' +
        'detect 204 ms, elect 18 ms, decide 6 ms, disk 14 ms, data 61 ms, ip 0 ms, app 55 ms.',
      'now node1 may still be running. It can do no harm: the disk rejects its writes.',
      'now node1 cannot take ledger: not heard (NODE_DEAD).',
    ]);
  });

  it('on a mirror names the legs as the fence, and no reservation', () => {
    const resource = 'ledger-disk';
    const status = withGroup({
      resources: [{ resource, type: 'mirror', state: 'started', code: null }],
      mirrors: [{ resource, state: 'redundant', legs: [] }],
    });
    const history = [line(900, { epoch: 5, node: 'node1' }), ...HISTORY];
    expect(told(whyGroup(status, history, 'ledger'))).toEqual(
      expect.arrayContaining([
        '1038 node2 took ledger-disk over, and no older epoch can write to its leg.',
        'now node1 may still be running. It can do no harm: its writes no longer reach a current leg.',
      ]),
    );
  });

  it('without a disk does not call the old owner harmless', () => {
    const resources = [{ resource: 'ip', type: 'floating-ip', state: 'started', code: null }];
    const status = { ...QUORATE, groups: QUORATE.groups.map((group) => ({ ...group, resources })) };
    expect(
      told(whyGroup(status, [line(900, { epoch: 5, node: 'node1' }), ...HISTORY], 'ledger')),
    ).toContain(
      'now node1 may still be running. Its lease has run out, and its address is blocked.',
    );
  });

  it('is where it is, also after other groups have pushed its entries out of the history', () => {
    const answer = whyGroup(QUORATE, [], 'ledger', [OUTAGE]);
    expect(answer?.answer[1]).toBe('It failed over, because node1 stopped answering.');
    expect(told(answer)[0]).toMatch(/^1041 It has had an unplanned outage of 358 ms/);
  });

  it('was moved, by whose order, and that the old owner had stopped', () => {
    const history = [
      line(10, { epoch: 5, node: 'node1', reason: 'boot', evidence: evidence({ kind: 'boot' }) }),
      line(20, {
        epoch: 5,
        event: 'released',
        from: 'node1',
        node: 'node2',
        reason: 'move',
        detail: 'by alice (uid 1000)',
      }),
      line(21, { epoch: 5, event: 'stopped', node: 'node1', clean: true }),
      line(22, {
        node: 'node2',
        from: 'node1',
        reason: 'move',
        evidence: evidence({ kind: 'operator', detail: 'node1 has stopped the group' }),
      }),
    ];
    const words = told(whyGroup(QUORATE, history, 'ledger'));
    expect(words.slice(0, 3)).toEqual([
      '20 node1 was told to hand it over to node2 (move), by alice (uid 1000).',
      '21 node1 reported that it stopped the group cleanly.',
      '22 Epoch 6 was given to node2 by move, as ordered (node1 has stopped the group).',
    ]);
  });

  it('failed over by proof of death', () => {
    const proof = evidence({ kind: 'proof-of-death', perInterconnectMs: { 'lan-a': 31 } });
    const history = [line(22, { node: 'node2', from: 'node1', evidence: proof })];
    expect(told(whyGroup(QUORATE, history, 'ledger'))[0]).toBe(
      '22 Epoch 6 was given to node2 by failover. The leader, node3, had proof that no daemon runs on ' +
        'node1. Silence: 31 ms on lan-a.',
    );
  });

  it.each<readonly [Partial<GroupStatus>, string]>([
    [{}, 'node3 could take it now. If node2 fails too, the cluster loses quorum.'],
    [{ failures: [FAILURE] }, 'Only node3 could try it, and it has failed there before.'],
    [
      { candidates: [{ node: 'node3', code: 'NODE_STANDBY', why: '' }] },
      'No other node can take it now.',
    ],
    [{ mode: 'maintenance' }, 'Maintenance keeps it there while node2 runs.'],
    [
      { disarmed: { forMs: 1, expiresAtMs: 1, by: 'bob' } },
      'node2 has a long lease, so there is no failover.',
    ],
  ])('is served with %j: %s', (change, outlook) => {
    expect(whyGroup(withGroup(change), HISTORY, 'ledger', [OUTAGE])?.answer).toEqual([
      'ledger is served by node2 in epoch 6.',
      'It failed over, because node1 stopped answering.',
      outlook,
    ]);
  });

  it('may be served elsewhere, if this node has no quorum', () => {
    const { answer, remedies } = whyGroup(INQUORATE, [], 'ledger') ?? {};
    expect(answer?.[0]).toBe(
      'node3 has no quorum, so it cannot tell whether another node serves ledger.',
    );
    expect(remedies).toEqual([expect.stringMatching(/^NO_QUORUM: /)]);
  });

  it('fails: three lines answer, the commands follow, and the evidence has the whole failure', () => {
    const long = { ...FAILURE, epoch: 6, detail: `${'word '.repeat(80)}end`, hadServed: false };
    const status = withGroup({
      served: false,
      owner: null,
      why: 'GROUP_RESTS: …',
      failures: [FAILURE, long],
    });
    const why =
      whyGroup(status, [line(31, { event: 'takeover-failed' })], 'ledger') ?? expect.fail();
    expect(renderWhy(terminalOf({}, {}), why).slice(0, 6)).toEqual([
      expect.stringMatching(/^ledger failed on node3: APPLICATION_EXITED: word/),
      expect.stringContaining('[...]'),
      'end; another try follows.',
      '',
      'What to do:',
      "- Read the application's output: `holdfast logs ledger`.",
    ]);
    expect(why.remedies.join()).toContain('`holdfast cleanup ledger`');
    expect(told(why).filter((text) => text.includes('node3'))).toEqual([
      expect.stringMatching(/^31 .* end \(APPLICATION_EXITED, epoch 6, 2 times\)/),
    ]);
  });

  it.each([
    ['still counts', [{ ...FAILURE, hadServed: true }], [], true],
    ['is forgotten', [], [], false],
    [
      'was followed by service on its node',
      [FAILURE],
      [line(9, { event: 'serving', node: 'node3' })],
      false,
    ],
  ])('had a failure that %s', (_, failures, later, isTold) => {
    const history = [
      line(4, { epoch: 5, node: 'node3', event: 'takeover-failed', detail: 'exit 1' }),
      ...later,
    ];
    const status = withGroup({ failures });
    for (const why of [whyGroup(status, history, 'ledger'), whyNode(status, history, 'node3')]) {
      expect(told(why).filter((text) => text.includes('exit 1'))).toEqual(
        isTold ? ['4 node3 stopped serving ledger: exit 1 (APPLICATION_EXITED, epoch 5).'] : [],
      );
    }
  });

  it('stands still, since operators said so', () => {
    const status = {
      ...QUORATE,
      groups: QUORATE.groups.map((group) => ({ ...group, mode: 'maintenance' as const })),
    };
    const history = [...HISTORY, line(1050, { event: 'mode', detail: 'maintenance, by bob' })];
    expect(told(whyGroup(status, history, 'ledger'))).toContain(
      '1050 ledger is in maintenance (maintenance, by bob).',
    );
  });

  it('control: what is not in the history is not told', () => {
    const words = told(whyGroup(QUORATE, [], 'ledger')).join('\n');
    expect(words).not.toMatch(/failover|silence|refuses writes|by alice/);
    expect(whyGroup(QUORATE, HISTORY, 'ghost')).toBeNull();
  });
});

describe('why a node', () => {
  it('is silent, and what it lost by that', () => {
    expect(whyNode(QUORATE, HISTORY, 'node1')).toMatchObject({
      answer: [
        'node3 sees node1 as dead (silent for 1 min 23 s on lan-a, lan-b).',
        'It is a voter, and owns no group.',
      ],
      remedies: [expect.stringMatching(/^NODE_DEAD: /)],
    });
    expect(told(whyNode(QUORATE, HISTORY, 'node1'))).toEqual([
      '1036 ledger: Epoch 6 was given to node2 by failover. The leader, node3, had heard nothing from node1. ' +
        'Silence: 204 ms on lan-a, 204 ms on lan-b.',
    ]);
  });

  it('leads and owns', () => {
    expect(whyNode(QUORATE, HISTORY, 'node2')?.answer).toEqual([
      'node3 sees node2 as alive.',
      'It is the leader, and owns ledger.',
    ]);
  });

  it('was admitted, set to standby and removed: the history remembers', () => {
    const own = { group: null, node: 'node4', epoch: 0 };
    const history = [
      line(7, { ...own, event: 'member-admitted', detail: 'as voter, invited by root' }),
      line(8, { ...own, event: 'mode', detail: 'standby, by bob' }),
      line(9, { ...own, event: 'member-removed' }),
    ];
    expect(told(whyNode(QUORATE, history, 'node4'))).toEqual([
      '7 node4 was admitted (as voter, invited by root).',
      '8 node4 was set to standby, by bob.',
      '9 node4 was removed.',
    ]);
    expect(whyNode(QUORATE, history, 'node5')).toBeNull();
  });

  it('cannot take a group, with meaning and remedy', () => {
    const explanation = whyNode(INQUORATE, [], 'node3');
    expect(told(explanation).at(-1)).toMatch(/^now node3 cannot take ledger: IDENTITY_MISMATCH: /);
    expect(explanation?.remedies.join()).toMatch(/^NO_QUORUM: .*,IDENTITY_MISMATCH: /);
  });
});
