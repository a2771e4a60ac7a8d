/** When the loss of a connection costs the lease. */
import { describe, expect, it } from 'vitest';
import { Isolation } from '../../../src/daemon/lease/isolation.ts';
import { aNode, TIMEOUTS } from '../a-node.ts';

it.each([
  ['no connection is left', {}, ['isolated']],
  [
    'the last connection opened after the request of the lease',
    { reconnectedMs: 501 },
    ['isolated'],
  ],
  ['the last connection opened before that request', { reconnectedMs: 500 }, []],
])('when %s', (_, remaining, expected) => {
  const node = aNode({
    lease: { oldestRequest: { kind: 'made', atMs: 500 } },
    witness: { isVoter: false },
    pulse: { servers: ['node1', 'node2', 'node3'] },
  });
  const effects = new Isolation(node).step({ kind: 'alone', ...remaining }, 1_000);
  expect(effects.map(({ kind }) => kind)).toEqual(expected);
});

it.each([
  ['inherited', ['isolated']],
  ['none', []],
] as const)('when a connection is left and the oldest request is %s', (kind, expected) => {
  const node = aNode({
    lease: { oldestRequest: { kind } },
    witness: { isVoter: false },
    pulse: { servers: ['node1', 'node2', 'node3'] },
  });
  const effects = new Isolation(node).step({ kind: 'alone', reconnectedMs: 1 }, 1_000);
  expect(effects.map((effect) => effect.kind)).toEqual(expected);
});

describe.each([
  ['one of two servers with a witness', true, ['node1', 'node2']],
  ['the only voter', false, ['node1']],
])('%s, when it is alone,', (_, isVoter, servers) => {
  const ROUND = { kind: 'quorum-round', asker: 'isolation', readId: 1 } as const;
  const ISOLATED = [{ kind: 'isolated', why: expect.stringContaining('majority') }];
  /** The other half of the short wait is left for silencing the groups. */
  const DUE_MS = 1_000 + TIMEOUTS.shortWaitMs / 2;

  function asking() {
    const isolation = new Isolation(aNode({ witness: { isVoter }, pulse: { servers } }));
    const alone = (now: number) => isolation.step({ kind: 'alone' }, now);
    const wake = (now: number) => isolation.step({ kind: 'deadline' }, now);
    const answer = (index: number | null) =>
      isolation.step({ ...ROUND, kind: 'read-index', index }, 1_001);
    expect(alone(1_000)).toEqual([ROUND]);
    return { isolation, alone, wake, answer };
  }

  it('keeps its lease if a quorum round succeeds, and asks again at the next loss', () => {
    const { alone, wake, answer } = asking();
    expect([answer(5), wake(DUE_MS)]).toEqual([[], []]);
    expect(alone(2_000)).toEqual([ROUND]);
  });

  it('voids its lease if that round fails', () => {
    expect(asking().answer(null)).toEqual(ISOLATED);
  });

  it('voids its lease once, after half of the short wait without an answer', () => {
    const { isolation, wake } = asking();
    expect(isolation.nextDeadlineMs).toBe(DUE_MS);
    expect([wake(DUE_MS - 1), wake(DUE_MS), wake(DUE_MS + 1)]).toEqual([[], ISOLATED, []]);
  });

  it('does not rely on a round that began before a second loss', () => {
    expect(asking().alone(1_001)).toEqual(ISOLATED);
  });
});
