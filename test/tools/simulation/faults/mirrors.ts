/** What befalls a mirror. Only the family `mirror` draws these faults. The rates compare with those in `storm.ts`. */
import type { Millis } from '../../../../src/lib/ids.ts';
import type { Fault, Target } from '../faults.ts';
import type { DiskTrouble } from '../mirror/leg-disk.ts';
import { LEG_NODES } from '../mirror/legs.ts';
import { hostFaults } from './hosts.ts';

function troubled({ cluster, group, machine }: Target, trouble: DiskTrouble): () => void {
  const disk = cluster.mirrorUnder(group)?.disk(machine.name);
  disk?.setTrouble(trouble);
  return () => disk?.setTrouble('none');
}

const legFaults: readonly Fault[] = [
  { name: 'leg-fails', rate: 8, longestMs: 1_500, begin: (target) => troubled(target, 'fails') },
  { name: 'leg-hangs', rate: 8, longestMs: 6_000, begin: (target) => troubled(target, 'hangs') },
  {
    name: 'leg-fails-writes',
    rate: 3,
    longestMs: 1_500,
    begin: (target) => troubled(target, 'fails-writes'),
  },
  { name: 'leg-crawls', rate: 3, longestMs: 15_000, begin: (target) => troubled(target, 'crawls') },
];

const exportKilled: Fault = {
  name: 'export-killed',
  rate: 6,
  longestMs: 1,
  begin: ({ cluster, group }) => {
    for (const exported of cluster.mirrorUnder(group)?.exports ?? []) exported.kill();
    return undefined;
  },
};

/** The copy that follows has all chunks, and other faults interrupt it between its checkpoints. */
const longCopy: Fault = {
  name: 'long-copy',
  rate: 3,
  longestMs: 40_000,
  begin: ({ cluster, group, machine }) => {
    const mirror = cluster.mirrorUnder(group);
    mirror?.askForFullCopy(machine);
    return mirror?.throttleCopies();
  },
};

/** The second machine returns up to two seconds after the first one. */
export const bothLosePower: Fault = {
  name: 'both-lose-power',
  rate: 6,
  longestMs: 700,
  begin: ({ cluster, amount }) => {
    const machines = LEG_NODES.map((node) => cluster.machine(node));
    for (const machine of machines) machine.powerOff(amount % 4);
    return () => {
      for (const [i, machine] of machines.entries())
        cluster.clock.schedule((amount + i) % 2 === 0 ? 0 : 2 * amount, () => machine.powerOn());
    };
  },
};

const legSnapshot: Fault = {
  name: 'leg-snapshot',
  rate: 8,
  longestMs: 1,
  begin: ({ cluster, group }) => {
    for (const node of LEG_NODES) cluster.mirrorUnder(group)?.takeImage(node);
    return undefined;
  },
};

/** The machine is off meanwhile. Other faults have often formatted the era metadata since the image was taken. */
const legRestored: Fault = {
  name: 'leg-restored',
  rate: 8,
  longestMs: 700,
  begin: ({ cluster, group, machine, amount }) => {
    const mirror = cluster.mirrorUnder(group);
    machine.powerOff(amount % 4);
    return () => {
      mirror?.restoreImage(machine.name, amount);
      machine.powerOn();
    };
  },
};

export const mirrorFaults: readonly Fault[] = [
  ...legFaults,
  exportKilled,
  longCopy,
  bothLosePower,
  legSnapshot,
  legRestored,
];

const LONGEST_STANDBY_FAULT_MS: Millis = 8_000;
const OF_THE_STANDBY = ['power-loss', 'daemon-killed', 'machine-frozen', 'daemon-stopped'];

/** None of these is a reason to harm the application. */
export const standbyFaults: readonly Fault[] = [
  ...hostFaults.filter(({ name }) => OF_THE_STANDBY.includes(name)),
  ...legFaults,
].map(({ name, rate, begin }) => ({
  name: `standby-${name}`,
  rate,
  longestMs: LONGEST_STANDBY_FAULT_MS,
  begin: (target) => {
    const machine = target.cluster.legsUnder(target.group)?.standby;
    return machine && begin({ ...target, machine });
  },
}));
