/** Firewalls and strangers meddle with the pulse, and owners stand still while they are cut off. */
import type { Illness } from '../agents.ts';
import { INTERCONNECTS } from '../cluster.ts';
import type { Fault, Target } from '../faults.ts';
import { deadCard, networkFaults } from './networks.ts';
import { ill } from './resources.ts';

const FIREWALLS = ['dropped', 'requests-dropped', 'echoes-dropped'] as const;

function meddle({ machine }: Target, pings: Illness['pings'] = 'dropped'): () => void {
  return ill(machine, { pings }, { pings: 'pass' });
}

export const pulseFaults: readonly Fault[] = [
  {
    name: 'pings-dropped',
    rate: 3,
    longestMs: 4_000,
    begin: (target) => meddle(target, FIREWALLS[target.amount % FIREWALLS.length]),
  },
  { name: 'pings-forged', rate: 2, longestMs: 4_000, begin: (at) => meddle(at, 'forged') },
  { name: 'pings-replayed', rate: 2, longestMs: 4_000, begin: (at) => meddle(at, 'replayed') },
  {
    // With an odd amount, the clients' network is cut too.
    name: 'stopped-and-cut',
    rate: 3,
    longestMs: 2_000,
    begin: (target) => {
      const isolated = networkFaults.find(({ name }) => name === 'isolated');
      target.machine.stopDaemon();
      const heal = (target.amount % 2 === 1 ? deadCard : isolated)?.begin({ ...target, amount: 3 });
      return () => {
        heal?.();
        target.machine.continueDaemon();
      };
    },
  },
];

/** TCP backs off after a loss. So pings reach a machine again long before its connections deliver. */
export const stalledStreams: Fault = {
  name: 'streams-stalled',
  rate: 1,
  longestMs: 1_000,
  begin: ({ cluster, machine }) => {
    const change = (verb: 'cut' | 'heal') => {
      for (const { name } of cluster.machines)
        for (const over of INTERCONNECTS) cluster.network[verb](name, machine.name, over);
    };
    change('cut');
    return () => change('heal');
  },
};
