/** A machine that stalled, and a daemon that the kernel charges for it: seen from the guardian. */
import { describe, expect, it } from 'vitest';
import { StarvedDaemon } from '../../../src/lease/guardian/starved-daemon.ts';
import type { Clock } from '../../../src/lib/clock.ts';

const LOOK_MS = 250;

/** What the daemon does at each look; `gapMs`: the machine stalled before it. */
type Look = { readonly progress: string | null; readonly gapMs?: number };

async function watch(looks: readonly Look[], wasRealTime = true) {
  const end = new AbortController();
  const changes: string[] = [];
  let now = 0;
  let looked = -1;
  let realTime = wasRealTime;
  const clock: Clock = {
    now: () => now,
    after: async (delayMs) => {
      looked += 1;
      now += delayMs + (looks[looked]?.gapMs ?? 0);
      if (looked === looks.length - 1) end.abort();
    },
  };
  await new StarvedDaemon({
    clock,
    progress: () => looks[looked]?.progress ?? null,
    isRealTime: () => realTime,
    setRealTime: (wanted) => {
      realTime = wanted;
      changes.push(`${Math.round(now / 1000)} s: ${wanted ? 'real-time' : 'ordinary'}`);
      return true;
    },
    log: () => {},
  }).watch(end.signal);
  return changes;
}

const times = (count: number, look: Look) => Array.from({ length: count }, () => look);
const SLEEPS = { progress: null };
const STARVES = { progress: 'the same' };

describe('a daemon that wants to run and is not let', () => {
  it('for an hour after an hour of standing still is an ordinary one until that is paid back', async () => {
    const looks = [...times(8, SLEEPS), { ...STARVES, gapMs: 3_600_000 }, ...times(6, STARVES)];
    const seconds = 3_600 / 0.95 + 20;
    const changes = await watch([...looks, ...times((seconds * 1000) / LOOK_MS, SLEEPS)]);
    expect(changes).toEqual(['3603 s: ordinary', '7403 s: real-time']);
  });

  it('is left alone while it runs, sleeps, or has waited for less than a second', async () => {
    const computes = Array.from({ length: 40 }, (_, index) => ({ progress: `${index}` }));
    const hesitates = Array.from({ length: 10 }, () => [...times(4, STARVES), SLEEPS]).flat();
    expect(await watch([...computes, ...hesitates, ...times(40, SLEEPS)])).toEqual([]);
  });

  it('is not judged by what was seen before a gap', async () => {
    const looks = [STARVES, { ...STARVES, gapMs: 60_000 }, ...times(3, STARVES), SLEEPS];
    expect(await watch(looks)).toEqual([]);
  });

  it('is left alone in the ordinary class, where nobody is charged', async () => {
    expect(await watch(times(40, STARVES), false)).toEqual([]);
  });
});

it('an ordinary daemon is looked at rarely, until it becomes real-time', async () => {
  const end = new AbortController();
  const pausesMs: number[] = [];
  const after = async (delayMs: number) => {
    if (pausesMs.push(delayMs) === 4) end.abort();
  };
  await new StarvedDaemon({
    clock: { now: () => 0, after },
    progress: () => null,
    isRealTime: () => pausesMs.length >= 2,
    setRealTime: () => true,
    log: () => {},
  }).watch(end.signal);
  expect(pausesMs).toEqual([2_000, 2_000, LOOK_MS, LOOK_MS]);
});
