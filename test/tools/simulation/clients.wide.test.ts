/** Clients that wait, and clients that connect, while their group goes to another node. */
import { describe, expect, it } from 'vitest';
import { strike } from './directed.ts';
import { expectGuaranteesKept } from './expect-promises.ts';
import { play } from './run.ts';
import { scenarioScript } from './scenarios.ts';

it.each([1, 2, 3, 4, 5, 10])('no client hangs or is refused, in seed %i', async (seed) => {
  const { assignments } = await expectGuaranteesKept(scenarioScript('waiting clients', seed));
  expect(assignments).toBeGreaterThan(1);
});

it.each([1, 2, 3, 4])(
  'a kernel that does not help delays no takeover, in seed %i',
  async (seed) => {
    await expectGuaranteesKept(scenarioScript('helpless nodes', seed));
  },
);

it.each([1, 2])('the help for clients breaks no promise among faults, in seed %i', async (seed) => {
  await expectGuaranteesKept(scenarioScript('clients in bad weather', seed));
});

describe('control: the checker reports', () => {
  it.each([
    { seed: 5, helpless: 0, rule: 'no hung client' },
    { seed: 1, helpless: 1, rule: 'no refused client' },
  ])('$rule if the kernel of one node does not help', async ({ seed, helpless, rule }) => {
    const script = scenarioScript('waiting clients', seed);
    const fault = strike(0, 'client-tcp-fails', 60_000, { host: helpless });
    const strikes = [fault, strike(100, 'start-slow', 60_000, { host: 1, amount: 500 })];
    const { violations } = await play({
      script: { ...script, strikes: [...strikes, ...script.strikes] },
    });
    expect(violations.map((violation) => violation.rule)).toContain(rule);
  });
});
