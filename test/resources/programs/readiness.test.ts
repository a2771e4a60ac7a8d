import { describe, expect, it } from 'vitest';
import { StorageClock } from '../../../src/daemon/owner/io/storage-clock.ts';
import { OK, type Outcome } from '../../../src/resources/agent.ts';
import {
  cannotRun,
  pauseBeforeAskingMs,
  untilReady,
} from '../../../src/resources/programs/readiness.ts';
import { VirtualClock } from '../../tools/simulation/virtual-clock.ts';

const LEAST_MS = 10;

/** When a program is asked that is ready after `readyMs`, if a question took no time. */
function questions(readyMs: number): readonly number[] {
  const asked = [0];
  let at = 0;
  while (at < readyMs) {
    at += pauseBeforeAskingMs(LEAST_MS, at);
    asked.push(at);
  }
  return asked;
}

describe('how often a start is asked about', () => {
  it.each([20, 200, 5_000, 90_000])('found within a twentieth after %i ms', (readyMs) => {
    const foundMs = questions(readyMs).at(-1) ?? 0;
    expect(foundMs - readyMs).toBeLessThanOrEqual(Math.max(LEAST_MS, readyMs / 19));
  });

  it('leaves the processor to a program that takes long', () => {
    expect(questions(90_000).length).toBeLessThan(200);
  });
});

describe('a start that is held', () => {
  /** Each probe takes 5 ms. The hold begins during the first one. */
  async function heldStart(answer: () => Outcome) {
    const clock = new VirtualClock();
    const storageClock = new StorageClock(clock, Infinity);
    const start = { isHeld: false, probes: 0, isReady: false };
    const hold = (isHeld: boolean) => {
      start.isHeld = isHeld;
      storageClock.note('lease', isHeld);
    };
    const probe = async () => {
      start.probes += 1;
      await clock.after(5);
      return answer();
    };
    void untilReady(probe, {
      clock,
      untilMs: Infinity,
      leastPauseMs: LEAST_MS,
      signal: new AbortController().signal,
      action: { startTimeoutMs: 10_000, storageClock, isHeld: () => start.isHeld },
      ended: async () => null,
    }).then((failure) => {
      start.isReady = failure === null;
    });
    await clock.advance(1);
    hold(true);
    await clock.advance(60_000);
    return { clock, start, hold };
  }

  it('is not probed, and does not believe a probe that was under way', async () => {
    const { clock, start, hold } = await heldStart(() => OK);
    expect(start).toMatchObject({ probes: 1, isReady: false });
    hold(false);
    await clock.advance(100);
    expect(start).toMatchObject({ probes: 2, isReady: true });
  });

  it('still waits half of its own time for a probe that cannot run', async () => {
    const { clock, start, hold } = await heldStart(() => cannotRun('EADDRNOTAVAIL'));
    hold(false);
    await clock.advance(4_000);
    expect(start.isReady).toBe(false);
    await clock.advance(2_000);
    expect(start.isReady).toBe(true);
  });
});
