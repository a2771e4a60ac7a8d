/**
 * Every history of machines that take one disk from each other, in two small scopes, and each rule of these scopes
 * switched off. `exploration.wide.test.ts` has more scopes and rules.
 */
import { expect, test } from 'vitest';
import { checkRule, checkScope, MAX_STATES, titleOf } from './checks.ts';
import { Explorer } from './explorer.ts';
import { patched, REAL } from './protocol.ts';
import { RULES, type Rule } from './rules.ts';
import { scopeOf } from './scope.ts';

const SMALL = ['power-loss', 'stranger'];

for (const scope of SMALL.map(scopeOf)) {
  test(`${scope.name}: ${scope.about}`, () => {
    checkScope(scope);
  });
}

for (const rule of RULES.filter(({ scope }) => SMALL.includes(scope))) {
  test(titleOf(rule), async () => {
    await checkRule(rule);
  });
}

test('the patches of the other rules fit the source too', async () => {
  const others = RULES.filter(({ scope }) => !SMALL.includes(scope));
  for (const { name, patches } of others) {
    if (patches !== undefined) await expect(patched(patches), name).resolves.not.toBe(REAL);
  }
});

test('a patch that does not fit the source is refused', async () => {
  const patch = { file: 'takeover.ts', find: 'no such text', replace: '' } as const;
  await expect(patched([patch])).rejects.toThrow('not once in takeover.ts');
});

test('a story is told step by step, and the last step does the harm', async () => {
  const rule = RULES.find(({ name }) => name === 'SYNCHRONIZE CACHE') as Rule;
  const text = await checkRule(rule);
  expect(text).toContain('1. ');
  expect(text.split('\n').at(-1)).toContain('=> lost-data');
  expect(text).toContain('the target loses power');
});

test('a protocol that never gets a disk is not taken for one that holds', () => {
  const deaf = { ...REAL, step: (state: Parameters<typeof REAL.step>[0]) => deafStep(state) };
  const explorer = new Explorer(scopeOf('stranger'), deaf, null, { maxStates: MAX_STATES });
  expect(() => explorer.run()).toThrow('the owner did not get its disk');
});

function deafStep(state: Parameters<typeof REAL.step>[0]): ReturnType<typeof REAL.step> {
  return REAL.step(state, { kind: 'deadline' });
}
