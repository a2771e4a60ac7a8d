/** A renewal on a slow machine. The kernel counts an element's timeout from the end of each transaction. */
import { expect, it } from 'vitest';
import type { Clock } from '../../../src/lib/clock.ts';
import type { Nftables } from '../../../src/linux/network/nftables.ts';
import { PacketFilter } from '../../../src/linux/network/packet-filter.ts';

const LEASE_MS = 6_000;

/** `delayMs`: how long each renewal takes. `endMs`: when the address falls silent; null if it was blocked. */
async function renew(delayMs: (attempt: number) => number) {
  const kernel = { nowMs: 0, attempts: 0, endMs: null as number | null };
  const apply = async (script: string) => {
    const timeoutMs = /timeout (\d+)ms/.exec(script)?.[1];
    if (timeoutMs !== undefined) {
      kernel.nowMs += delayMs(kernel.attempts++);
      kernel.endMs = kernel.nowMs + Number(timeoutMs);
    } else if (/delete element .* open4/.test(script)) kernel.endMs = null;
    return { ok: true, output: '', error: '' };
  };
  const clock = { now: () => kernel.nowMs } as Clock;
  const filter = new PacketFilter({ clusterId: 'shop', clock, nftables: { apply } as Nftables });
  return { isOpen: await filter.open(['192.0.2.1'], LEASE_MS), ...kernel };
}

it.each([[[6, 12, 18]], [[6, 20, 60, 180, 540]], [[3_000]]])(
  'transactions of %j ms leave the address open, and never beyond the lease',
  async (delays) => {
    const { isOpen, endMs, nowMs } = await renew((attempt) => delays[attempt] ?? 0);
    expect(isOpen).toBe(true);
    expect(endMs).toBeGreaterThan(nowMs + 1_000);
    expect(endMs).toBeLessThanOrEqual(LEASE_MS);
  },
);

it.each([
  [5, 1],
  [6, 2],
])(
  'a transaction is repeated only if it overshoots by more than 5 ms: %i ms',
  async (ms, attempts) => {
    expect(await renew(() => ms)).toMatchObject({ isOpen: true, attempts });
  },
);

it.each([
  ['one stall', () => LEASE_MS],
  ['ever slower transactions', (attempt: number) => 6 * 3 ** attempt],
])('the address is blocked if the lease ends during %s', async (_, delayMs) => {
  expect(await renew(delayMs)).toMatchObject({ isOpen: false, endMs: null });
});
