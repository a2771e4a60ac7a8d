import { describe, expect, it } from 'vitest';
import { pauseBeforeAskingMs } from '../../src/resources/programs/readiness.ts';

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
