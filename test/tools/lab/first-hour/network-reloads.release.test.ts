/** The scenario `network-reloads`. */
import { expect, it } from 'vitest';
import { resultOf } from '../result-of.ts';

it('a cluster serves through reloads of its network', { timeout: 3_600_000 }, async ({
  signal,
}) => {
  expect(await resultOf('network-reloads', signal)).toMatchObject({ ok: true });
});
