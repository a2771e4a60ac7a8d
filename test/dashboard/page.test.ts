/** What the page says and offers. `test/e2e/dashboard` looks at it in a browser. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { roleOf } from '../../src/cli/dashboard.ts';
import { refusalOfMove, targetsOf } from '../../src/dashboard/page/offers.ts';
import { headingText } from '../../src/dashboard/page/words.ts';
import { HoldfastError } from '../../src/lib/error.ts';
import type { ClusterStatus, GroupStatus } from '../../src/operator/api/operator.ts';
import { INQUORATE, QUORATE, withVerdict } from '../operator/server/fake-daemon.ts';

const ledger = QUORATE.groups[0] as GroupStatus;

describe('the heading', () => {
  const members = QUORATE.members.map((member) => ({
    ...member,
    state: 'alive' as const,
    links: [],
  }));
  const parked = { ...ledger, group: 'old', served: false, mode: 'standby' } as const;

  it.each<[string, Partial<ClusterStatus>]>([
    ['Everything is served', { members }],
    ['No groups', { members, groups: [] }],
    ['Needs attention: node1', {}],
    ['Needs attention: ledger', { members, groups: [{ ...ledger, preflight: [] }] }],
    [
      'Needs attention: ledger, node1, old',
      { groups: [parked, { ...ledger, stalled: 'storage' }] },
    ],
    ['Not served: ledger', { groups: [{ ...ledger, served: false }] }],
    ['No quorum', INQUORATE],
  ])('says "%s"', (words, change) => {
    expect(headingText(withVerdict({ ...QUORATE, ...change }), true)).toContain(words);
  });
});

describe('a move', () => {
  const members = QUORATE.members.map((member) => ({ ...member, mode: 'maintenance' as const }));
  const candidates = [{ node: 'node3', code: 'NODE_STANDBY', why: 'in standby' }];

  it('is offered only to the nodes that the planner accepts', () => {
    expect(refusalOfMove(QUORATE, ledger)).toBeNull();
    expect(targetsOf(ledger)).toEqual(['node3']);
  });

  it.each<[string, Partial<ClusterStatus>, Partial<GroupStatus>]>([
    ['node3 cannot reach a majority.', INQUORATE, {}],
    ['The cluster is in maintenance.', { mode: 'maintenance' }, {}],
    ['node2 is in maintenance.', { members }, {}],
    ['It runs on no node.', {}, { owner: null, phase: 'unowned' }],
    ['It is stopping.', {}, { phase: 'releasing' }],
    ['No other node can take it.', {}, { candidates }],
  ])('is not offered: %s', (words, cluster, group) => {
    expect(refusalOfMove({ ...QUORATE, ...cluster }, { ...ledger, ...group })).toBe(words);
  });
});

it.each([
  ['NOT_PERMITTED', 'look'],
  ['NO_QUORUM', 'define'],
] as const)('an operator whose order gets %s has the role %s', async (code, role) => {
  expect(await roleOf({ call: () => Promise.reject(new HoldfastError(code)) })).toBe(role);
});

it.each([
  ['look', []],
  ['move', ['move', 'output', 'restart', 'stop', 'resource']],
  ['define', ['move', 'output', 'restart', 'stop', 'resource', 'edit', 'delete']],
])('an open group offers the role %s only the actions %j', async (role, actions) => {
  const offered: string[] = [];
  const createElement = () => ({
    actions: [] as string[],
    setAttribute(name: string, value: string) {
      if (name === 'data-action') this.actions.push(value);
    },
    append: (...children: { actions?: string[] }[]) =>
      offered.push(...children.flatMap((child) => child.actions ?? [])),
  });
  vi.stubGlobal('document', { createElement });
  onTestFinished(() => void vi.unstubAllGlobals());
  // The compiler must not follow this import, because the tests have no types of the browser.
  const path = '../../src/dashboard/page/view-groups.ts';
  const { groupsView } = await import(path);
  const user = { name: 'ann', look: [], move: [], define: [], [role]: [ledger.group] };
  const facts = { user, status: { data: QUORATE }, history: { data: [] } };
  const records = { details: () => ({ kind: 'missing', why: '' }) };
  groupsView(facts, records, new Map([[ledger.group, { period: 'day', chart: '' }]]));
  expect(new Set(offered)).toEqual(new Set(['open', 'why', ...actions]));
});
