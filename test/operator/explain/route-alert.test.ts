/** A group whose route cannot be repaired runs, but no client reaches it. */
import { expect, it } from 'vitest';
import { verdictOf } from '../../../src/operator/api/alerts.ts';
import type { GroupStatus } from '../../../src/operator/api/operator.ts';
import { QUORATE } from '../server/fake-daemon.ts';

function alertsWith(condition: Partial<GroupStatus['resources'][number]>) {
  const route = { resource: 'route', type: 'steps', state: 'failed', code: 'STEP_FAILED' };
  const resources = [{ ...route, critical: false as const, ...condition }];
  const groups = QUORATE.groups.map((group) => ({ ...group, resources }));
  return verdictOf({ ...QUORATE, groups })
    .dangers.filter(({ text }) => text.includes('route'))
    .map(({ level, text }) => `${level}: ${text}`);
}

it('a failed route is critical, and the alert says that clients are cut off', () => {
  expect(alertsWith({ isRoute: true })).toEqual([
    expect.stringMatching(/^critical: clients are cut off from ledger unless/),
  ]);
});

it.each([
  ['a route that cannot be checked', { isRoute: true, state: 'degraded' }],
  ['other failed steps', {}],
] as const)('%s give a warning', (_name, condition) => {
  expect(alertsWith(condition)).toEqual([expect.stringMatching(/^warning: route of ledger is/)]);
});
