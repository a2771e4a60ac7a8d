/** Definitions that follow each other: what differs, what interrupts, what the history keeps. */
import { describe, expect, test } from 'vitest';
import type { Command } from '../../src/cluster/command.ts';
import { differenceOf, interrupts } from '../../src/cluster/difference.ts';
import { FEATURE_LEVEL, levelNeeded } from '../../src/cluster/level.ts';
import { parameterOnNode } from '../../src/cluster/parameters.ts';
import { DEFAULT_POLICY } from '../../src/cluster/policy.ts';
import {
  applyAll,
  definition,
  founded,
  group,
  outcomeOf,
  refusal,
  resource,
  serving,
} from './a-cluster.ts';

const web = definition('web');
const define = (what: typeof web, expectedRevision: number, more = {}): Command => {
  return { kind: 'define-group', definition: what, expectedRevision, by: 'op', ...more };
};
const withOwn = (node: string) => ({
  ...web,
  resources: web.resources.map((resource) =>
    resource.name === 'ip'
      ? { ...resource, parameters: { [parameterOnNode('device', node)]: 'eth1' } }
      : resource,
  ),
});

describe('what differs', () => {
  test('in words, and nothing where only the order of keys does', () => {
    const policy = { ...DEFAULT_POLICY, failback: 'now' as const, uses: { memory: 4 } };
    const other = {
      ...web,
      preferred: ['n2'],
      policy,
      resources: [...web.resources.slice(1), resource('more', 'application')],
    };
    expect(differenceOf(web, other)).toEqual([
      'preferred: none → n2',
      'failback: never → now',
      'uses: none → memory 4',
      'resource more: new, application',
      'resource disk: gone',
    ]);
    expect(differenceOf(null, web)).toEqual(['new, with disk, data, ip, app']);
    const turned = { ...resource('ip', 'floating-ip'), parameters: { a: 1, b: 2 } };
    const back = { ...turned, parameters: { b: 2, a: 1 } };
    expect(differenceOf({ ...web, resources: [turned] }, { ...web, resources: [back] })).toEqual(
      [],
    );
  });

  test('interrupts only whoever reads something else', () => {
    const owned = group(serving);
    expect(interrupts(owned, withOwn('n1'))).toBe(true);
    expect(interrupts(owned, withOwn('n4'))).toBe(false);
    expect(interrupts(group(founded), withOwn('n1'))).toBe(false);
  });
});

describe('a definition while the group is in use', () => {
  test('values of a newcomer are taken at once', () => {
    const after = applyAll(serving, define(withOwn('n4'), 1));
    expect(group(after)).toMatchObject({ revision: 2, phase: 'serving' });
  });

  test('waits where it is told to, and is cleared by whatever definition comes', () => {
    const later = applyAll(serving, define(withOwn('n1'), 1, { whenDown: true }));
    expect(group(later)).toMatchObject({ revision: 1, pending: { by: 'op' } });
    expect(group(applyAll(later, define(web, 1))).pending).toBeNull();
  });

  test('is refused unless it is told to wait', () => {
    expect(refusal(serving, define(withOwn('n1'), 1))).toBe('GROUP_OWNED');
  });
});

describe('the history', () => {
  test('keeps each definition, and that of a deleted group', () => {
    const after = applyAll(founded, define({ ...web, preferred: ['n2'] }, 1), {
      kind: 'delete-group',
      group: 'web',
      by: 'op',
    });
    const kept = after.history.flatMap(({ event, detail, defined }) =>
      defined === undefined
        ? []
        : [[event, defined.revision, defined.definition.preferred, detail]],
    );
    expect(kept).toEqual([
      ['defined', 1, [], 'revision 1, by test; new, with disk, data, ip, app'],
      ['defined', 2, ['n2'], 'revision 2, by op; preferred: none → n2'],
      ['deleted', 2, ['n2'], 'by op'],
    ]);
  });
});

describe('the feature level', () => {
  const raise: Command = { kind: 'set-level', level: FEATURE_LEVEL };

  test('only rises, and never beyond what this release knows', () => {
    const risen = applyAll(founded, raise);
    expect(applyAll(risen, raise, { ...raise, level: 0 })).toBe(risen);
    expect(refusal(founded, { ...raise, level: FEATURE_LEVEL + 1 })).toBe('FEATURE_LEVEL_LOW');
  });

  test.each(['readiness', 'monitor'])('must be 2 for the `%s` of a service', (key) => {
    const parameters = { [key]: ['tcp', '192.0.2.1:80'] };
    const needed = (type: string) =>
      levelNeeded(define({ ...web, resources: [{ ...resource('app', type), parameters }] }, 1));
    expect([needed('nginx'), needed('application')]).toEqual([2, 1]);
  });

  test('must be 2 for `hold-clients`', () => {
    const needed = (parameters: Record<string, false>) =>
      levelNeeded(
        define({ ...web, resources: [{ ...resource('ip', 'floating-ip'), parameters }] }, 1),
      );
    expect([needed({ 'hold-clients': false }), needed({})]).toEqual([2, 1]);
  });

  test('must have risen before a command of that level is applied', () => {
    const older = { ...founded, level: 0 };
    expect(refusal(older, define(web, 1))).toBe('FEATURE_LEVEL_LOW');
    expect(outcomeOf(applyAll(older, raise), define(web, 1)).ok).toBe(true);
  });
});
