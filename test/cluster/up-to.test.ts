/** Which resources run in maintenance up to one of them, and what such an epoch leaves behind. */
import { expect, test } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import type { ResourceDefinition } from '../../src/cluster/definition.ts';
import { restoredState } from '../../src/cluster/restored.ts';
import { firstState } from '../../src/cluster/state.ts';
import { runDefinition } from '../../src/cluster/up-to.ts';
import { applyAll, assign, definition, founded, group, member, refusal } from './a-cluster.ts';

const web = definition('web');
const upTo = (resource: string): Command => ({
  kind: 'set-up-to',
  group: 'web',
  resource,
  by: 'op',
});
const limited = applyAll(founded, upTo('data'));

function part(last: string): readonly string[] {
  const like = web.resources[0] as ResourceDefinition;
  const resource = (name: string, type: string, ...needs: string[]) => ({
    ...like,
    name,
    type,
    needs,
  });
  const resources = [
    resource('power', 'power-fence'),
    resource('first', 'disk'),
    resource('second', 'disk'),
    resource('data', 'filesystem', 'first'),
    resource('logs', 'filesystem', 'second'),
    resource('image', 'disk', 'data'),
    resource('ip', 'floating-ip'),
    resource('app', 'application', 'data', 'logs'),
  ];
  const state = { ...firstState({ ...web, resources }), owner: 'n1', epochUpTo: last };
  return runDefinition(state).resources.map(({ name }) => name);
}

test('the part has what the resource needs and all that fences, but nothing beyond it', () => {
  expect(part('data')).toEqual(['power', 'first', 'second', 'data']);
  expect(part('app')).toEqual(['power', 'first', 'second', 'data', 'logs', 'image', 'app']);
});

test('a clean stop of the part does not make up for a crash of the application', () => {
  const end = { kind: 'stopped', group: 'web', node: 'n1', proof: 'owner', secret: null } as const;
  const after = applyAll(
    founded,
    assign('web', 0, 'n1'),
    { ...end, expectedEpoch: 1, clean: false },
    upTo('data'),
    assign('web', 1, 'n1'),
    { kind: 'serving', group: 'web', node: 'n1', expectedEpoch: 2, timings: [] },
    { ...end, expectedEpoch: 2, clean: true },
  );
  expect(group(after).leftClean).toBe(false);
});

test('only `online` ends it', () => {
  const after = (mode: 'online' | 'standby' | 'maintenance') => {
    const subject = { kind: 'group', group: 'web' } as const;
    return group(applyAll(limited, { kind: 'set-mode', subject, mode, by: 'op' })).upTo;
  };
  expect([after('standby'), after('maintenance'), after('online')]).toEqual([
    'data',
    'data',
    undefined,
  ]);
});

test('a new definition cannot remove the resource', () => {
  const resources = web.resources.filter(({ type }) => type === 'disk');
  const shorter = { definition: { ...web, resources }, expectedRevision: 1, by: 'op' };
  expect(refusal(limited, { kind: 'define-group', ...shorter })).toBe('INVALID_DEFINITION');
});

test('a backup keeps it', () => {
  const { state } = restoredState(limited, { founder: member(1), epochJump: 1_000, by: 'op' });
  expect(group(state).upTo).toBe('data');
});
