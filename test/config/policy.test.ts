/** What a group may say beyond its resources, and the file of `holdfast apply -f`. */
import { describe, expect, test } from 'vitest';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import { checkGroupsFile } from '../../src/config/groups-file.ts';
import { checkConfig } from '../../src/config/load.ts';
import { writtenGroup } from '../../src/config/written.ts';
import { edited, VALID } from './fixture.ts';

const NODES = ['node1', 'node2', 'node3'];
const GROUP = (name: string, more = ''): string =>
  `  - { name: ${name}, resources: []${more === '' ? '' : `, ${more}`} }\n`;

function read(text: string) {
  const { wanted, faults } = checkGroupsFile('groups.yaml', text, NODES);
  return { wanted, faults: faults.map((fault) => `${fault.severity} ${fault.code} ${fault.path}`) };
}

describe('the policy of a group', () => {
  test('is none where nothing is said', () => {
    expect(checkConfig('f', VALID).config?.groups[0]).not.toHaveProperty('policy');
  });

  test('has every key, and the usual value where one is missing', () => {
    const text = edited(
      'preferred: [node1, node2]',
      `preferred: [node1, node2]
    restarts: { count: 5, within: 2min }
    failovers: { count: 3 }
    disk-timeout: 2min
    failback: 22:30-04:00
    uses: { memory: 4.5 }
    priority: 7
    budgets: { serve: 30s, total: 1min }`,
    );
    expect(checkConfig('f', text).config?.groups[0]?.policy).toEqual({
      ...DEFAULT_POLICY,
      restarts: { count: 5, windowMs: 120_000 },
      failovers: { count: 3, windowMs: 600_000 },
      diskTimeoutMs: 120_000,
      failback: { fromMinute: 1_350, toMinute: 240 },
      uses: { memory: 4.5 },
      priority: 7,
      budgetsMs: { serve: 30_000, total: 60_000 },
    });
  });

  test.each([
    ['failback: 25:00-04:00', 'error CONFIG_INVALID groups[0].failback'],
    ['failback: 04:00-04:00', 'error CONFIG_INVALID groups[0].failback'],
    ['budgets: { sleep: 1s }', 'error CONFIG_UNKNOWN_KEY groups[0].budgets.sleep'],
    ['with: [a]', 'error CONFIG_INVALID groups[0].with[0]'],
    ['only: []', 'error CONFIG_INVALID groups[0].only'],
    ['only: [node1], never: [node1]', 'error CONFIG_INVALID groups[0].only[0]'],
    ['only: [node1], preferred: [node2]', 'error CONFIG_INVALID groups[0].preferred[0]'],
    ['never: [node1, node2, node3]', 'error CONFIG_INVALID groups[0].never'],
    ['with: [b], apart: [b]', 'error CONFIG_INVALID groups[0].apart[0]'],
    ['after: [ghost]', 'warning CONFIG_UNWISE groups[0].after[0]'],
    ['after: [c]', 'error CYCLIC_DEPENDENCY groups'],
  ])('%s: %s', (what, fault) => {
    const text = `groups:\n${GROUP('a', what)}${GROUP('b')}${GROUP('c', 'with: [a]')}`;
    expect(read(text).faults).toContain(fault);
  });
});

describe('`disk-timeout` and `failure-threshold`', () => {
  const withKeys = (timeout: string, threshold: number) =>
    read(`groups:
  - name: a
    disk-timeout: ${timeout}
    resources:
      - { name: one, type: steps, failure-threshold: ${threshold}, start: [/bin/true] }
`);

  test('are committed and shown as they were written', () => {
    const [group] = withKeys('90s', 5).wanted?.groups ?? [];
    expect(group && writtenGroup(group)).toMatchObject({
      'disk-timeout': '90s',
      resources: [{ 'failure-threshold': 5 }],
    });
  });

  test('change nothing with their defaults', () => {
    const [group] = withKeys('30s', 3).wanted?.groups ?? [];
    expect(group?.policy).toEqual(DEFAULT_POLICY);
    expect(group?.resources[0]).not.toHaveProperty('failureThreshold');
  });

  test('refuse a threshold of 0', () => {
    expect(withKeys('30s', 0).faults).toEqual([
      'error CONFIG_INVALID groups[0].resources[0].failure-threshold',
    ]);
  });
});

describe('the file of apply', () => {
  test('names groups, groups that are to go, and room on nodes', () => {
    const text = `groups:\n${GROUP('a')}delete: [b]\ncapacity: { node2: { memory: 8 } }\n`;
    expect(read(text)).toEqual({
      wanted: {
        groups: [{ group: 'a', resources: [], preferred: [] }],
        gone: ['b'],
        capacities: { node2: { memory: 8 } },
      },
      faults: [],
    });
  });

  test.each([
    ['groups: 3', 'error CONFIG_INVALID groups'],
    ['groop: []', 'error CONFIG_UNKNOWN_KEY groop'],
    [`groups:\n${GROUP('a')}delete: [a]`, 'error CONFIG_INVALID delete[0]'],
    ['capacity: { node9: {} }', 'error NODE_NOT_IN_MEMBERS capacity.node9'],
    ['groups: [', 'error CONFIG_SYNTAX '],
  ])('%j: %s', (text, fault) => {
    const { wanted, faults } = read(text);
    expect(wanted).toBeNull();
    expect(faults).toContain(fault);
  });

  test('an empty file asks for nothing', () => {
    expect(read('').wanted).toEqual({ groups: [], gone: [], capacities: {} });
  });
});

test('an excluded node needs no per-node value', () => {
  const file = (rule: string) => `groups:
  - name: web
    ${rule}
    resources:
      - {name: mac, type: virtual-mac, parent: {per-node: {node1: eth0, node2: eth1}}}`;
  expect(read(file('never: [node3]')).wanted?.groups).toHaveLength(1);
  expect(read(file('never: [node2]')).wanted).toBeNull();
});

test.each([
  ['only: [node2]', true],
  ['only: [node1, node2]', false],
  ['priority: 0', false],
])('a second group with %s may use the unit of a group on node1: %s', (rule, isAccepted) => {
  const unit = 'resources: [{name: web, type: systemd, unit: nginx}]';
  const { wanted } = read(
    `groups: [{name: a, only: [node1], ${unit}}, {name: b, ${rule}, ${unit}}]`,
  );
  expect(wanted !== null).toBe(isAccepted);
});
