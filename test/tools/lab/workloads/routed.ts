/** The three recipes of docs/install/routed-networks.md. They need the set-up `routed`. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { lastLook } from '../../until.ts';
import { LEDGER_PORT, LEDGER_PROGRAM, ledgerApplication } from '../lab-config.ts';
import { localPsql } from '../psql.ts';
import { BALANCER, PROVIDER, secondAddress } from '../routed/addresses.ts';
import { API_PORT } from '../routed/provider-api.ts';
import {
  addressUnder,
  BY_API,
  BY_BGP,
  birdOfNode,
  birdOfRouter,
  HAPROXY,
  resourcesUnder,
  routerOf,
  startBalancer,
  withThirdServer,
} from '../routed/recipes.ts';
import { postgresql } from './databases.ts';
import { ledger } from './ledger.ts';
import { fromRecipe } from './recipe.ts';
import type { Workload } from './workload.ts';

const SECOND_ADDRESSES = [1, 2, 3].map(secondAddress);
/** Two checks of HAProxy time out, each after a pause. */
const BALANCER_LAG_MS = 4_000;
/** A route that has moved late is found by the last tickle. */
const ROUTE_LAG_MS = 10_000;
/** The stand-in for the API has no rate limit, and the manual's interval would lengthen the rounds. */
const FREQUENT_CHECKS = { 'monitor-interval': '5s' };
const NO_CONNECTION = /connection to server .* failed/;

export const balanced: Workload = {
  ...postgresql,
  name: 'balanced',
  needs: { ...postgresql.needs, ...HAPROXY },
  route: { entrance: BALANCER, addresses: SECOND_ADDRESSES, lagMs: BALANCER_LAG_MS },
  prepare: (lab) => startBalancer(lab, withThirdServer),
  define: (place) => fromRecipe('postgresql', place, `--routed ${SECOND_ADDRESSES}`),
  admit: (
    place,
  ) => `echo 'host all all 10.0.0.0/16 scram-sha-256' >> ${place.directory}/data/pg_hba.conf
    ${localPsql(place.group)} -c 'select pg_reload_conf()'
    ${postgresql.admit?.(place)}`,
  /** HAProxy's verdicts lag. It may still choose the old owner, or give up one that has just come back. */
  async read(service, owner) {
    const [last] = await lastLook(
      () => Promise.allSettled([postgresql.read(service, owner)]),
      ([read]) => read.status === 'fulfilled' || !NO_CONNECTION.test(String(read.reason)),
      { limitMs: BALANCER_LAG_MS, intervalMs: 250 },
    );
    if (last.status === 'rejected') throw last.reason;
    return last.value;
  },
};

/** The manual's group with the ledger in place of PostgreSQL, because one node cannot have three at one port. */
function ledgerUnder(heading: string): Workload {
  const entrance = addressUnder(heading);
  return {
    ...ledger,
    route: { entrance, addresses: [entrance], lagMs: ROUTE_LAG_MS },
    define: async ({ address, directory }) => ({
      resources: resourcesUnder(heading).map((resource) => {
        if (resource.type === 'postgresql')
          return { ...ledgerApplication(address, directory), type: 'application' };
        return resource.type === 'steps' ? { ...resource, ...FREQUENT_CHECKS } : resource;
      }),
    }),
  };
}

export const bgp: Workload = {
  ...ledgerUnder(BY_BGP),
  name: 'bgp',
  needs: { '/usr/sbin/bird': 'bird2' },
  prepare(lab) {
    for (const { id, share } of lab.nodes) writeFileSync(join(share, 'bird.conf'), birdOfNode(id));
    const argv = ['/usr/sbin/bird', '-f', '-s', join(lab.directory, 'bird.ctl'), '-c'];
    routerOf(lab).serve(argv, birdOfRouter(lab.nodes.map(({ id }) => id)));
  },
  afterBoot: 'bird -c /lab/bird.conf -s /run/bird.ctl </dev/null >/dev/null',
};

export const provider: Workload = {
  ...ledgerUnder(BY_API),
  name: 'provider',
  needs: { hcloud: 'hcloud-cli', curl: 'curl' },
  async prepare(lab) {
    const api = join(import.meta.dirname, '../routed/provider-api.ts');
    await once(routerOf(lab).serve([process.execPath, api, addressUnder(BY_API)]).stdout, 'data');
  },
  afterBoot: `mkdir -p /usr/share/holdfast /etc/holdfast; cp -r $HOLDFAST_ROOT/config/routes /usr/share/holdfast
    (umask 077; printf '%s\\n' FLOATING_IP=1 HCLOUD_TOKEN=${'x'.repeat(64)} METADATA=http://${PROVIDER}:${API_PORT} \\
      HCLOUD_ENDPOINT=http://${PROVIDER}:${API_PORT} > /etc/holdfast/route.env)`,
};

/** A negative control: what the manual forbids. The balancer sends checks and clients to the nodes' own addresses. */
export const ownAddresses: Workload = {
  ...ledger,
  name: 'own-addresses',
  needs: HAPROXY,
  route: { entrance: BALANCER, addresses: [secondAddress(1)], lagMs: BALANCER_LAG_MS },
  program: () => `^${LEDGER_PROGRAM} 0.0.0.0:`,
  prepare: (lab) =>
    startBalancer(lab, (config) =>
      withThirdServer(config).replaceAll('.50:', '.10:').replaceAll(':5432', `:${LEDGER_PORT}`),
    ),
  define: async ({ directory }) => ({
    resources: [
      { type: 'floating-ip', address: secondAddress(1), routed: true },
      {
        ...ledgerApplication('0.0.0.0', directory),
        type: 'application',
        readiness: { tcp: `127.0.0.1:${LEDGER_PORT}` },
      },
    ],
  }),
};
