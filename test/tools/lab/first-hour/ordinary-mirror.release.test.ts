/** The scenario `ordinary-mirror`. */
import { expect, it } from 'vitest';
import { resultOf } from '../result-of.ts';

it("a mirror works on Debian's own kernel", { timeout: 3_600_000 }, async ({ signal }) => {
  expect(await resultOf('ordinary-mirror', signal)).toMatchObject({ ok: true });
});
