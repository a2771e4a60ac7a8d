/** What daemon and guardian of a node cost, with the programs that they run: CPU time, packets and memory. */
import { setTimeout as pause } from 'node:timers/promises';
import { DAEMON_PATTERN, GUARDIAN_PATTERN } from '../test/tools/lab/daemon-command.ts';
import type { Machine } from '../test/tools/lab/lab.ts';
import { TICK_MS } from './clock-tick.ts';
import { type MemoryParts, memoryParts } from './memory.ts';

type Cost = { readonly ticks: number; readonly packets: number };
export type Memory = { readonly daemon: MemoryParts; readonly guardian: MemoryParts };

/** The work of the last start is over by then. */
const CALM_AFTER_MS = 2_000;

export const rssOf = ({ daemon, guardian }: Memory): number => daemon.rss + guardian.rss;
/** An estimate: the guardian uses hardly a page of Node or of a library that the daemon does not use. */
export const occupiedBy = ({ daemon, guardian }: Memory): number =>
  daemon.rss + guardian.v8Heap + guardian.otherPrivate;

export async function memoryOf(machine: Machine): Promise<Memory> {
  const of = async (pattern: string): Promise<MemoryParts> =>
    memoryParts(await machine.ok(`cat /proc/$(pgrep -of '${pattern}')/smaps`));
  return { daemon: await of(DAEMON_PATTERN), guardian: await of(GUARDIAN_PATTERN) };
}

/** Watches the nodes for some seconds. Each rate but the mean is that of the node that needs most. */
export async function idleCost(nodes: readonly Machine[], seconds: number) {
  await pause(CALM_AFTER_MS);
  const before = await Promise.all(nodes.map(cost));
  await pause(seconds * 1_000);
  const after = await Promise.all(nodes.map(cost));
  const perSecond = (name: keyof Cost): readonly number[] =>
    after.map((now, i) => (now[name] - (before[i]?.[name] ?? 0)) / seconds);
  const mostPerSecond = (name: keyof Cost): number => Math.max(...perSecond(name));
  const ticksOfAll = perSecond('ticks').reduce((sum, ticks) => sum + ticks, 0);
  return {
    meanCpuPercent: Math.round((ticksOfAll / nodes.length) * TICK_MS) / 10,
    cpuPercent: Math.round(mostPerSecond('ticks') * TICK_MS) / 10,
    packetsPerSecond: Math.round(mostPerSecond('packets') * 10) / 10,
    memories: await Promise.all(nodes.map(memoryOf)),
  };
}

/** Of the daemon, its guardian, and their children that have ended (proc_pid_stat(5), utime to cstime). */
async function cost(machine: Machine): Promise<Cost> {
  const text = await machine.ok(
    `for p in $(pgrep -f '${DAEMON_PATTERN}|${GUARDIAN_PATTERN}'); do
       set -- $(sed 's/.*) //' /proc/$p/stat); echo "ticks $(( \${12} + \${13} + \${14} + \${15} ))"
     done
     for d in eth1 eth2; do
       echo "packets $(cat /sys/class/net/$d/statistics/tx_packets)"
     done`,
  );
  const sum = (name: string): number =>
    [...text.matchAll(new RegExp(`^${name} (\\d+)$`, 'gm'))].reduce(
      (all, [, n]) => all + Number(n),
      0,
    );
  return { ticks: sum('ticks'), packets: sum('packets') };
}
