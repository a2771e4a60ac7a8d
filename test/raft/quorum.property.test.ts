/** Majorities against their definition, and the one property that everything rests on: they meet. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { quorumValue, tally } from '../../src/raft/quorum.ts';
import type { Configuration } from '../../src/raft/types.ts';
import { configuration } from './bench.ts';
import { disjointQuorum, isQuorum, pathTo, subsetsOf } from './majorities.ts';

const NODES = ['a', 'b', 'c', 'd', 'e', 'f', 'g'] as const;
const someNodes = fc.uniqueArray(fc.constantFrom(...NODES));
const simple = fc
  .uniqueArray(fc.constantFrom(...NODES), { minLength: 1 })
  .map((voters) => configuration(voters));
const either = fc
  .tuple(someNodes, someNodes)
  .map(([voters, outgoing]) => configuration(voters, outgoing));
const byNode = <T>(value: fc.Arbitrary<T>): fc.Arbitrary<ReadonlyMap<string, T>> =>
  fc
    .tuple(...NODES.map(() => value))
    .map((values) => new Map(NODES.map((node, i) => [node, values[i] as T])));
const values = byNode(fc.nat(9));
const votes = byNode(fc.constantFrom(true, false, undefined));

const RANK = { lost: 0, pending: 1, won: 2 } as const;
const indexOf =
  (map: ReadonlyMap<string, number>) =>
  (node: string): number =>
    map.get(node) ?? 0;
const voteOf =
  (map: ReadonlyMap<string, boolean | undefined>) =>
  (node: string): boolean | undefined =>
    map.get(node);
const halves = ({ voters, outgoing }: Configuration): readonly [Configuration, Configuration] => [
  configuration(voters),
  configuration(outgoing),
];

describe('quorumValue', () => {
  test('is the largest value that all of some quorum have reached', async () => {
    await fc.assert(
      fc.property(either, values, (config, reached) => {
        const quorums = subsetsOf(NODES).filter((set) => isQuorum(config, set));
        const voters = [...config.voters, ...config.outgoing];
        const least = quorums.map((set) =>
          Math.min(...set.filter((node) => voters.includes(node)).map(indexOf(reached))),
        );
        expect(quorumValue(config, indexOf(reached))).toBe(Math.max(...least));
      }),
      { numRuns: 300 },
    );
  });

  test('of a joint configuration is the smaller one of its halves', async () => {
    await fc.assert(
      fc.property(either, values, (config, reached) => {
        const [incoming, outgoing] = halves(config).map((half) =>
          quorumValue(half, indexOf(reached)),
        );
        expect(quorumValue(config, indexOf(reached))).toBe(Math.min(incoming ?? 0, outgoing ?? 0));
      }),
      { numRuns: 1000 },
    );
  });

  test('never sinks when a voter gets further', async () => {
    await fc.assert(
      fc.property(
        either,
        values,
        fc.constantFrom(...NODES),
        fc.nat(9),
        (config, was, node, more) => {
          const is = new Map([...was, [node, indexOf(was)(node) + more]]);
          expect(quorumValue(config, indexOf(is))).toBeGreaterThanOrEqual(
            quorumValue(config, indexOf(was)),
          );
        },
      ),
      { numRuns: 1000 },
    );
  });
});

describe('tally', () => {
  test('is won when some quorum granted, lost when none can any more', async () => {
    await fc.assert(
      fc.property(either, votes, (config, cast) => {
        const of = (...these: (boolean | undefined)[]): readonly string[] =>
          NODES.filter((node) => these.includes(cast.get(node)));
        const granted = isQuorum(config, of(true));
        const possible = isQuorum(config, of(true, undefined));
        expect(tally(config, voteOf(cast))).toBe(granted ? 'won' : possible ? 'pending' : 'lost');
      }),
      { numRuns: 1000 },
    );
  });

  test('of a joint configuration is the worse one of its halves', async () => {
    await fc.assert(
      fc.property(either, votes, (config, cast) => {
        const worst = halves(config)
          .map((half) => tally(half, voteOf(cast)))
          .reduce((a, b) => (RANK[a] < RANK[b] ? a : b));
        expect(tally(config, voteOf(cast))).toBe(worst);
      }),
      { numRuns: 1000 },
    );
  });

  test('once decided stays decided, whatever the others answer', async () => {
    await fc.assert(
      fc.property(either, votes, votes, (config, cast, later) => {
        const before = tally(config, voteOf(cast));
        fc.pre(before !== 'pending');
        const more = new Map(NODES.map((node) => [node, cast.get(node) ?? later.get(node)]));
        expect(tally(config, voteOf(more))).toBe(before);
      }),
      { numRuns: 500 },
    );
  });

  test('and quorumValue are two sides of one thing', async () => {
    await fc.assert(
      fc.property(either, values, fc.nat(10), (config, reached, index) => {
        const holds = tally(config, (node) => indexOf(reached)(node) >= index) === 'won';
        expect(quorumValue(config, indexOf(reached)) >= index).toBe(holds);
      }),
      { numRuns: 1000 },
    );
  });
});

describe('quorums meet', () => {
  test('any two of one configuration, simple or joint', async () => {
    await fc.assert(
      fc.property(either, (config) => {
        fc.pre(config.voters.length > 0);
        expect(disjointQuorum(config, config)).toBeNull();
      }),
      { numRuns: 300 },
    );
  });

  test('of configurations that follow each other on the way of a change', async () => {
    await fc.assert(
      fc.property(simple, someNodes, (from, voters) => {
        const path = pathTo(from, { voters, learners: [] });
        fc.pre(path !== null);
        for (const [i, next] of (path ?? []).slice(1).entries()) {
          expect(disjointQuorum(path?.[i] ?? from, next)).toBeNull();
        }
      }),
      { numRuns: 300 },
    );
  });

  test('control: without the joint one between them they need not', () => {
    const [from, to] = [configuration(['a', 'b', 'c']), configuration(['a', 'd', 'e'])];
    expect(disjointQuorum(from, to)).toEqual(['a', 'b']);
  });
});
