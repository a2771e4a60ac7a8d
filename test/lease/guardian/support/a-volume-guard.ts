/** The guardian's guard of volumes, on `Date` and `setTimeout`, with ports that only record. */
import { onTestFinished, vi } from 'vitest';
import { VolumeGuard } from '../../../../src/lease/guardian/volume-guard.ts';
import { monotonicClock } from '../../../../src/linux/clock.ts';

export function aGuard() {
  const alarm = (delayMs: number, ring: () => void) => {
    const timer = setTimeout(ring, delayMs);
    return () => clearTimeout(timer);
  };
  const ports = {
    suspend: vi.fn(async () => {}),
    noteUsers: vi.fn(async () => {}),
    holdMonitor: vi.fn(),
    remember: vi.fn(),
    log: vi.fn(),
  };
  const guard = new VolumeGuard({
    ...ports,
    clock: { ...monotonicClock, now: () => Date.now(), alarm },
  });
  onTestFinished(() => guard.release());
  const register = (serveUntilMs: number | null) =>
    guard.register({ kind: 'register-volume', requestId: 1, table: 'shop:data', serveUntilMs });
  return { ...ports, guard, register };
}
