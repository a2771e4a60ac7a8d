/** The configurations in docs/install/routed-networks.md, fitted to the nodes of a laboratory. */
import { parse } from 'yaml';
import { assertDefined } from '../../../../src/lib/assert.ts';
import { blockUnder } from '../first-hour/manual.ts';
import type { Lab } from '../lab.ts';
import type { Resource } from '../workloads/workload.ts';
import { gatewayOf, ownAddress, secondAddress } from './addresses.ts';
import type { Router } from './router.ts';

export const BY_BGP = 'Announced by BGP';
export const BY_API = "Moved by a provider's API";
export const HAPROXY = { '/usr/sbin/haproxy': 'haproxy' };

export const routerOf = ({ router }: Lab): Router => assertDefined(router, 'a routed laboratory');

/** The manual's group without its storage. */
export function resourcesUnder(heading: string): readonly Resource[] {
  const { resources } = parse(blockUnder(heading, 'yaml')) as { resources: readonly Resource[] };
  return resources.filter(({ type }) => type !== 'disk' && type !== 'filesystem');
}

export function addressUnder(heading: string): string {
  return String(resourcesUnder(heading).find(({ type }) => type === 'floating-ip')?.['address']);
}

/** The manual has two servers. `edit` changes its configuration. */
export function startBalancer(lab: Lab, edit = (config: string) => config): void {
  const config = edit(blockUnder('Behind a load balancer', 'haproxy'));
  routerOf(lab).serve(['/usr/sbin/haproxy', '-db', '-f'], config);
}

export const withThirdServer = (config: string): string =>
  `${config}  server node3 ${secondAddress(3)}:5432\n`;

/** The manual has the file of node1. */
export function birdOfNode(node: number): string {
  return blockUnder(BY_BGP, 'bird').replaceAll('10.0.1.', `10.0.${node}.`);
}

/** The other end of those sessions. */
export function birdOfRouter(nodes: readonly number[]): string {
  const sessions = nodes.map(
    (node) => `protocol bgp node${node} {
      local ${gatewayOf(node)} as 65000; neighbor ${ownAddress(node)} as 65001; bfd on;
      connect delay time 1; connect retry time 2; error wait time 1, 2;
      ipv4 { import all; export none; };
    }`,
  );
  return `router id ${gatewayOf(0)};
    protocol device {}
    protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }
    protocol kernel { ipv4 { export all; }; }
    ${sessions.join('\n')}\n`;
}
