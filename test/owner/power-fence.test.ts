/** When a run starts its power fence, and what waits for it. */
import { expect, it } from 'vitest';
import { GroupResources } from '../../src/owner/group-resources.ts';
import type { RunEvent } from '../../src/owner/run-types.ts';
import { resource } from '../cluster/a-cluster.ts';

const OLD_LEASE_MS = 100;

/** Returns a function that steps the run, and lists its actions and reports. Only `fails` fails. */
function aRun(fails = '') {
  const run = new GroupResources({
    group: 'web',
    epoch: 2,
    node: 'n2',
    incarnation: 1,
    killTimeoutMs: 1,
    resources: [
      resource('power', 'power-fence'),
      resource('disk', 'disk'),
      resource('app', 'application', ['power', 'disk']),
    ],
    visibleFromMs: OLD_LEASE_MS,
    restarts: { count: 0, windowMs: 1 },
  });
  const step = (event: RunEvent, now = OLD_LEASE_MS): readonly string[] =>
    run.step(event, now).flatMap((effect) => {
      if (effect.kind === 'propose') return [effect.command.kind];
      if (effect.kind !== 'act') return [];
      const action = `${effect.verb} ${effect.resource}`;
      const end = {
        ok: action !== fails,
        code: null,
        detail: '',
        startedMs: 0,
        endedMs: 0,
        spawnedMs: null,
      };
      return [action, ...step({ ...effect, kind: 'action-done', end }, now)];
    });
  return step;
}

it('the fence waits for the old lease, and the application for the committed report', () => {
  const step = aRun();
  expect(step({ kind: 'begin' }, 0)).not.toContain('start power');
  expect(step({ kind: 'lease', state: 'serve' }, 0)).toEqual([]);
  expect(step({ kind: 'deadline' })).toEqual(['start power', 'power-fenced']);
  expect(step({ kind: 'power-fenced' })).toEqual(['start app', 'serving']);
});

it('the fence waits for its own lease', () => {
  expect(aRun()({ kind: 'begin' })).not.toContain('start power');
});

it.each([
  ['', true],
  ['kill app', false],
])(
  'a stop is reported only if no process is left, even on a disk; fails: "%s"',
  (fails, isReported) => {
    const step = aRun(fails);
    step({ kind: 'begin' });
    step({ kind: 'lease', state: 'serve' });
    step({ kind: 'power-fenced' });
    expect(step({ kind: 'superseded' }).includes('stopped')).toBe(isReported);
  },
);
