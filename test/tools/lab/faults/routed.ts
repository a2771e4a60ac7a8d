/** Faults of a routed network. None of them is a reason to move or restart a group. */
import type { Site } from '../loop/site.ts';
import { PROVIDER } from '../routed/addresses.ts';
import { API_PORT } from '../routed/provider-api.ts';
import { routerOf } from '../routed/recipes.ts';
import { ALWAYS, type Fault, NOTHING_TO_HEAL } from './fault.ts';

const OF_THE_NETWORK = {
  reach: 'cluster',
  weight: 3,
  bearableMs: ALWAYS,
  fits: ({ isRouted }) => isRouted,
} as const satisfies Partial<Fault>;

const providerOf = ({ groups }: Site) => groups.find(({ name }) => name === 'provider');

const tellApi = ({ lab }: Site, path: string) =>
  routerOf(lab).run(`busybox wget -q -Y off -O - http://${PROVIDER}:${API_PORT}/lab/${path}`);

/** The call of a former owner takes effect now, and takes the route from the present one. */
export const lateApiCall: Fault = {
  ...OF_THE_NETWORK,
  name: 'late-api-call',
  isInstant: true,
  async inject({ site }) {
    const group = providerOf(site);
    if (group === undefined) return null;
    await tellApi(site, `assign/${1 + (site.ownerOf(group).node % site.lab.nodes.length)}`);
    return NOTHING_TO_HEAL;
  },
};

const outage =
  (kind: 'refuses' | 'hangs'): Fault['inject'] =>
  async ({ site }) => {
    if (providerOf(site) === undefined) return null;
    await tellApi(site, `outage/${kind}`);
    return () => tellApi(site, 'repair');
  };

export const apiOutage: Fault = {
  ...OF_THE_NETWORK,
  name: 'api-outage',
  inject: outage('refuses'),
};

/** The calls that have hung take effect at its end. */
export const apiHang: Fault = { ...OF_THE_NETWORK, name: 'api-hang', inject: outage('hangs') };

export const arpAnswers: Fault = {
  ...OF_THE_NETWORK,
  name: 'arp-answers',
  inject: ({ site }) => routerOf(site.lab).answerArp(),
};
