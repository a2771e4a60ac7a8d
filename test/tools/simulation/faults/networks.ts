/** Interconnects: cuts of every shape, and weather. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Cluster } from '../cluster.ts';
import type { Fault, Target } from '../faults.ts';
import type { Weather } from '../network.ts';

type Path = readonly [from: string, to: string, over: string];

export function cut(cluster: Cluster, paths: readonly Path[]): () => void {
  for (const [from, to, over] of paths) cluster.network.addCut(from, to, over, 1);
  return () => {
    for (const [from, to, over] of paths) cluster.network.addCut(from, to, over, -1);
  };
}

export function both(a: string, b: string, over: readonly string[]): readonly Path[] {
  return over.flatMap((interconnect): readonly Path[] => [
    [a, b, interconnect],
    [b, a, interconnect],
  ]);
}

function one({ interconnects }: Cluster, amount: number): string {
  return interconnects[amount % interconnects.length] ?? 'ic1';
}

function weather(cluster: Cluster, paths: readonly Path[], what: Weather): () => void {
  for (const path of paths) cluster.network.setWeather(...path, what);
  return () => {
    for (const path of paths) cluster.network.setWeather(...path, null);
  };
}

/**
 * No node reaches another one. The links of each node return at a moment of their own, within `spreadMs`, and
 * never further apart than the outage was long.
 */
export function cutAll({ cluster, amount }: Target, spreadMs: Millis): () => void {
  const beganMs = cluster.clock.now();
  const mends = cluster.machines.map((machine) =>
    cut(
      cluster,
      cluster.machines.flatMap((other) =>
        other === machine ? [] : both(machine.name, other.name, cluster.interconnects),
      ),
    ),
  );
  return () => {
    const withinMs = Math.min(spreadMs, 1 + cluster.clock.now() - beganMs);
    for (const [i, mend] of mends.entries())
      cluster.clock.schedule((amount * 53 * (i + 1) ** 2) % withinMs, mend);
  };
}

/** One card carries all interconnects and the clients' network. The storage network and the witness stay. */
export const deadCard: Fault = {
  name: 'card-dead',
  rate: 4,
  longestMs: 1_500,
  begin: ({ cluster, machine }) => {
    const others = cluster.machines.filter((other) => other !== machine);
    const mend = cut(
      cluster,
      others.flatMap((other) => both(machine.name, other.name, cluster.interconnects)),
    );
    machine.illness = { ...machine.illness, cardDead: true };
    for (const tell of machine.kernel?.linkWatchers ?? []) tell();
    return () => {
      mend();
      machine.illness = { ...machine.illness, cardDead: false };
    };
  },
};

export const networkFaults: readonly Fault[] = [
  {
    name: 'cut-one-way',
    rate: 4,
    longestMs: 4_000,
    begin: ({ cluster, machine, other, amount }) =>
      cut(cluster, [[machine.name, other.name, one(cluster, amount)]]),
  },
  {
    name: 'cut-pair',
    rate: 4,
    longestMs: 4_000,
    begin: ({ cluster, machine, other, amount }) =>
      cut(
        cluster,
        both(
          machine.name,
          other.name,
          amount % 3 === 0 ? [one(cluster, amount)] : cluster.interconnects,
        ),
      ),
  },
  {
    name: 'interconnect-down',
    rate: 2,
    longestMs: 4_000,
    begin: ({ cluster, amount }) => {
      const names = cluster.machines.map(({ name }) => name);
      return cut(
        cluster,
        names.flatMap((a) =>
          names.filter((b) => a < b).flatMap((b) => both(a, b, [one(cluster, amount)])),
        ),
      );
    },
  },
  {
    name: 'isolated',
    rate: 5,
    longestMs: 4_000,
    begin: ({ cluster, machine, amount }) => {
      const way = amount % 4;
      const others = cluster.machines.filter((other) => other !== machine);
      return cut(
        cluster,
        others.flatMap((other) =>
          cluster.interconnects.flatMap((over): readonly Path[] => [
            ...(way !== 0 ? [[machine.name, other.name, over] as const] : []),
            ...(way !== 1 ? [[other.name, machine.name, over] as const] : []),
          ]),
        ),
      );
    },
  },
  {
    // Two sides; with an uneven number one machine, the bridge, is heard by both.
    name: 'partition',
    rate: 3,
    longestMs: 4_000,
    begin: ({ cluster, machine, amount }) => {
      const bridge = amount % 2 === 0 ? machine : null;
      const rest = cluster.machines.filter((other) => other !== bridge);
      const left = rest.filter((_, i) => i % 2 === 0);
      const right = rest.filter((_, i) => i % 2 === 1);
      return cut(
        cluster,
        left.flatMap((a) => right.flatMap((b) => both(a.name, b.name, cluster.interconnects))),
      );
    },
  },
  {
    // Two machines are left with one neighbour, the same for both; the rest is whole.
    name: 'two-leaves',
    rate: 2,
    longestMs: 4_000,
    begin: ({ cluster, machine, other, amount }) => {
      const rest = cluster.machines.filter(
        (candidate) => candidate !== machine && candidate !== other,
      );
      const far = rest.filter((_, i) => i !== amount % rest.length);
      const apart = [
        ...far.flatMap(
          (third) =>
            [
              [machine, third],
              [other, third],
            ] as const,
        ),
        [machine, other] as const,
      ];
      return cut(
        cluster,
        apart.flatMap(([a, b]) => both(a.name, b.name, cluster.interconnects)),
      );
    },
  },
  {
    // Every pair has one interconnect, and not all the same.
    name: 'patchwork',
    rate: 2,
    longestMs: 4_000,
    begin: ({ cluster, amount }) => {
      const names = cluster.machines.map(({ name }) => name);
      const pairs = names.flatMap((a) => names.filter((b) => a < b).map((b) => [a, b] as const));
      return cut(
        cluster,
        pairs.flatMap(([a, b], i) => both(a, b, [one(cluster, (amount >> (i % 8)) & 1)])),
      );
    },
  },
  {
    name: 'bad-weather',
    rate: 4,
    longestMs: 3_000,
    begin: ({ cluster, machine, other, amount }) =>
      weather(cluster, both(machine.name, other.name, cluster.interconnects), {
        lossPerMille: (amount % 7) * 30,
        jitterMs: amount % 40,
        delayMs: amount % 11,
      }),
  },
  {
    name: 'slow-interconnect',
    rate: 2,
    longestMs: 3_000,
    begin: ({ cluster, amount }) => {
      const names = cluster.machines.map(({ name }) => name);
      const paths = names.flatMap((a) =>
        names.filter((b) => a < b).flatMap((b) => both(a, b, [one(cluster, amount)])),
      );
      const what = { lossPerMille: amount % 100, jitterMs: amount % 150, delayMs: amount % 60 };
      return weather(cluster, paths, what);
    },
  },
];
