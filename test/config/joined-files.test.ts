/** Several files of one `apply` count as one. */
import { expect, it } from 'vitest';
import { placeText } from '../../src/config/fault.ts';
import { checkJoined } from '../../src/config/joined-files.ts';
import { Source } from '../../src/config/source.ts';

const [OLD, NEW] = ['1-0123456789ab', '2-ba9876543210'];
const group = (name: string, more = '') => `groups: [{name: ${name}, resources: []${more}}]\n`;

function join(...texts: readonly string[]) {
  const sources = texts.map((text, index) => new Source('abc'.charAt(index), text));
  const { wanted, faults } = checkJoined(sources, ['n1', 'n2']);
  return { wanted, told: faults.map((fault) => `${placeText(fault)} ${fault.detail}`) };
}

it('each key of each file arrives, and a group may name one of another file', () => {
  const { wanted, told } = join(
    `${group('web', ', after: [db, ghost]')}delete: [x]\naddresses: {n1: {a: "10.0.0.1:1"}}\ncapacity: {n1: {cpu: 1}}`,
    `${group('db')}delete: [x, y]\naddresses: {n1: {b: "10.0.1.1:1"}}\ncapacity: {n1: {cpu: 1}, n2: {cpu: 2}}`,
    'timeouts: {detection: 1s, lease: 9s}\ninterconnects: [a, b]',
  );
  expect(wanted).toEqual({
    groups: [expect.objectContaining({ group: 'web' }), expect.objectContaining({ group: 'db' })],
    gone: ['x', 'x', 'y'],
    addresses: { n1: { a: '10.0.0.1:1', b: '10.0.1.1:1' } },
    capacities: { n1: { cpu: 1 }, n2: { cpu: 2 } },
    timeouts: { detectionMs: 1_000, leaseMs: 9_000 },
    interconnects: ['a', 'b'],
  });
  expect(told).toEqual([expect.stringContaining('has no group ghost')]);
});

it.each([
  [group('web'), `\n${group('web')}`, 'b:2:17 the name web is already defined in a, line 1'],
  [group('web'), 'delete: [web]', 'b:1:10 the name web is already defined in a, line 1'],
  ['delete: [web]', group('web'), 'b:1:17 the name web is already deleted in a, line 1'],
  ['timeouts: {lease: 7s}', 'timeouts: {lease: 8s}', 'b:1:11 `timeouts` is already set in a'],
  ['capacity: {n1: {a: 1}}', 'capacity: {n1: {a: 2}}', 'b:1:16 `capacity.n1` is already set in a'],
])('no file overrides another: %j and %j', (first, second, line) => {
  expect(join(first, second)).toEqual({ wanted: null, told: [expect.stringContaining(line)] });
});

it('the mistakes of all files come together', () => {
  expect(join('groups: [', group('ok'), 'grups: []').told.map((line) => line[0])).toEqual([
    'a',
    'c',
  ]);
});

it("a group's own revision counts, and the list of all only for the others", () => {
  const listed = `revisions: {web: ${OLD}, db: ${OLD}, gone: ${OLD}}`;
  expect(join(group('web', `, revision: ${NEW}`), listed, group('db')).wanted?.revisions).toEqual({
    web: NEW,
    gone: OLD,
  });
  expect(join(group('web'), group('db')).wanted).not.toHaveProperty('revisions');
});
