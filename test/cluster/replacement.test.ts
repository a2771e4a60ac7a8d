/** A new machine gets the name and number of a member only after that member is gone. */
import { expect, test } from 'vitest';
import { apply } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import { applyAll, member, serving } from './a-cluster.ts';

const by = 'ada';
const { peerId: replaces } = member(1);
const invite = (peerId: string): Command => {
  return { kind: 'invite', peerId, node: 'n1', role: 'voter', replaces, expiresAtMs: 1, by };
};
const admit = (peerId: string, invitation = 'first'): Command => {
  return { kind: 'admit-member', member: { ...member(1), peerId }, invitation };
};
const LEAVE: readonly Command[] = [
  { kind: 'set-role', node: 'n1', role: 'leaving', by },
  { kind: 'remove-member', node: 'n1' },
];
const invited = applyAll(
  serving,
  { kind: 'set-capacity', node: 'n1', capacity: { memory: 8 }, by },
  { kind: 'expired', group: 'web', expectedEpoch: 1, detail: '' },
  invite('first'),
  invite('second'),
);
const gone = applyAll(invited, ...LEAVE);
const replaced = applyAll(gone, admit('new'));

test('the replacement inherits number and capacity, but is not the previous owner', () => {
  expect(replaced.members['n1']).toMatchObject({
    member: { number: 1, peerId: 'new' },
    capacity: { memory: 8 },
  });
  expect(replaced.groups['web']?.previousOwner).toBe('n1 (replaced)');
});

test.each([
  ['while the old member is there', invited, admit('new'), 'MEMBER_EXISTS'],
  ['with the old key', gone, admit(replaces), 'REMOVED'],
  [
    'if it was invited for an earlier machine',
    applyAll(replaced, ...LEAVE),
    admit('newer', 'second'),
    'NAME_USED',
  ],
])('a replacement is refused %s', (_, state, command, code) => {
  expect(apply(state, 99, command).outcome).toMatchObject({ code });
});
