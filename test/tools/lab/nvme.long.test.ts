/** NVMe on Linux' own target. The first test builds the kernel modules. */
import { expect, it } from 'vitest';
import { LIMIT, resultOf } from './result-of.ts';

const TAKEOVERS = 'takeovers --runs 20 --transport nvme';

it('the contract holds, and a group bears lost paths and power cuts', LIMIT, async ({ signal }) => {
  expect(await resultOf('nvme', signal)).toMatchObject({ ok: true });
});

it('takeovers lose no write, and let no late write land', LIMIT, async ({ signal }) => {
  expect(await resultOf(TAKEOVERS, signal)).toMatchObject({
    ok: true,
    runs: 20,
    lost: 0,
    lateWrites: 0,
  });
});

it('late writes land without the fence (negative control)', LIMIT, async ({ signal }) => {
  expect(await resultOf(`${TAKEOVERS} --sabotage fence`, signal)).toMatchObject({
    ok: false,
    lateWrites: expect.toSatisfy((count: number) => count > 0),
  });
});
