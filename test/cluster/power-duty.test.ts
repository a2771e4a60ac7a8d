/** Which machines the next owner of a group must switch off. */
import { expect, test } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { powerTargets } from '../../src/cluster/power-duty.ts';
import { restoredState } from '../../src/cluster/restored.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import {
  applyAll,
  assign,
  founded,
  group,
  member,
  refusal,
  resource,
  serving,
} from './a-cluster.ts';

const by = 'ada';
const POWER = resource('power', 'power-fence');
const on = (node: string, expectedEpoch: number) => ({ group: 'web', expectedEpoch, node });
const fenced = (node: string, epoch: number): Command => ({
  kind: 'power-fenced',
  ...on(node, epoch),
  bootId: 'a',
});
const stopped = (node: string, epoch: number, clean = false): Command => {
  return { kind: 'stopped', ...on(node, epoch), clean, proof: 'owner', secret: null };
};
const define = (expectedRevision: number, ...resources: ResourceDefinition[]): Command => {
  return {
    kind: 'define-group',
    definition: { group: 'web', resources, preferred: [] },
    expectedRevision,
    by,
  };
};
const EXPIRED: Command = { kind: 'expired', group: 'web', expectedEpoch: 1, detail: '' };
const VOUCH: Command = { kind: 'vouch', nodes: [], groups: ['web'], by };
const TO_N2 = assign('web', 1, 'n2');

const onN1 = applyAll(founded, define(1, POWER), assign('web', 0, 'n1'), fenced('n1', 1));
const targetsOfN3 = (state: ClusterState) => powerTargets(group(state), 'n3');

test.each<readonly [string, readonly Command[], readonly string[]]>([
  ['the owner hangs', [], ['n1']],
  ['its lease has run out', [EXPIRED], ['n1']],
  [
    'it has failed, and reported no stop',
    [{ kind: 'takeover-failed', ...on('n1', 1), code: 'X', detail: '' }],
    ['n1'],
  ],
  ['it has stopped in order', [stopped('n1', 1, true)], []],
  ['it has killed its processes', [stopped('n1', 1)], []],
  ['it reports its stop long after its lease', [TO_N2, stopped('n1', 1)], []],
  ['the next owner has died before its fence', [TO_N2, assign('web', 2, 'n3')], ['n1']],
  [
    'the fence of the next owner has failed',
    [TO_N2, stopped('n2', 2), assign('web', 2, 'n3')],
    ['n1'],
  ],
  ['the fence of the next owner has succeeded', [TO_N2, fenced('n2', 2), fenced('n2', 2)], ['n2']],
  ['the own machine ran it', [assign('web', 1, 'n3'), fenced('n3', 2), assign('web', 2, 'n3')], []],
  ['an operator vouches for the former owner', [TO_N2, VOUCH], []],
  ['an operator vouches while the owner is there', [VOUCH], ['n1']],
  ['an operator arms without force', [TO_N2, { kind: 'arm', by }], ['n1']],
  ['the fence has a new name', [EXPIRED, define(2, { ...POWER, name: 'board' })], ['n1']],
  ['the fence was removed', [EXPIRED, define(2)], []],
  [
    'the majority is lost',
    [{ kind: 'recover', survivors: ['n3'], epochJump: 9, by }],
    ['n1', 'n2'],
  ],
])('the targets after %s', (_, commands, targets) => {
  expect(targetsOfN3(applyAll(onN1, ...commands))).toEqual(targets);
});

test('an owner that was superseded cannot report its fence, so it starts nothing', () => {
  const state = applyAll(onN1, TO_N2, assign('web', 2, 'n3'));
  expect(refusal(state, fenced('n2', 2))).toBe('STALE_EPOCH');
  expect(refusal(state, fenced('n2', 3))).toBe('NOT_OWNER');
});

test('the machine that replaces a target is no target, and cannot speak for the old one', () => {
  const terms = { node: 'n1', role: 'voter', replaces: member(1).peerId, expiresAtMs: 1 } as const;
  const replaced = applyAll(
    onN1,
    TO_N2,
    { kind: 'invite', peerId: 'once', ...terms, by },
    { kind: 'set-role', node: 'n1', role: 'leaving', by },
    { kind: 'remove-member', node: 'n1' },
    { kind: 'admit-member', member: { ...member(1), peerId: 'new' }, invitation: 'once' },
    assign('web', 2, 'n1'),
  );
  expect(powerTargets(group(replaced), 'n1')).toEqual(['n1 (replaced)']);
  expect(refusal(replaced, stopped('n1', 1))).toBe('NOT_OWNER');
});

test('a restored cluster switches no machine off, since new machines get the old names', () => {
  const founding = { founder: { ...member(3), peerId: 'new' }, epochJump: 9, by };
  const { state, outcome } = restoredState(onN1, founding);
  expect([outcome.ok, targetsOfN3(state)]).toEqual([true, []]);
});

test('a group has one power fence, or no duty', () => {
  expect(refusal(founded, define(1, POWER, { ...POWER, name: 'again' }))).toBe(
    'INVALID_DEFINITION',
  );
  expect(refusal(serving, fenced('n1', 1))).toBe('INVALID_DEFINITION');
  const recovered = applyAll(serving, { kind: 'recover', survivors: ['n3'], epochJump: 9, by });
  expect(targetsOfN3(recovered)).toEqual([]);
});
