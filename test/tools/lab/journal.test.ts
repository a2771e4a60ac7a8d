import { expect, it } from 'vitest';
import { Journal } from './journal.ts';

it('a cable that two faults have cut stays cut until both have ended', () => {
  const journal = new Journal();
  const cut = () => ({ kind: 'cut', cut: { guest: 1, network: 1 } }) as const;
  journal.begin(cut());
  journal.begin(cut());
  journal.end(cut());
  expect(journal.lasting).toEqual([cut()]);
  journal.end(cut());
  expect(journal.lasting).toEqual([]);
});

it('a power loss ends what stood still on that machine, and nothing else', () => {
  const journal = new Journal();
  for (const node of [1, 2]) journal.begin({ kind: 'hung', node, process: 'daemon' });
  journal.begin({ kind: 'frozen', node: 1 });
  journal.powerLost(1);
  expect(journal.lasting).toEqual([
    { kind: 'hung', node: 2, process: 'daemon' },
    { kind: 'off', node: 1 },
  ]);
  expect([journal.isAway(1), journal.isAway(2)]).toEqual([true, false]);
});
