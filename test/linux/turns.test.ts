import { expect, it, vi } from 'vitest';
import { Turns } from '../../src/linux/turns.ts';

const nextTurn = () => new Promise((resolve) => setImmediate(resolve));

/** `work` takes a turn that lasts `forMs`. */
function someTurns() {
  let nowMs = 0;
  const alarm = vi.fn((_delayMs: number, _ring: () => void) => () => undefined);
  const turns = new Turns({ now: () => nowMs, alarm });
  const done: string[] = [];
  const work = async (name: string, forMs: number, client?: { destroyed: boolean }) => {
    await turns.take(client);
    nowMs += forMs;
    done.push(name);
  };
  return { alarm, done, work };
}

it('one client works in each turn, and a destroyed one loses its place', async () => {
  const { done, work } = someTurns();
  const gone = { destroyed: false };
  for (const name of ['a', 'gone', 'b', 'c'])
    void work(name, 0, name === 'gone' ? gone : undefined);
  gone.destroyed = true;
  for (const expected of ['a', 'ab', 'abc']) {
    await nextTurn();
    expect(done.join('')).toBe(expected);
  }
});

it.each([
  [[30], 30],
  [[1, 1.5], 2.5],
  [[60_000], 100],
])('after work of %j ms the next client waits %d ms', async (works, restMs) => {
  const { alarm, done, work } = someTurns();
  const earlier = works.map((ms) => work('earlier', ms));
  const last = work('last', 0);
  await Promise.all(earlier);
  await nextTurn();
  await nextTurn();
  expect(done).not.toContain('last');
  expect(alarm.mock.calls).toEqual([[restMs, expect.any(Function)]]);
  alarm.mock.calls[0]?.[1]();
  await last;
});
