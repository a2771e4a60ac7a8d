/** The addresses, the keys and the one configuration file of a cluster on loopback. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Timeouts } from '../../cluster/timing.ts';
import { writtenTimeouts } from '../../config/timeouts.ts';
import { loadOrCreateIdentity } from '../../mesh/identity.ts';
import { argvOf } from '../programs.ts';
import { freeEndpoint } from './loopback.ts';
import { MARK } from './processes.ts';

export const NODES = ['node1', 'node2', 'node3'] as const;
export const GROUP = 'ledger';
export const INTERCONNECTS = ['lan-a', 'lan-b'] as const;
export const IDENTITY = 'naa.60014050000000000000000000000ade';

/** For a scenario in which nothing may move by itself, however busy the machine is. */
export const PATIENT_TIMEOUTS: Timeouts = { detectionMs: 1_000, leaseMs: 8_000 };
/** On loopback the kernel always answers, so the failover of a silent owner waits for the lease. */
export const BRISK_TIMEOUTS: Timeouts = { detectionMs: 700, leaseMs: 2_400 };

/** `host:port` on each interconnect. */
export type Addresses = Readonly<Record<string, string>>;

export type EmbeddedConfig = {
  readonly directory: string;
  readonly path: string;
  /** It names cgroups, so no other cluster on this machine may have it. */
  readonly clusterId: string;
  /** `host:port` of the floating address, where clients go. */
  readonly floating: string;
  readonly addresses: Readonly<Record<string, Addresses>>;
  readonly socketOf: (node: string) => string;
  readonly dataOf: (node: string) => string;
};

export const diskOf = (directory: string): string => `emulated:${join(directory, 'disk.sock')}#0`;

/** The mark of the cluster's processes, and where Node keeps what it has compiled for the next start. */
export const variablesOf = (directory: string): Readonly<Record<string, string>> => ({
  [MARK]: directory,
  NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'] ?? join(directory, 'compiled'),
});

export function freeAddresses(nodes: readonly string[]): EmbeddedConfig['addresses'] {
  const onEach = (): Addresses =>
    Object.fromEntries(INTERCONNECTS.map((name) => [name, freeEndpoint()]));
  return Object.fromEntries(nodes.map((node) => [node, onEach()]));
}

/** Chooses the names. It writes nothing. */
export function configIn(directory: string, clusterId: string): EmbeddedConfig {
  return {
    directory,
    path: join(directory, 'holdfast.yaml'),
    clusterId,
    floating: freeEndpoint(),
    addresses: freeAddresses(NODES),
    socketOf: (node) => join(directory, `${node}.sock`),
    dataOf: (node) => join(directory, node),
  };
}

export function diskResource({ directory }: EmbeddedConfig): object {
  const device = diskOf(directory);
  return { name: 'disk', type: 'disk', identity: IDENTITY, device, adapter: 'emulated' };
}

/** The emulated disk, the ledger's server on it, and the address that leads to that server. */
export function ledgerGroup(config: EmbeddedConfig): object {
  const { directory, floating } = config;
  const targets = NODES.map((node) => ({ node, target: freeEndpoint() }));
  const perNode = (choose: (place: (typeof targets)[number]) => unknown): object => ({
    'per-node': Object.fromEntries(targets.map((place) => [place.node, choose(place)])),
  });
  const server = {
    name: 'server',
    type: 'application',
    needs: ['disk'],
    command: perNode(({ node, target }) => [
      ...argvOf('demo-server'),
      target,
      diskOf(directory),
      node,
    ]),
    // A program inherits nothing from its daemon.
    environment: variablesOf(directory),
    readiness: perNode(({ target }) => ({ tcp: target })),
  };
  const address = {
    name: 'address',
    type: 'emulated-address',
    needs: ['server'],
    segment: join(directory, 'segment.sock'),
    address: floating,
    target: perNode(({ target }) => target),
  };
  return { name: GROUP, preferred: [NODES[0]], resources: [diskResource(config), server, address] };
}

/** Writes the key of each node, and the file that all of them share. */
export async function writeConfig(
  { directory, path, clusterId, addresses, dataOf }: EmbeddedConfig,
  { timeouts, group }: { readonly timeouts: Timeouts; readonly group: object },
): Promise<void> {
  const members = await Promise.all(
    NODES.map(async (name, i) => {
      mkdirSync(dataOf(name), { recursive: true, mode: 0o700 });
      const { peerId } = await loadOrCreateIdentity(dataOf(name));
      return { name, number: i + 1, 'peer-id': peerId, addresses: addresses[name] };
    }),
  );
  const file = {
    cluster: clusterId,
    'data-directory': join(directory, 'unused'),
    timeouts: writtenTimeouts(timeouts),
    interconnects: INTERCONNECTS,
    members,
    groups: [group],
  };
  // The daemon refuses a file that others can change, whatever the user's umask is.
  writeFileSync(path, stringify(file), { mode: 0o644 });
}
