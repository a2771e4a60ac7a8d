/** The scenario `slow-reboot`. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from '../result-of.ts';

it('a reboot waits for a database that needs 90 s to stop', LIMIT, async ({ signal }) => {
  expect(await resultOf('slow-reboot', signal)).toMatchObject({ ok: true, clean: true });
});
