/** The one way to wait in real time. */
import { expect, it } from 'vitest';
import { until } from './until.ts';

it('a wait ends with the answer of its condition', async () => {
  let looks = 0;
  expect(await until(() => ++looks === 3 && 'yes')).toBe('yes');
});

it('a wait that reaches its limit says what was waited for', async () => {
  const never = until(() => false, { what: 'the moon', limitMs: 5 });
  await expect(never).rejects.toThrow('not within 5 ms: the moon');
});
