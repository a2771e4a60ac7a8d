import { expect, it } from 'vitest';
import type { DataStamp, ExpectedData } from '../../../src/cluster/service-data.ts';
import { decide, type FoundData } from '../../../src/resources/services/decide.ts';

const record = { identity: 'ours', version: '10.6', accounts: ['mysql=102:105'] };
const FOUND: readonly FoundData[] = [
  { kind: 'none' },
  { kind: 'unmarked' },
  { kind: 'marked', identity: 'theirs', stamp: { atMs: 0 } },
  { kind: 'marked', identity: 'ours', stamp: { atMs: 0 } },
];

it.each<[ExpectedData, string[]]>([
  [{ kind: 'any-or-none' }, ['create', 'adopt', 'adopt', 'adopt']],
  [{ kind: 'any' }, ['missing', 'adopt', 'adopt', 'adopt']],
  [{ kind: 'recorded', record }, ['missing', 'different', 'different', 'serve']],
])('a start that expects %j decides %j', (expected, decisions) => {
  expect(FOUND.map((found) => decide(expected, found))).toEqual(decisions);
});

it.each<[DataStamp, DataStamp, string]>([
  [{ atMs: 5 }, { atMs: 4 }, 'outdated'],
  [{ atMs: 5 }, { atMs: 5 }, 'serve'],
  [{ atMs: 5 }, { atMs: 6 }, 'serve'],
  [{ atMs: 5, seal: [1, 2] }, { atMs: 4, seal: [1, 2] }, 'outdated'],
  [{ atMs: 5, seal: [1, 2] }, { atMs: 5, seal: [1, 2] }, 'serve'],
  [{ atMs: 5, seal: [1, 2] }, { atMs: 5, seal: [1, 3] }, 'changed'],
  [{ atMs: 5, seal: [1, 2] }, { atMs: 5, seal: [2] }, 'serve'],
  [{ atMs: 5, seal: [1, 2] }, { atMs: 6, seal: [1, 3] }, 'serve'],
])('after the stamp %j, data with %j are judged "%s"', (committed, stamp, decision) => {
  const expected = { kind: 'recorded', record, stamp: committed } as const;
  expect(decide(expected, { kind: 'marked', identity: 'ours', stamp })).toBe(decision);
});
