/** The scenario `second-day`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it('Ansible sets up a cluster that can be repaired and restored', LIMIT, async ({ signal }) => {
  expect(await resultOf('second-day --system debian-12', signal)).toMatchObject({ ok: true });
});
