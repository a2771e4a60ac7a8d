import { expect, it } from 'vitest';
import { Action } from '../../src/owner/action.ts';
import type { ActionVerb } from '../../src/owner/run-types.ts';
import { MAX_KILLS } from '../../src/planner/stop-budget.ts';

function after(...verbs: readonly ActionVerb[]): Action {
  const action = new Action('application');
  for (const verb of verbs) {
    action.begin(verb);
    action.succeed(verb);
  }
  return action;
}

it.each<[ActionVerb, readonly ActionVerb[]]>([
  ['stop', []],
  ['resume', ['prepare', 'start']],
  ['start', ['prepare', 'start', 'suspend']],
  ['suspend', ['prepare']],
])('`%s` is refused after %j', (verb, before) => {
  expect(() => after(...before).begin(verb)).toThrow(`cannot ${verb}`);
});

it('a verb that replaces another one makes its answer late', () => {
  const action = after('prepare');
  action.begin('start');
  action.begin('kill');
  expect([action.awaits('start'), action.awaits('kill')]).toEqual([false, true]);
  expect(() => action.succeed('start')).toThrow('awaits no start');
});

it('a resource is given up after its kills, until one succeeds', () => {
  const action = after('prepare', 'start');
  for (let kills = 0; kills < MAX_KILLS; kills += 1) {
    expect(action.isGivenUp).toBe(false);
    action.begin('kill');
    action.fail('kill', 'STOP_FAILED');
  }
  expect([action.isGivenUp, action.isOver]).toEqual([true, true]);
  action.begin('kill');
  action.succeed('kill');
  expect([action.isGivenUp, action.facts.isUnclean]).toEqual([false, true]);
});

it.each([
  ['kill', true],
  ['stop', false],
] as const)('an inherited application is in doubt after a %s: %s', (verb, isInDoubt) => {
  const action = new Action('application');
  action.inherit();
  for (const next of ['start', verb] as const) {
    action.begin(next);
    action.succeed(next);
  }
  expect(action.isInDoubt).toBe(isInDoubt);
});
