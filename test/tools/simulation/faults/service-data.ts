/** The data of a service that has served vanish, or others take their place. Later they come back. */
import type { Cluster } from '../cluster.ts';
import type { Fault, Target } from '../faults.ts';
import { declareRepaired } from './operators.ts';

function replaceData({ cluster, group }: Target, others: string | null): (() => void) | undefined {
  const { serviceData, dataPutAside, checkers } = cluster;
  const own = dataPutAside.get(group) ?? serviceData.get(group);
  if (own === undefined || !checkers.serviceData.hasServed(group)) return undefined;
  dataPutAside.set(group, own);
  if (others === null) serviceData.delete(group);
  else serviceData.set(group, others);
  return () => {
    bringDataBack(cluster);
    const leader = cluster.leader();
    if (leader !== null) declareRepaired(leader);
  };
}

export function bringDataBack({ serviceData, dataPutAside }: Cluster): void {
  for (const [group, own] of dataPutAside) serviceData.set(group, own);
  dataPutAside.clear();
}

export const serviceDataFaults: readonly Fault[] = [
  { name: 'data-vanish', rate: 4, longestMs: 3_000, begin: (target) => replaceData(target, null) },
  {
    name: 'data-swapped',
    rate: 4,
    longestMs: 3_000,
    begin: (target) => replaceData(target, 'foreign data'),
  },
];
