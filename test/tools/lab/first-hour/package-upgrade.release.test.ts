/** The scenario `package-upgrade`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it(
  'apt upgrades a serving cluster of the previous release without a move',
  LIMIT,
  async ({ signal }) => {
    expect(await resultOf('package-upgrade', signal)).toMatchObject({ ok: true });
  },
);
