/** NVMe on Linux' own target. The first test builds the kernel modules. `cases/` has more. */
import { expect, it } from 'vitest';
import { chaos, LIMIT, resultOf } from './result-of.ts';

it('the contract holds, and a group bears lost paths and power cuts', LIMIT, async ({ signal }) => {
  expect(await resultOf('nvme', signal)).toMatchObject({ ok: true });
});

it(
  'twenty rounds of power losses and moves lose no write, and let no late write land',
  LIMIT,
  async ({ signal }) => {
    const result = await chaos(
      '--setup nvme --workload ledger --rounds 20 --faults power-loss,move',
      signal,
    );
    expect(result).toMatchObject({ ok: true, lost: 0, violations: 0 });
  },
);
