import { expect, it, onTestFinished, vi } from 'vitest';
import { aGuard } from './support/a-volume-guard.ts';

it('pauses from the latest deadline until the next lease, even after a failure', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { arm, pause, remember, log } = aGuard();
  pause.mockRejectedValue('refused');
  arm(100);
  arm(200);
  await vi.advanceTimersByTimeAsync(199);
  expect(pause).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(30);
  arm(1_000);
  await vi.advanceTimersByTimeAsync(500);
  arm(null);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(pause).toHaveBeenCalledTimes(2);
  expect(log).toHaveBeenCalledOnce();
  expect(remember.mock.calls).toEqual([[['shop:data']], [[]]]);
});

it('looks for users under a lease, and rests longer after a slow search', async () => {
  vi.useFakeTimers({ now: 0 });
  onTestFinished(() => void vi.useRealTimers());
  const { arm, noteUsers } = aGuard();
  const searchesAt: number[] = [];
  noteUsers.mockImplementation(async () => {
    searchesAt.push(Date.now());
    if (searchesAt.length === 1) throw new Error('no space');
    await new Promise((resolve) => setTimeout(resolve, 300));
  });
  arm(0);
  while (Date.now() < 40_000) {
    await vi.advanceTimersByTimeAsync(100);
    arm(Date.now() + 2_000);
  }
  expect(searchesAt).toEqual([100, 1_100, 31_400]);
});
