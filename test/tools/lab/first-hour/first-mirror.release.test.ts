/** The scenario `first-mirror`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it('the guide leads to a database on a mirror, which fails over', LIMIT, async ({ signal }) => {
  expect(await resultOf('first-mirror', signal)).toMatchObject({ ok: true });
});
