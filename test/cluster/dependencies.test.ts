import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { faultOfNeeds } from '../../src/cluster/dependencies.ts';

const resource = (name: string, ...needs: string[]) => ({ name, needs });

it.each([
  [null, []],
  [
    null,
    [resource('app', 'a', 'b'), resource('a', 'disk'), resource('b', 'disk'), resource('disk')],
  ],
  [
    'resources need each other: a → b → c → a',
    [resource('lead-in', 'a'), resource('a', 'b'), resource('b', 'c'), resource('c', 'a')],
  ],
  ['resources need each other: a → a', [resource('a', 'a')]],
  ['resource a needs ghost, which is not defined', [resource('a', 'ghost')]],
  ['two resources are called a', [resource('a'), resource('a')]],
])('the fault of the needs is: %s', (fault, resources) => {
  expect(faultOfNeeds(resources)).toBe(fault);
});

it('in any graph, all resources can start, or the fault names a true cycle', async () => {
  const names = [...'abcde'];
  const graphs = fc.tuple(
    ...names.map((name) => fc.subarray(names, { maxLength: 2 }).map((needs) => ({ name, needs }))),
  );
  const property = fc.property(graphs, (resources) => {
    const started = new Set<string>();
    for (const { name, needs } of names.flatMap(() => resources))
      if (needs.every((definition) => started.has(definition))) started.add(name);
    const cycle = faultOfNeeds(resources)?.split(': ')[1]?.split(' → ') ?? [];
    expect(cycle.length === 0).toBe(started.size === names.length);
    expect(cycle[0]).toBe(cycle.at(-1));
    for (const [at, next] of cycle.slice(1).entries())
      expect(resources.find(({ name }) => name === cycle[at])?.needs).toContain(next);
  });
  await fc.assert(property, { numRuns: 500 });
});
