import { beforeEach, expect, it } from 'vitest';
import { VirtualClock } from '../tools/simulation/virtual-clock.ts';
import { aReactor, thawed } from './a-reactor.ts';

/** A loop with one deadline, and what it was told. */
function aLoop(deadlineMs: number) {
  const host = clock.host();
  return { host, ...aReactor({ clock: host.clock }, deadlineMs) };
}

let clock = new VirtualClock();
beforeEach(() => {
  clock = new VirtualClock();
});

it('a loop that has just been started was not late for what was due before', async () => {
  const { handled, reactor } = aLoop(0);
  await clock.advance(100);
  expect(handled).toEqual([{ kind: 'deadline' }]);
  reactor.stop();
});

it('a loop that was frozen over its deadline hears by how much', async () => {
  const { host, handled, reactor } = aLoop(clock.now() + 100);
  await clock.advance(50);
  host.freeze();
  await clock.advance(700);
  host.thaw();
  await clock.advance(10);
  expect(handled).toEqual([{ kind: 'woke-late', byMs: 650 }, { kind: 'deadline' }]);
  reactor.stop();
});

it('mail that reaches a thawed loop before its timer is read after the news of its lateness', async () => {
  const { host, handled, reactor } = aLoop(1_100);
  await clock.advance(50);
  host.freeze();
  await clock.advance(700);
  reactor.post({ kind: 'leave' });
  await clock.advance(0);
  host.thaw();
  await clock.advance(10);
  expect(handled.map(({ kind }) => kind).slice(0, 2)).toEqual(['woke-late', 'leave']);
  reactor.stop();
});

it('a handler that fails ends the loop with a word, and nothing is handled any more', async () => {
  const crashes: unknown[] = [];
  const { reactor } = aReactor({
    clock,
    step: ({ kind }) => {
      if (kind === 'leave') throw new Error('surprise');
    },
    crash: (error) => crashes.push(error),
  });
  reactor.post({ kind: 'leave' });
  await clock.advance(1);
  reactor.post({ kind: 'leave' });
  await clock.advance(1);
  expect(crashes).toHaveLength(1);
});

it('all that has come by the time of a turn is handled, and then settled once', async () => {
  const did: string[] = [];
  const { reactor } = aReactor({
    clock,
    step: ({ kind }) => did.push(kind),
  });
  await clock.advance(1);
  did.length = 0;
  for (let i = 0; i < 3; i += 1) reactor.post({ kind: 'leave' });
  await clock.advance(1);
  expect(did).toEqual(['leave', 'leave', 'leave', 'turn-ended']);
  reactor.stop();
});

it('a starved loop gives signs of life in each round that it leaves to the sockets', async () => {
  expect(await thawed(clock, 2, { beats: true })).toEqual([
    'woke-late',
    'beat',
    'beat',
    'deadline',
  ]);
});
