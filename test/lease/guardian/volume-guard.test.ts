import { expect, it, onTestFinished, vi } from 'vitest';
import { aGuard } from './support/a-volume-guard.ts';

it('suspends from the latest deadline until the next lease, even after a failure', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { register, suspend, remember, log } = aGuard();
  suspend.mockRejectedValue('refused');
  register(100);
  register(200);
  await vi.advanceTimersByTimeAsync(199);
  expect(suspend).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(30);
  register(1_000);
  await vi.advanceTimersByTimeAsync(500);
  register(null);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(suspend).toHaveBeenCalledTimes(2);
  expect(log).toHaveBeenCalledOnce();
  expect(remember.mock.calls).toEqual([[['shop:data']], [[]]]);
});

it('looks for users under a lease, and pauses longer after a slow search', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { register, noteUsers } = aGuard();
  const searchesAt: number[] = [];
  noteUsers.mockImplementation(async () => {
    searchesAt.push(Date.now());
    if (searchesAt.length === 1) throw new Error('no space');
    await new Promise((resolve) => setTimeout(resolve, 300));
  });
  register(0);
  while (Date.now() < 40_000) {
    await vi.advanceTimersByTimeAsync(100);
    register(Date.now() + 2_000);
  }
  expect(searchesAt).toEqual([100, 1_100, 31_400]);
});
