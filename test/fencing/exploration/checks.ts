/** What the tests ask of a scope and of a rule. The tiers and the suite choose among them. */
import { expect } from 'vitest';
import { Explorer, type Outcome } from './explorer.ts';
import { patched, REAL } from './protocol.ts';
import type { Rule } from './rules.ts';
import { type Scope, scopeOf } from './scope.ts';
import { story } from './story.ts';

/** No complete scope is larger, even without a rule. A mistake must not fill the memory. */
export const MAX_STATES = 8_000_000;

function told(explorer: Explorer, { finding }: Outcome): string {
  return finding === null ? 'nothing was found' : story(explorer, finding);
}

/** The real code does no harm in the first `maxStates` states of the scope. */
export function checkHarmless(scope: Scope, maxStates: number): Outcome {
  const explorer = new Explorer(scope, REAL, null, { maxStates });
  const outcome = explorer.run();
  expect(told(explorer, outcome)).toBe('nothing was found');
  return outcome;
}

/** Explores the scope to its end, and returns the number of its states. */
export function checkScope(scope: Scope): number {
  const outcome = checkHarmless(scope, MAX_STATES);
  expect(outcome.complete).toBe(true);
  const attackers = scope.machines.map((_, at) => at + 1).filter((e) => e > (scope.owner ?? 1));
  expect(outcome.held).toEqual(
    expect.arrayContaining(attackers.filter((e) => e !== scope.refused)),
  );
  expect(outcome.depth).toBeGreaterThan(20);
  return outcome.states;
}

export function titleOf({ name, harm, why }: Rule): string {
  return `${name}: left out, ${harm === null ? `nothing happens, since ${why}` : 'it is missed'}`;
}

/** Without the rule, the search finds the rule's harm, or none if it names none. Returns the scenario. */
export async function checkRule(rule: Rule): Promise<string> {
  const protocol = await patched(rule.patches ?? []);
  const limits = { maxStates: MAX_STATES, only: rule.harm ?? undefined };
  const explorer = new Explorer(scopeOf(rule.scope), protocol, rule, limits);
  const outcome = explorer.run();
  const text = told(explorer, outcome);
  if (rule.harm === null) expect([text, outcome.complete]).toEqual(['nothing was found', true]);
  else expect(text).toContain(`=> ${rule.harm}: `);
  return text;
}
