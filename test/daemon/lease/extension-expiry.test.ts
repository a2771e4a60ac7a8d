/**
 * How a node ends an extension that its owner cannot end.
 * `test/tools/simulation/extensions.wide.test.ts` has the scenarios.
 */
import { describe, expect, it } from 'vitest';
import type { Command } from '../../../src/cluster/command.ts';
import { extensionOf } from '../../../src/cluster/queries.ts';
import type { ClusterState } from '../../../src/cluster/state.ts';
import { ExtensionExpiry } from '../../../src/daemon/lease/extension-expiry.ts';
import { EPSILON_MS } from '../../../src/daemon/lease/lease-granter.ts';
import type { View } from '../../../src/detector/view.ts';
import { applyAll, group, serving } from '../../cluster/a-cluster.ts';
import { aNode, applied, ofKind, TIMEOUTS } from '../a-node.ts';

const HOUR_MS = 3_600_000;
const TERMS = { id: 'x', purpose: 'disarm', forMs: 12 * HOUR_MS } as const;
const disarmed = applyAll(serving, { kind: 'extend', node: 'n1', ...TERMS });

/** What a daemon submits, and when, in the time after its start. */
function submittedBy(
  state: ClusterState,
  untilMs: number,
  { leader = 'node1', peer = 'alive' } = {},
) {
  const view = () => ({ nodes: { node2: { node: 'node2', state: peer } } }) as unknown as View;
  const expiry = new ExtensionExpiry(
    aNode({ replica: { state }, raft: { leader }, detection: { view } }),
  );
  expiry.step({ kind: 'start' }, 0);
  const all: { command: Command; atMs: number }[] = [];
  for (let atMs = expiry.nextDeadlineMs; atMs <= untilMs; atMs = expiry.nextDeadlineMs) {
    const effects = expiry.step({ kind: 'deadline' }, atMs);
    all.push(...ofKind(effects, 'submit').map(({ command }) => ({ command, atMs })));
  }
  return all;
}

it('after 11 of 12 hours, a new daemon waits one hour', () => {
  const notes = submittedBy(disarmed, 11 * HOUR_MS).map(({ command }) => command);
  expect(notes).toHaveLength(44);
  const ends = submittedBy(applyAll(disarmed, ...notes), 13 * HOUR_MS, { leader: 'node2' });
  expect(ends.map(({ command }) => command.kind)).toEqual(['end-extension']);
  for (const { atMs } of ends) {
    expect(atMs).toBeGreaterThan(HOUR_MS);
    expect(atMs).toBeLessThan(1.1 * HOUR_MS);
  }
});

it.each([{ leader: 'node2' }, { peer: 'dead' }])('a node with %o commits no rest', (situation) => {
  expect(submittedBy(disarmed, 11 * HOUR_MS, situation)).toEqual([]);
});

it('a late note, or one about another extension, changes nothing', () => {
  const note = (node: string, id: string, leftMs: number) =>
    ({ kind: 'extensions-counted', left: [{ node, id, leftMs }] }) as const;
  const after = applyAll(
    disarmed,
    note('n1', 'x', 50),
    note('n1', 'x', 60),
    note('n1', 'y', 5),
    note('n3', 'x', 5),
  );
  expect(extensionOf(after, group(after))?.leftMs).toBe(50);
});

describe('a node that applies an extension', () => {
  const RESTART = { id: 'r', purpose: 'restart', forMs: 10_000, bootId: 'first' } as const;
  const ON_N1 = { node: 'n1' } as const;
  const END = { kind: 'end-extension', ...ON_N1, id: 'r', detail: '' } as const;
  const LASTS_MS = RESTART.forMs * (1 + 2 * TIMEOUTS.clockDrift) + EPSILON_MS;
  const ELIGIBLE = { kind: 'preflight-checked', group: 'web', code: null } as const;

  /** It applies the extension of n1 at 500 ms. */
  function aCounter(name: string, { runsGroup = false, bootId = 'first' } = {}) {
    const owned = () => (runsGroup ? ({} as never) : undefined);
    const node = aNode({
      bootId,
      config: { node: name },
      replica: { state: serving },
      groups: { owned },
    });
    const expiry = new ExtensionExpiry(node);
    const step = (...args: Parameters<ExtensionExpiry['step']>) =>
      ofKind(expiry.step(...args), 'submit').map(({ command }) => command);
    const commit = (command: Command, now: number) => {
      node.replica.state = applyAll(node.replica.state, command);
      step(applied({ envelope: { origin: 'n1', incarnation: 1, requestId: 1, command } }), now);
    };
    commit({ kind: 'extend', ...ON_N1, ...RESTART }, 500);
    return { expiry, node, step, commit };
  }

  it('ends it once, after its whole time and the drift of both clocks', () => {
    const { expiry, step, commit } = aCounter('n2');
    expect(expiry.nextDeadlineMs).toBe(500 + LASTS_MS);
    expect(step({ kind: 'deadline' }, 499 + LASTS_MS)).toEqual([]);
    expect(step({ kind: 'deadline' }, 500 + LASTS_MS)).toMatchObject([{ kind: END.kind, id: 'r' }]);
    commit({ kind: 'extension-held', ...ON_N1, id: 'r' }, 20_000);
    expect(expiry.nextDeadlineMs).toBe(Infinity);
  });

  it('does not count again at a later entry about it', () => {
    const { expiry, commit } = aCounter('n2');
    commit({ kind: 'extension-held', ...ON_N1, id: 'r' }, 5_000);
    expect(expiry.nextDeadlineMs).toBe(500 + LASTS_MS);
  });

  it('forgets it when the owner has ended it', () => {
    const { expiry, commit } = aCounter('n2');
    commit(END, 5_000);
    expect(expiry.nextDeadlineMs).toBe(Infinity);
  });

  it('counts the next one from its start, even if a snapshot hides the end of the first', () => {
    const { expiry, node, step } = aCounter('n2');
    const next = { kind: 'extend', ...ON_N1, ...RESTART, id: 's' } as const;
    node.replica.state = applyAll(node.replica.state, END, next);
    step({ kind: 'restore' } as Parameters<ExtensionExpiry['step']>[0], 9_000);
    expect(expiry.nextDeadlineMs).toBe(9_000 + LASTS_MS);
  });

  it('frees a group from its own at once if it is eligible for it again', () => {
    const { step } = aCounter('n1');
    expect(step(ELIGIBLE, 600)).toEqual([
      { kind: 'vacated', group: 'web', expectedEpoch: 1, ...ON_N1 },
    ]);
    expect(step(ELIGIBLE, 700)).toEqual([]);
  });

  it('frees a group after a reboot, even if it is not eligible', () => {
    const { step } = aCounter('n1', { bootId: 'second' });
    expect(step({ ...ELIGIBLE, code: 'DISK_NOT_FOUND' }, 600)).toMatchObject([{ kind: 'vacated' }]);
  });

  it.each([
    ['is another node', 'n2', false, null],
    ['still holds a resource', 'n1', false, 'RESOURCE_HELD'],
    ['runs the group', 'n1', true, null],
  ])('frees no group after a check of its eligibility if it %s', (_, name, runsGroup, code) => {
    expect(aCounter(name, { runsGroup }).step({ ...ELIGIBLE, code }, 600)).toEqual([]);
  });
});
