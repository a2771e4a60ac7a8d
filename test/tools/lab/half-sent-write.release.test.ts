/** The scenario `half-sent-write`, on Debian 13. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from './result-of.ts';
import { halfSentWrite } from './scripted/half-sent-write.ts';

it(halfSentWrite.about, LIMIT, async ({ signal }) => {
  expect(await resultOf(halfSentWrite.name, signal)).toMatchObject({ ok: true });
});
