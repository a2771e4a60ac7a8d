/** Faults of whole machines. */
import { type Fault, IN_A_FAILOVER } from './fault.ts';

export const powerLoss: Fault = {
  name: 'power-loss',
  reach: 'node',
  weight: 4,
  canStay: true,
  leadsTo: IN_A_FAILOVER,
  inject: ({ site, node }) => site.power.cut(node),
};

export const freeze: Fault = {
  name: 'freeze',
  reach: 'node',
  weight: 3,
  canStay: true,
  leadsTo: IN_A_FAILOVER,
  inject: async ({ site, node }) => site.power.freeze(node),
};

export const blackout: Fault = {
  name: 'blackout',
  reach: 'cluster',
  async inject({ site }) {
    const heals = await Promise.all(site.lab.nodes.map((node) => site.power.cut(node)));
    return () => Promise.all(heals.map((heal) => heal?.()));
  },
};
