/** The scenario `network-devices`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../../tools/lab/result-of.ts';

it('floating addresses work on bonds, VLANs and bridges', LIMIT, async ({ signal }) => {
  expect(await resultOf('network-devices', signal)).toMatchObject({ ok: true });
});
