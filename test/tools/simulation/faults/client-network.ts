/** Faults of the switch on the clients' network. No link goes down. */
import type { Fault } from '../faults.ts';
import { ill } from './resources.ts';

export const clientNetworkFaults: readonly Fault[] = [
  {
    name: 'vlan-missing',
    rate: 2,
    longestMs: 60_000,
    begin: ({ machine }) => ill(machine, { vlanMissing: true }, { vlanMissing: false }),
  },
  {
    // Clients still reach the machine.
    name: 'port-isolated',
    rate: 1,
    longestMs: 60_000,
    begin: ({ machine }) => ill(machine, { portIsolated: true }, { portIsolated: false }),
  },
  {
    name: 'hellos-flooded',
    rate: 1,
    longestMs: 60_000,
    begin: ({ machine }) => ill(machine, { isFlooded: true }, { isFlooded: false }),
  },
];
