/** When a standby checks a group. */
import { expect, it } from 'vitest';
import { emptyState, firstState, type GroupState } from '../../../src/cluster/state.ts';
import type { OwnedGroup } from '../../../src/daemon/owner/owned-group.ts';
import { Preflight } from '../../../src/daemon/owner/preflight.ts';
import { groupNamed } from '../a-group.ts';
import { aNode, applied, TIMEOUTS } from '../a-node.ts';

const SERVED: GroupState = {
  ...firstState(groupNamed('g', [])),
  phase: 'serving',
  owner: 'node2',
  epoch: 5,
};
const stateOf = (changes: Partial<GroupState> = {}) => ({
  ...emptyState,
  lastEpoch: 5,
  groups: { g: { ...SERVED, ...changes } },
});
const RELEASED = applied({ before: stateOf(), after: stateOf({ phase: 'releasing' }) });
const CHECK = [{ kind: 'check-preflight', group: 'g' }];

const checked = (code: string | null) => ({ kind: 'preflight-checked', group: 'g', code }) as const;

/** Its first check is under way. */
function aStandby() {
  const node = aNode({ replica: { state: stateOf() }, groups: { owned: () => undefined } });
  const preflight = new Preflight(node);
  expect(preflight.step({ kind: 'deadline' }, 0)).toEqual(CHECK);
  return { node, preflight, codes: () => preflight.verdicts().map(({ code }) => code) };
}

it('a group that runs here is not checked', () => {
  const groups = { owned: () => ({}) as OwnedGroup };
  const preflight = new Preflight(aNode({ replica: { state: stateOf() }, groups }));
  const events = [{ kind: 'deadline' } as const, RELEASED];
  expect(events.flatMap((event) => preflight.step(event, 0))).toEqual([]);
});

it('a group is checked at once when its service expects other data', () => {
  const { preflight } = aStandby();
  preflight.step(checked('SERVICE_VERSION_UNFIT'), 1);
  const after = stateOf({
    serviceData: [{ resource: 'app', type: 'redis', expected: { kind: 'any' } }],
  });
  expect(preflight.step(applied({ before: after, after }), 2)).toEqual([]);
  expect(preflight.step(applied({ before: stateOf(), after }), 2)).toEqual(CHECK);
});

it('an answer about an earlier definition does not count', () => {
  const { node, preflight, codes } = aStandby();
  node.replica.state = stateOf({ revision: SERVED.revision + 1 });
  expect(preflight.step(checked(null), 1)).toEqual(CHECK);
  expect(codes()).toEqual([]);
});

it.each([
  ['STATE_ROLLED_BACK', {}],
  ['FOREIGN_RESERVATION', { issuedKeys: [] }],
])('%s for a newer key is checked again when its assignment arrives', (code, record) => {
  const { node, preflight, codes } = aStandby();
  node.replica.state = { ...stateOf(), ...record };
  preflight.step(checked(code), 1);
  node.replica.state = { ...stateOf(), lastEpoch: 6 };
  expect(preflight.step(applied({ before: stateOf(), after: node.replica.state }), 30)).toEqual(
    CHECK,
  );
  expect(codes()).toEqual([]);
  preflight.step(checked(null), 31);
  expect(codes()).toEqual([null]);
});

it('a newer key whose assignment never arrives makes the node ineligible', () => {
  const { preflight, codes } = aStandby();
  preflight.step(checked('STATE_ROLLED_BACK'), 1);
  expect([codes(), preflight.nextDeadlineMs]).toEqual([[], 1 + TIMEOUTS.silenceMs]);
  preflight.step({ kind: 'deadline' }, preflight.nextDeadlineMs);
  expect(codes()).toEqual(['STATE_ROLLED_BACK']);
});

it('a node is not eligible before its initiator names are committed', () => {
  const { preflight, codes } = aStandby();
  const initiators = ['iqn.a'];
  expect(preflight.step({ ...checked(null), initiators }, 1)).toMatchObject([
    { kind: 'submit', command: { kind: 'set-initiators', node: 'node1', initiators } },
  ]);
  expect(codes()).toEqual([]);
});

it('a replacement does not take the names of the earlier machine for its own', () => {
  const initiators = ['iqn.a'];
  const codesWith = (peerId: string) => {
    const own = { node: 'node1', number: 1, peerId: 'new', addresses: {} };
    const rest = { mode: 'online', role: 'voter', losses: [], capacity: null } as const;
    const known = { ...rest, member: { ...own, peerId }, initiators };
    const preflight = new Preflight(
      aNode({
        config: { invited: true, members: [own] },
        replica: { state: { ...stateOf(), members: { node1: known } } },
        groups: { owned: () => undefined },
      }),
    );
    preflight.step({ kind: 'deadline' }, 0);
    preflight.step({ ...checked(null), initiators }, 1);
    return preflight.verdicts().map(({ code }) => code);
  };
  expect([codesWith('old'), codesWith('new')]).toEqual([[], [null]]);
});
