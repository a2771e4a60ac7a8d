/** The scenario `first-cloud`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it('the guide for two cloud VMs leads to a database that fails over', LIMIT, async ({ signal }) => {
  expect(await resultOf('first-cloud', signal)).toMatchObject({ ok: true });
});
