/** Which troubles of a group add up to the warning about repeated repairs. */
import { expect, test } from 'vitest';
import { applyEntry } from '../../src/cluster/apply/apply.ts';
import type { Command } from '../../src/cluster/command.ts';
import { levelNeeded, REPAIRS_LEVEL } from '../../src/cluster/level.ts';
import { QUIET_MS, repeatedRepairs } from '../../src/cluster/repairs.ts';
import type { ClusterState } from '../../src/cluster/state.ts';
import { applyAll, group, onN1, serving } from './a-cluster.ts';

type Dated = readonly [atMs: number, command: Command];

const repair = (resource = 'app', code = 'APPLICATION_EXITED'): Command => ({
  kind: 'repair',
  ...onN1,
  resource,
  action: 'restart',
  code,
  detail: '',
});
const giveUp = (code: string): Command => ({ kind: 'takeover-failed', ...onN1, code, detail: '' });
const FORGET = {
  kind: 'forget-failures',
  subject: { kind: 'group', group: 'web' },
  throughEpoch: 9,
  by: 'ada',
} as const;
const TWICE: readonly Dated[] = [
  [0, repair()],
  [1_000, repair()],
];

function after(entries: readonly Dated[], level = REPAIRS_LEVEL): ClusterState {
  return entries.reduce<ClusterState>(
    (state, [atMs, command]) => applyEntry(state, 99, { command, atMs }).state,
    { ...serving, level },
  );
}

test.each<[string, readonly Dated[], number]>([
  ['two crashes of one resource', TWICE, 2],
  [
    'crashes of two resources',
    [
      [0, repair()],
      [9_000, repair('ip')],
    ],
    2,
  ],
  [
    'a crash that breaks another resource at once',
    [
      [0, repair()],
      [900, repair('ip')],
    ],
    1,
  ],
  ['a crash every 59 minutes', [0, 59, 118].map((minutes) => [minutes * 60_000, repair()]), 3],
  ['a crash after a quiet hour', [...TWICE, [1_000 + QUIET_MS, repair()]], 1],
  [
    "a stop by the service's own tools",
    [
      [0, repair()],
      [9_000, repair('app', 'APPLICATION_STOPPED')],
    ],
    1,
  ],
  [
    'a repair that ends in a failover',
    [
      [0, repair()],
      [9_000, giveUp('APPLICATION_EXITED')],
    ],
    1,
  ],
  [
    'a failover for another cause',
    [
      [0, repair()],
      [9_000, giveUp('DISK_PATHS_LOST')],
    ],
    2,
  ],
  [
    "a restart of the owner's machine",
    [
      [0, repair()],
      [9_000, giveUp('OWNER_RESTARTED')],
    ],
    1,
  ],
])('%s', (_, entries, count) => {
  expect(group(after(entries)).repairs?.count).toBe(count);
});

test('the warning lasts for an hour, and not for ever on a clock that was set back', () => {
  const warnsAt = (wallMs: number) => repeatedRepairs(group(after(TWICE)), wallMs) !== null;
  expect([0, QUIET_MS, QUIET_MS + 1_000, -QUIET_MS].map(warnsAt)).toEqual([
    true,
    true,
    false,
    false,
  ]);
});

test('a cleanup ends the series, and the expiry of a failure does not', () => {
  const cleanup = { ...FORGET, withRepairs: true } as const;
  const cleaned = applyAll(after(TWICE), cleanup);
  expect(group(cleaned)).not.toHaveProperty('repairs');
  expect(cleaned.history.at(-1)?.detail).toBe('2 repairs, by ada');
  expect(levelNeeded(cleanup)).toBe(REPAIRS_LEVEL);
  expect(group(applyAll(after([...TWICE, [2_000, giveUp('')]]), FORGET))).toMatchObject({
    failures: [],
    repairs: { count: 2 },
  });
});

test('beside an older release, the state gets no new field', () => {
  expect(group(after(TWICE, REPAIRS_LEVEL - 1))).not.toHaveProperty('repairs');
});
