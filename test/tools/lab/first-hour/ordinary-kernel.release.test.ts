/** The scenario `ordinary-kernel`. */
import { expect, it } from 'vitest';
import { resultOf } from '../result-of.ts';

it("the manual holds on Debian's own kernel", { timeout: 3_600_000 }, async ({ signal }) => {
  expect(await resultOf('ordinary-kernel', signal)).toMatchObject({ ok: true });
});
