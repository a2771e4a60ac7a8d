/**
 * The data of a service that has served vanish, or others or a backup take their place. Later they come back.
 * Or a machine lacks what a part of the data needs.
 */
import type { Cluster } from '../cluster.ts';
import type { Fault, Target } from '../faults.ts';
import type { SimulatedData } from '../service-agent.ts';
import { declareRepaired } from './operators.ts';

type Replacement = (own: SimulatedData) => SimulatedData | null;

function replaceData({ cluster, group }: Target, replace: Replacement): (() => void) | undefined {
  const { serviceData, dataPutAside, checkers } = cluster;
  const own = dataPutAside.get(group) ?? serviceData.get(group);
  if (own === undefined || !checkers.serviceData.hasServed(group)) return undefined;
  dataPutAside.set(group, own);
  const others = replace(own);
  if (others === null) serviceData.delete(group);
  else serviceData.set(group, others);
  return () => {
    bringDataBack(cluster);
    const leader = cluster.leader();
    if (leader !== null) declareRepaired(leader);
  };
}

/** A backup is noticed only if it is older than a stamp that the starting node knows. */
function isStampedEverywhere({ cluster, group }: Target): boolean {
  return cluster.machines.every(({ daemon }) =>
    daemon?.driver.replica.state.groups[group]?.serviceData?.some(
      ({ expected }) => expected.kind === 'recorded' && expected.stamp !== undefined,
    ),
  );
}

export function bringDataBack({ serviceData, dataPutAside }: Cluster): void {
  for (const [group, own] of dataPutAside) serviceData.set(group, own);
  dataPutAside.clear();
}

export const serviceDataFaults: readonly Fault[] = [
  {
    name: 'data-vanish',
    rate: 4,
    longestMs: 3_000,
    begin: (target) => replaceData(target, () => null),
  },
  {
    name: 'data-swapped',
    rate: 4,
    longestMs: 3_000,
    begin: (target) =>
      replaceData(target, (own) => ({ ...own, identity: 'foreign', content: 'foreign data' })),
  },
  {
    name: 'data-rolled-back',
    rate: 4,
    longestMs: 3_000,
    begin: (target) =>
      isStampedEverywhere(target)
        ? replaceData(target, (own) => ({ ...own, content: 'a backup', stamp: { atMs: 0 } }))
        : undefined,
  },
  {
    name: 'locale-missing',
    rate: 4,
    longestMs: 6_000,
    begin: ({ machine: { illness } }) => {
      illness.lacksLocale = true;
      return () => {
        illness.lacksLocale = false;
      };
    },
  },
];
