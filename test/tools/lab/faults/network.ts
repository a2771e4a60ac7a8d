/** Faults of cables and switches. Frames vanish, and nobody is told. */
import { setTimeout as pause } from 'node:timers/promises';
import { type Cut, type NetworkNumber, networks, PUBLIC } from '../kernel/network.ts';
import {
  ALWAYS,
  awaitedLater,
  type Fault,
  IN_A_FAILOVER,
  type Target,
  WITHIN_THE_LEASE,
} from './fault.ts';

const INTERCONNECTS = [1, 2] as const;
/** The SAN, because both kinds of witness are on the storage host. */
const TO_THE_WITNESS = 0;

/** The cuts that take both interconnects from a node. */
export const isolation = (
  guest: number,
  how: Omit<Cut & { guest: number }, 'guest' | 'network'> = {},
): Cut[] => INTERCONNECTS.map((network) => ({ guest, network, ...how }));

export const cutting =
  (cutsOf: (target: Target) => readonly Cut[]): Fault['inject'] =>
  async (target) => {
    const { lab } = target.site;
    const cuts = cutsOf(target);
    await lab.cut(...cuts);
    return () => lab.restore(...cuts);
  };

export const ofAllNodes = (numbers: readonly NetworkNumber[]) =>
  cutting(({ site }) =>
    site.lab.nodes.flatMap(({ id: guest }) => numbers.map((network) => ({ guest, network }))),
  );

/** The node loses all other voters, and still reaches its clients. */
export const isolate: Fault = {
  name: 'isolate',
  reach: 'link',
  weight: 3,
  canStay: true,
  leadsTo: [...IN_A_FAILOVER, 'lapsed'],
  inject: cutting(({ site, node }) => [
    ...isolation(node.id),
    ...(site.all.hasWitness ? [{ guest: node.id, network: TO_THE_WITNESS } as const] : []),
  ]),
};

export const dropIncoming: Fault = {
  ...isolate,
  name: 'drop-incoming',
  weight: 1,
  inject: cutting(({ node }) => isolation(node.id, { direction: 'to-guest' })),
};

export const dropOutgoing: Fault = {
  ...dropIncoming,
  name: 'drop-outgoing',
  inject: cutting(({ node }) => isolation(node.id, { direction: 'from-guest' })),
};

export const lossyLinks: Fault = {
  name: 'lossy-links',
  reach: 'link',
  inject: cutting(({ node }) => isolation(node.id, { lossPercent: 25 })),
};

export const flappingLinks: Fault = {
  name: 'flapping-links',
  reach: 'link',
  leadsTo: ['lapsed', 'assigned'],
  async inject({ site, node }) {
    const cuts = isolation(node.id);
    const periodMs = 7 * site.all.timeouts.detectionMs;
    let isHealed = false;
    const flap = async () => {
      while (!isHealed) {
        await site.lab.cut(...cuts);
        await pause(periodMs);
        await site.lab.restore(...cuts);
        await pause(periodMs);
      }
    };
    const flapped = awaitedLater(flap());
    return async () => {
      isHealed = true;
      await flapped();
    };
  },
};

export const oneInterconnect: Fault = {
  name: 'one-interconnect',
  reach: 'cluster',
  bearableMs: ALWAYS,
  inject: ofAllNodes([1]),
};

/** The node and the next one cannot reach each other. Of three nodes, the third relays their messages. */
export const pairCut: Fault = {
  name: 'pair-cut',
  reach: 'cluster',
  bearableMs: ALWAYS,
  isBearableOnlyAlone: true,
  canStay: true,
  fits: ({ nodes }) => nodes > 2,
  inject: cutting(({ site, node }) => {
    const between = [node.id, 1 + (node.id % site.lab.nodes.length)] as const;
    return INTERCONNECTS.map((network) => ({ between, network }));
  }),
};

export const clientsCut: Fault = {
  name: 'clients-cut',
  reach: 'node',
  inject: cutting(({ node }) => [{ guest: node.id, network: PUBLIC }]),
};

/** The same, as a mistake in the switch that no operator repairs. It takes three nodes to tell whose port it is. */
export const missingVlan: Fault = {
  ...clientsCut,
  name: 'missing-vlan',
  canStay: true,
  fits: ({ nodes }) => nodes > 2,
};

/** A short network outage does not kill a database (src/lease/README.md, "Ownership and lease"). */
export const partition: Fault = {
  name: 'partition',
  reach: 'cluster',
  bearableMs: WITHIN_THE_LEASE,
  fits: ({ nodes }) => nodes > 2,
  leadsTo: ['lapsed'],
  inject: ofAllNodes(INTERCONNECTS),
};

/** Two servers lose each other, and one goes on with the witness. */
export const split: Fault = {
  name: 'split',
  reach: 'cluster',
  weight: 2,
  canStay: true,
  fits: ({ nodes }) => nodes === 2,
  leadsTo: ['lapsed', 'assigned'],
  inject: ofAllNodes(INTERCONNECTS),
};

/** The node loses only its way to the witness. A case combines it with other faults. */
export const witnessCut: Fault = {
  name: 'witness-cut',
  reach: 'link',
  inject: cutting(({ node }) => [{ guest: node.id, network: TO_THE_WITNESS }]),
};

/** One switch carries everything, including the storage. */
export const switchOutage: Fault = {
  name: 'switch-outage',
  reach: 'cluster',
  bearableMs: WITHIN_THE_LEASE,
  leadsTo: ['lapsed'],
  inject: ofAllNodes(networks),
};
