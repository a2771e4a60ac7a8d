/** The graceful stop of a group that its own disk fences, while its lease has lapsed. */
import { expect, it } from 'vitest';
import type { GroupResources } from '../../src/owner/group-resources.ts';
import type { RunEffect } from '../../src/owner/run-types.ts';
import {
  acts,
  begin,
  done,
  isSilent,
  play,
  playUntil,
  proposed,
  RESOURCES,
  resource,
  serving,
  states,
  watching,
} from './a-run.ts';

/** `web` needs `ledger` through `cache`. */
const SHOP = [
  ...RESOURCES,
  resource('cache', 'application', ['ledger']),
  resource('web', 'application', ['cache']),
];

const lapse = (run: GroupResources, isDiskFenced = true) =>
  run.step({ kind: 'lease', state: 'suspend', isDiskFenced }, 0);
const stop = (run: GroupResources) => run.step({ kind: 'stop' }, 0);

it('thaws what the stopping application needs, watches none of it, and keeps the grace', () => {
  const run = serving(SHOP);
  play(run, lapse(run));
  const effects = playUntil(run, stop(run), 'stop web');
  expect(acts(effects)).toEqual(['stop web', 'resume ledger', 'resume cache']);
  expect([watching(effects), states(run)['ip']]).toEqual([['unwatch web'], 'suspended']);
  expect(isSilent(run)).toBe(true);
  const rest = acts(play(run, done(run, 'stop', 'web')));
  expect([rest.slice(0, 2), run.phase]).toEqual([['stop cache', 'stop ledger'], 'down']);
});

it('thaws them again after a lapse during the stop, but only behind silent addresses', () => {
  const run = serving(SHOP);
  stop(run);
  playUntil(run, lapse(run), 'suspend ip');
  expect(states(run)).toMatchObject({ ledger: 'suspended', cache: 'suspended' });
  expect(isSilent(run)).toBe(false);
  expect(acts(done(run, 'suspend', 'ip'))).toEqual(['resume ledger', 'resume cache']);
  expect(isSilent(run)).toBe(true);
});

it('thaws nothing that a group without the fence of a disk needs', () => {
  const run = serving(SHOP);
  stop(run);
  expect(acts(play(run, lapse(run, false))).filter((act) => act.startsWith('resume'))).toEqual([]);
});

it('thaws nothing for a restart in place', () => {
  const run = serving(SHOP);
  run.step({ kind: 'broken', resource: 'web', code: 'NOT_RUNNING', detail: '' }, 0);
  play(run, lapse(run));
  expect(states(run)).toMatchObject({ web: 'stopping', ledger: 'suspended', cache: 'suspended' });
});

const holds = (effects: readonly RunEffect[]) =>
  effects.flatMap((effect) =>
    effect.kind === 'hold-action' ? [[effect.resource, effect.isHeld]] : [],
  );

/** `cache` has failed, so `web` stops first. Then the lease lapses. */
function lapsedRestart() {
  const run = serving(SHOP);
  run.step({ kind: 'broken', resource: 'cache', code: 'NOT_RUNNING', detail: '' }, 0);
  expect(holds(play(run, lapse(run)))).toEqual([['web', true]]);
  return run;
}
const renew = (run: GroupResources) => run.step({ kind: 'lease', state: 'resume' }, 0);

it.each([
  ['the lease returns', renew],
  ['the whole group stops', stop],
])('the stop of a restart has no timeout until %s, which thaws what it needs', (_, next) => {
  const run = lapsedRestart();
  const effects = play(run, next(run));
  expect(holds(effects)).toEqual([['web', false]]);
  expect(acts(effects)).toContain('resume ledger');
});

it('a restart in place begins no further stop without a lease', () => {
  const run = lapsedRestart();
  expect([acts(done(run, 'stop', 'web')), isSilent(run)]).toEqual([[], true]);
  expect(acts(play(run, renew(run)))).toContain('stop cache');
  expect(run.phase).toBe('serving');
});

it('the stop of a restart keeps its timeout if it needs no frozen application', () => {
  const run = serving(SHOP.slice(0, -2));
  run.step({ kind: 'broken', resource: 'ledger', code: 'NOT_RUNNING', detail: '' }, 0);
  expect(holds(play(run, lapse(run)))).toEqual([]);
});

function lapsedStart() {
  const { run, effects } = begin();
  play(run, effects);
  playUntil(run, run.step({ kind: 'lease', state: 'serve' }, 0), 'start ledger');
  play(run, lapse(run));
  return run;
}

it.each([
  ['before', true],
  ['after', false],
])('a start that has met a lapse and fails %s the renewal is repeated', (_, failsFirst) => {
  const run = lapsedStart();
  const fail = () => done(run, 'start', 'ledger', 0, false);
  const steps = failsFirst ? [fail, () => renew(run)] : [() => renew(run), fail];
  const all = steps.flatMap((step) => play(run, step()));
  expect([run.phase, proposed(all)]).toEqual(['serving', ['repair', 'serving']]);
});

it('the repeated start has no such excuse', () => {
  const run = lapsedStart();
  play(run, renew(run));
  playUntil(run, done(run, 'start', 'ledger', 0, false), 'start ledger');
  expect(proposed(play(run, done(run, 'start', 'ledger', 0, false)))).toContain('takeover-failed');
});
