/** Faults on the clients' network: of its switch, and of the kernel's help for clients. No link goes down. */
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
  {
    name: 'client-tcp-fails',
    rate: 2,
    longestMs: 5_000,
    begin: ({ machine, amount }) =>
      ill(machine, { clientTcp: amount % 2 === 0 ? 'fails' : 'hangs' }, { clientTcp: 'works' }),
  },
];
