import { describe, expect, it } from 'vitest';
import type { HistoryEntry } from '../../../src/cluster/state.ts';
import { firstTiming } from '../../../src/cluster/timing.ts';
import type { Explanation } from '../../../src/operator/api/operator.ts';
import { checkPulse } from '../../../src/operator/cli/doctor/doctor.ts';
import { whyGroup, whyNode } from '../../../src/operator/explain/why.ts';
import { whyTimeouts } from '../../../src/operator/explain/why-timeouts.ts';
import { INQUORATE, QUORATE } from '../server/fake-daemon.ts';
import { HISTORY } from '../server/fake-history.ts';

const line = (index: number, change: Partial<HistoryEntry>): HistoryEntry => ({
  index,
  group: 'ledger',
  epoch: 6,
  event: 'assigned',
  node: null,
  from: null,
  reason: null,
  evidence: null,
  timings: [],
  detail: '',
  ...change,
});

const evidence = (change: Partial<NonNullable<HistoryEntry['evidence']>>) =>
  ({ kind: 'reported', observer: 'node3', perInterconnectMs: {}, detail: '', ...change }) as const;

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
    expect(told(whyGroup(QUORATE, [before, ...HISTORY], 'ledger'))).toEqual([
      '1041 ledger is served by node2 in epoch 6.',
      '1036 Epoch 6 was given to node2 by failover. The leader, node3, had heard nothing from node1. ' +
        'Silence: 204 ms on lan-a, 204 ms on lan-b.',
      'now node1 may still be running. It can do no harm: the disk rejects its writes.',
      '1038 node2 reserved ledger-disk, which now refuses writes of older epochs.',
      '1041 node2 began to answer clients. Phases: detect 204 ms, elect 18 ms, decide 6 ms, ' +
        'fence 14 ms, mount 61 ms, address 2 ms, application 35 ms, serve 20 ms.',
      'now node3 could take it now.',
    ]);
  });

  it('without a disk does not call the old owner harmless', () => {
    const resources = [{ resource: 'ip', type: 'floating-ip', state: 'started', code: null }];
    const status = { ...QUORATE, groups: QUORATE.groups.map((one) => ({ ...one, resources })) };
    expect(
      told(whyGroup(status, [line(900, { epoch: 5, node: 'node1' }), ...HISTORY], 'ledger')),
    ).toContain(
      'now node1 may still be running. Its lease has run out, and its address is blocked.',
    );
  });

  it('answered late, although every phase was short: what lies between them is told', () => {
    const on = { node: 'node2', incarnation: 1 };
    const timings = [
      { ...on, phase: 'fence', startedMs: 100, durationMs: 40 },
      { ...on, phase: 'mount', startedMs: 120, durationMs: 80 },
      { ...on, phase: 'address', startedMs: 4_500, durationMs: 10 },
    ] as const;
    const history = HISTORY.map((one) => (one.event === 'serving' ? { ...one, timings } : one));
    const words = told(whyGroup(QUORATE, history, 'ledger')).join(' ');
    expect(words).toMatch(
      /address 10 ms\. The other 4\.3 s were spent waiting until the old owner/,
    );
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
    expect(words.slice(1, 4)).toEqual([
      '20 node1 was told to hand it over to node2 (move), by alice (uid 1000).',
      '22 Epoch 6 was given to node2 by move, as ordered (node1 has stopped the group).',
      '21 node1 reported that it stopped the group cleanly.',
    ]);
  });

  it('failed over by proof of death', () => {
    const proof = evidence({ kind: 'proof-of-death', perInterconnectMs: { 'lan-a': 31 } });
    const history = [line(22, { node: 'node2', from: 'node1', evidence: proof })];
    expect(told(whyGroup(QUORATE, history, 'ledger'))[1]).toBe(
      '22 Epoch 6 was given to node2 by failover. The leader, node3, had proof that no daemon runs on ' +
        'node1. Silence: 31 ms on lan-a.',
    );
  });

  it('is not served: says why, who failed with what meaning, and what to do', () => {
    const history = [
      line(30, { epoch: 5, node: 'node3' }),
      line(31, {
        epoch: 5,
        event: 'takeover-failed',
        node: 'node3',
        detail: 'FOREIGN_RESERVATION: key 0x99',
      }),
    ];
    const explanation = whyGroup(INQUORATE, history, 'ledger');
    const words = told(explanation);
    expect(words[0]).toMatch(
      /^now ledger is not served: .+ node2 owns it in epoch 6 \(phase: serving\)/,
    );
    expect(words[1]).toBe('now The history no longer shows how node2 got epoch 6.');
    expect(words[2]).toMatch(
      /^31 node3 could not start ledger: key 0x99 \(FOREIGN_RESERVATION, epoch 5\)\. Cause: /,
    );
    expect(explanation?.remedies.join()).toMatch(/^FOREIGN_RESERVATION: /);
  });

  it('failed after it had served: that is no failed start', () => {
    const on = { epoch: 5, node: 'node1' };
    const history = [
      line(1, on),
      line(2, { ...on, event: 'serving' }),
      line(3, { ...on, event: 'stopped', clean: false }),
      line(4, { ...on, event: 'takeover-failed', detail: 'DIED: app: exit 1' }),
      line(5, { node: 'node2', from: 'node1' }),
    ];
    expect(told(whyGroup(QUORATE, history, 'ledger')).slice(2, 4)).toEqual([
      '3 node1 reported that it stopped the group after a failure or by force.',
      '4 node1 stopped serving ledger: app: exit 1 (DIED, epoch 5).',
    ]);
  });

  it('was tried again and again: the newest failure of each kind is told, and how often it came', () => {
    const failed = (index: number, detail: string) =>
      line(index, { epoch: index - 26, event: 'takeover-failed', node: 'node3', detail });
    const history = [...Array(9).keys()].map((i) => failed(30 + i, 'MOUNT_FAILED: exit 32'));
    const words = told(whyGroup(INQUORATE, [...history, failed(39, 'USER_UNKNOWN: db')], 'ledger'));
    expect(words.filter((text) => text.includes('gave up ledger'))).toEqual([
      expect.stringMatching(/^38 .* exit 32 \(MOUNT_FAILED, epoch 12, 9 times\)/),
      expect.stringMatching(/^39 .* db \(USER_UNKNOWN, epoch 13\)/),
    ]);
  });

  it('stands still, since operators said so', () => {
    const status = {
      ...QUORATE,
      groups: QUORATE.groups.map((one) => ({ ...one, mode: 'maintenance' as const })),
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
    expect(told(whyNode(QUORATE, HISTORY, 'node1'))).toEqual([
      'now node3 sees node1 as dead (silent for 1 min 23 s on lan-a, lan-b). ' +
        'node1 is a voter.',
      '1036 ledger: Epoch 6 was given to node2 by failover. The leader, node3, had heard nothing from node1. ' +
        'Silence: 204 ms on lan-a, 204 ms on lan-b.',
    ]);
  });

  it('leads and owns', () => {
    const words = told(whyNode(QUORATE, HISTORY, 'node2'));
    expect(words).toEqual([
      'now node3 sees node2 as alive. node2 is the leader.',
      'now It owns ledger in epoch 6: serving.',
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
      'now node4 is not a member.',
      '7 node4 was admitted (as voter, invited by root).',
      '8 node4 was set to standby, by bob.',
      '9 node4 was removed.',
    ]);
    expect(whyNode(QUORATE, history, 'node5')).toBeNull();
  });

  it('cannot take a group, with meaning and remedy', () => {
    const explanation = whyNode(INQUORATE, [], 'node3');
    expect(told(explanation).at(-1)).toMatch(/^now node3 cannot take ledger: IDENTITY_MISMATCH: /);
    expect(explanation?.remedies[0]).toMatch(/^IDENTITY_MISMATCH: /);
  });
});
