import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { isName } from '../../src/cluster/name.ts';
import { monotonicClock as clock } from '../../src/linux/clock.ts';
import { keyOf } from '../../src/resources/base-agent.ts';
import { derivedMac, virtualMacDevice } from '../../src/resources/network/virtual-mac/agent.ts';
import { ApplicationAgent } from '../../src/resources/programs/application/agent.ts';
import { instanceOf } from '../../src/resources/programs/ocf/agent.ts';
import { homeOf } from '../../src/resources/programs/process-home.ts';
import { suiteScratch } from '../tools/scratch.ts';
import { contextOf, resource } from './support/definitions.ts';

type Name = (group: string, resource: string, cluster: string, node: string) => string;

const home = (...[group, name, clusterId, node]: Parameters<Name>) =>
  homeOf({ name, clusterId, node, group });

/** By how many of the names, in the order of `Name`, each is told apart; the rest is the same where it is used. */
const MADE: Readonly<Record<string, readonly [Name, 2 | 3 | 4]>> = {
  'control group': [(...names) => home(...names).cgroup, 4],
  log: [(...names) => home(...names).log, 2],
  'key of what an agent remembers': [(group, name) => keyOf({ group, name }), 2],
  'instance of an OCF agent': [(group, name) => instanceOf(name, group), 2],
  'device of a virtual MAC': [
    (group, name, clusterId) => virtualMacDevice(name, { clusterId, group }),
    3,
  ],
  'MAC address': [(group, name, clusterId) => derivedMac(name, { clusterId, group }), 3],
};

const longest = 'x'.repeat(64);

/** Cut at different places, one text gives names that are easily taken for each other. */
const cuts = fc
  .tuple(
    fc.array(fc.constantFrom('a', 'b1', 'C'), { minLength: 4, maxLength: 7 }),
    fc.constantFrom('-', '.', '_', '--', '-2-', '_.'),
  )
  .map(([words, seam]) => ({ words, seam }));

/** All ways to make `count` names of these words. */
function namesOf(argv: readonly string[], seam: string, count: number): readonly string[][] {
  if (count === 1) return [[argv.join(seam)]];
  return argv.slice(0, -1).flatMap((_, last) => {
    const first = argv.slice(0, last + 1).join(seam);
    return namesOf(argv.slice(last + 1), seam, count - 1).map((rest) => [first, ...rest]);
  });
}

describe.each(Object.entries(MADE))('the %s', (_, [make, count]) => {
  const made = (names: readonly string[]) => {
    const [group = '', name = '', cluster = 'shop', node = 'node1'] = names;
    return make(group, name, cluster, node);
  };

  it('is another one for each resource', async () => {
    await fc.assert(
      fc.property(cuts, ({ words, seam }) => {
        const all = namesOf(words, seam, count);
        expect(all.flat().every(isName)).toBe(true);
        expect(new Set(all.map(made)).size).toBe(all.length);
      }),
    );
  });

  it('is not cut short where names are as long as they may be', () => {
    const all = Array.from({ length: count }, (_, place) =>
      Array.from({ length: count }, (_, other) =>
        other === place ? `${longest.slice(1)}y` : longest,
      ),
    );
    expect(new Set(all.map(made)).size).toBe(count);
    for (const part of all.flatMap((names) => made(names).split('/'))) {
      expect(Buffer.byteLength(part)).toBeLessThan(256);
    }
  });
});

describe('two applications whose names read the same when they are joined', () => {
  const directory = suiteScratch('holdfast-names-');
  const agent = new ApplicationAgent({ clock, logDirectory: directory });
  const sleeps = (name: string) => resource('application', { command: ['sleep', '600'] }, { name });
  const first = [sleeps('db-app'), contextOf({ group: 'web' })] as const;
  const other = [sleeps('app'), contextOf({ group: 'web-db' })] as const;

  afterAll(async () => {
    for (const each of [first, other]) await agent.kill(...each);
  });

  it('run beside each other', async () => {
    expect(await agent.start(...first)).toMatchObject({ status: 0 });
    expect(await agent.preflight(...other)).toMatchObject({ status: 0 });
    expect(await agent.start(...other)).toMatchObject({ status: 0 });
    expect(await agent.monitor(...first)).toMatchObject({ status: 0 });
    expect(await agent.stop(...other)).toMatchObject({ status: 0 });
    expect(await agent.monitor(...first)).toMatchObject({ status: 0 });
  });
});

it('two clusters of one name get different MAC addresses', () => {
  const macs = ['lab', 'lab#x', 'lab#y', undefined].map((uniqueName) =>
    derivedMac('mac', { clusterId: 'lab', uniqueName, group: 'web' }),
  );
  // A cluster without an identity keeps the address that its clients know.
  expect([new Set(macs).size, macs[3]]).toEqual([3, macs[0]]);
});
