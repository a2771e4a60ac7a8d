/** More seeds of each family than the tiers and `scenarios.suite.ts` run. `npm run sim` runs any number. */
import { expect, it } from 'vitest';
import { printOf } from './controls.ts';
import { expectGuaranteesKept } from './expect-promises.ts';
import { scenarioScript } from './scenarios.ts';
import { scriptOf } from './script.ts';

const seeds = (first: number, last: number) =>
  Array.from({ length: last - first + 1 }, (_, i) => first + i);

it.each(seeds(4, 60))('every promise holds: npm run sim -- --seed %i', async (seed) => {
  const { acknowledged } = await expectGuaranteesKept(scriptOf({ seed }));
  expect(acknowledged).toBeGreaterThan(0);
});

for (const name of ['storm', 'living', 'witness', 'volume', 'mirror', 'replicated'] as const) {
  it.each(seeds(2, 6))(`every promise holds in the scenario "${name}", seed %i`, async (seed) => {
    await expectGuaranteesKept(scenarioScript(name, seed));
  });
}

it.each(seeds(2, 20))('every promise holds while members come and go, seed %i', async (seed) => {
  await expectGuaranteesKept(scenarioScript('members', seed));
});

it.each(seeds(3, 40))(
  'hiccups do no harm: npm run sim -- --family hiccups --seed %i',
  async (seed) => {
    await expectGuaranteesKept(scriptOf({ seed, family: 'hiccups' }));
  },
);

it.each(seeds(1, 42))(
  'one interconnect is enough: npm run sim -- --family one-network --seed %i',
  async (seed) => {
    await expectGuaranteesKept(scriptOf({ seed, family: 'one-network' }));
  },
);

for (const name of ['slow restarts', 'silent storage', 'hung applications'] as const) {
  it.each(seeds(2, 8))(`the scenario "${name}" ends in time, seed %i`, async (seed) => {
    await expectGuaranteesKept(scenarioScript(name, seed));
  });
}

it.each(seeds(2, 30))('a copy that resumes leaves nothing out, seed %i', async (seed) => {
  await expectGuaranteesKept(scenarioScript('interrupted copies', seed));
});

it('two servers and a witness fail over in a storm', async () => {
  const { failovers } = await expectGuaranteesKept(scenarioScript('witness', 5));
  expect(failovers).toBeGreaterThan(0);
});

it('each seed has one history, and a history of its own', async () => {
  const digests = new Set<string>();
  for (const seed of [1, 3]) {
    const first = await printOf(seed);
    expect(first.lines).toBeGreaterThan(2_000);
    expect(await printOf(seed)).toEqual(first);
    digests.add(first.digest);
  }
  expect(digests.size).toBe(2);
});
