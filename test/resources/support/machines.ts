/** Named network namespaces. Use them only in network and mount namespaces that were made for the test. */
import { deepEqual } from 'node:assert/strict';
import { networkInterfaces } from 'node:os';
import { must } from './shell.ts';

/** Runs a script that must succeed. */
export const sh = (script: string): string => must('sh', '-ec', script);

/** The words that run a command on that machine. */
export const inside = (name: string): string[] => ['nsenter', `--net=/run/netns/${name}`];

/** Also hides `/run`. The machines end with the mount namespace. */
export function addMachines(...names: readonly string[]): void {
  deepEqual(Object.keys(networkInterfaces()), [], 'this network namespace must be new');
  sh('mount -t tmpfs -o mode=755 run /run; ip link set lo up');
  for (const name of names) sh(`ip netns add ${name}; ip -n ${name} link set lo up`);
}
