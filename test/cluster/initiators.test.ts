/** Members that the storage cannot tell apart. */
import { describe, expect, it } from 'vitest';
import { clashOf } from '../../src/cluster/initiators.ts';
import { restoredState } from '../../src/cluster/restored.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { applyAll, assign, definition, founded, member, outcomeOf, refusal } from './a-cluster.ts';

const named = (node: string, ...initiators: string[]) =>
  ({ kind: 'set-initiators', node, initiators }) as const;
const inherit = (node: string) => ({ kind: 'inherit-initiators', node, by: 'op' }) as const;
const twins = applyAll(founded, named('n1', 'iqn.a', 'nqn.x'), named('n2', 'iqn.b', 'nqn.x'));

it('one common name bars both members from a disk, and the history names both', () => {
  for (const node of ['n1', 'n2'])
    expect(refusal(twins, assign('web', 0, node))).toBe('INITIATOR_CLASH');
  expect(outcomeOf(twins, assign('web', 0, 'n3')).ok).toBe(true);
  expect(twins.history.at(-1)?.detail).toContain('n2 and n1 are both nqn.x to the storage');
});

it('a new name on one member frees both', () => {
  expect(outcomeOf(applyAll(twins, named('n2', 'nqn.y')), assign('web', 0, 'n1')).ok).toBe(true);
});

it('a twin still gets a group without a disk', () => {
  const plain = { ...definition('plain'), resources: [] };
  const state = applyAll(twins, {
    kind: 'define-group',
    definition: plain,
    expectedRevision: 0,
    by: 'op',
  });
  expect(outcomeOf(state, assign('plain', 0, 'n1')).ok).toBe(true);
});

it('a removed twin bars the other one until that has a new name or inherits the old one', () => {
  const left = applyAll(
    twins,
    { kind: 'set-role', node: 'n2', role: 'leaving', by: 'op' },
    { kind: 'remove-member', node: 'n2' },
  );
  const online = {
    kind: 'set-mode',
    subject: { kind: 'node', node: 'n1' },
    mode: 'online',
    by: 'op',
  } as const;
  expect(clashOf(applyAll(left, online), 'n1')).toContain('a removed member');
  expect(refusal(left, assign('web', 0, 'n1'))).toBe('INITIATOR_CLASH');
  for (const remedy of [named('n1', 'nqn.y'), inherit('n1')])
    expect(outcomeOf(applyAll(left, remedy), assign('web', 0, 'n1')).ok).toBe(true);
});

describe('a new machine with the name of a former member, which may thaw', () => {
  const by = 'op';
  const old = applyAll(founded, named('n1', 'iqn.1'), named('n2', 'iqn.2'));
  const renewed = (number: number) => ({ ...member(number), peerId: `new-${number}` });
  const joined = (state: ClusterState, number: number, terms = {}) =>
    applyAll(
      state,
      { kind: 'invite', peerId: 'key', node: null, role: 'voter', expiresAtMs: 1, by, ...terms },
      { kind: 'admit-member', member: renewed(number), invitation: 'key' },
    );
  const removed = applyAll(
    old,
    { kind: 'set-role', node: 'n2', role: 'leaving', by },
    { kind: 'remove-member', node: 'n2' },
  );
  const recovered = applyAll(old, { kind: 'recover', survivors: ['n1'], epochJump: 9, by });
  const restored = (number: number) =>
    restoredState(old, { founder: renewed(number), epochJump: 100, by }).state;

  it.each([
    ['founds a restored cluster', restored(2), 'n2'],
    ['joins a restored cluster', joined(restored(1), 2), 'n2'],
    ['joins a recovered cluster', joined(recovered, 4), 'n4'],
    ['replaces it', joined(removed, 2, { node: 'n2', replaces: member(2).peerId }), 'n2'],
    ['joins after it has left', joined(removed, 4), 'n4'],
  ])('%s, and gets no disk without a new name or the word of an operator', (_how, state, node) => {
    const twin = applyAll(
      state,
      { kind: 'set-mode', subject: { kind: 'cluster' }, mode: 'online', by },
      named(node, 'iqn.2'),
    );
    const take = assign('web', 0, node);
    expect(outcomeOf(twin, take)).toMatchObject({ code: 'INITIATOR_CLASH' });
    for (const remedy of [named(node, 'iqn.new'), inherit(node)])
      expect(outcomeOf(applyAll(twin, remedy), take).ok).toBe(true);
  });

  it('stays barred if the operator vouches for another machine', () => {
    const twin = applyAll(joined(restored(1), 2), named('n1', 'iqn.1'), named('n2', 'iqn.2'));
    const after = applyAll(twin, inherit('n1'));
    expect(clashOf(after, 'n1')).toBeNull();
    expect(clashOf(after, 'n2')).toBe('n2 and a removed member, n2, are both iqn.2 to the storage');
  });
});
