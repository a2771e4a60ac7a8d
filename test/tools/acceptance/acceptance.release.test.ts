/** The scenario `acceptance`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../lab/result-of.ts';

it('the acceptance script passes on Debian', LIMIT, async ({ signal }) => {
  expect(await resultOf('acceptance', signal)).toMatchObject({ ok: true });
});
