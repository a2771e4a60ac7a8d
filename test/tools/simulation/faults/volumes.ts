/** What befalls a volume. Only the family `volume` draws these faults. The rates compare with those in `storm.ts`. */
import type { Fault } from '../faults.ts';
import type { Machine } from '../machine.ts';
import { ask } from './operators.ts';
import { ill } from './resources.ts';

export function setVolumeMode(via: Machine, volume: string, mode: 'online' | 'standby'): void {
  ask(via, { kind: 'set-volume-mode', volume, mode, by: 'simulation' });
}

export const volumeFaults: readonly Fault[] = [
  {
    name: 'recovery-hangs',
    rate: 2,
    longestMs: 1,
    begin: ({ machine, amount }) => void ill(machine, { hangingRecoveries: 1 + (amount % 2) }, {}),
  },
  {
    name: 'mount-fails',
    rate: 4,
    longestMs: 3_000,
    begin: ({ machine }) => ill(machine, { mountFails: true }, { mountFails: false }),
  },
  {
    // A firewall drops only the locks, so the daemons still hear each other.
    name: 'lock-network-cut',
    rate: 3,
    longestMs: 2_000,
    begin: ({ machine }) => ill(machine, { locksCut: true }, { locksCut: false }),
  },
  {
    name: 'user-outlasts-kill',
    rate: 4,
    longestMs: 5_000,
    begin: ({ machine }) => ill(machine, { hasStuckUser: true }, { hasStuckUser: false }),
  },
  {
    name: 'daemon-shut-down',
    rate: 4,
    longestMs: 1,
    begin: ({ machine, amount }) => void machine.shutDaemonDown(50 + 4 * amount),
  },
  {
    name: 'volume-standby',
    rate: 2,
    longestMs: 1_500,
    begin: ({ cluster, machine, amount }) => {
      const volume = cluster.volumes[amount % cluster.volumes.length];
      if (volume === undefined) return undefined;
      setVolumeMode(machine, volume.name, 'standby');
      return () => {
        for (const via of cluster.machines) setVolumeMode(via, volume.name, 'online');
      };
    },
  },
];
