/** Ports, keys and the one configuration file of the embedded demonstration. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { stringify } from 'yaml';
import type { Timeouts } from '../../../src/cluster/timing.ts';
import { loadOrCreateIdentity } from '../../../src/mesh/identity.ts';
import { timeoutKeys } from '../lab/lab-config.ts';
import { freeEndpoints } from './loopback.ts';
import { MARK } from './processes.ts';

export const NODES = ['node1', 'node2', 'node3'] as const;
export const GROUP = 'ledger';
export const INTERCONNECTS = ['lan-a', 'lan-b'] as const;
/** The founders, and the nodes that may join later. */
const ALL_NODES = Array.from({ length: 8 }, (_, i) => `node${i + 1}`);
const IDENTITY = 'naa.60014050000000000000000000000ade';
const PORTS_PER_NODE = 3;
export const LEDGER = fileURLToPath(new URL('embedded-ledger.ts', import.meta.url));
const IDLE = [process.execPath, '-e', 'setInterval(() => undefined, 60_000)'];

export type EmbeddedConfig = {
  readonly path: string;
  readonly clusterId: string;
  /** `host:port` of the floating address, where clients go. */
  readonly floating: string;
  readonly identity: string;
  /** `host:port` of each node on each interconnect, also for node4 to node8, which are no members yet. */
  readonly addresses: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Where each node's own ledger listens, behind the floating address. */
  readonly targets: Readonly<Record<string, string>>;
  readonly socketOf: (node: string) => string;
  readonly dataOf: (node: string) => string;
};

/** For a scenario in which nothing may move by itself, however busy the machine is. */
export const PATIENT_TIMEOUTS: Timeouts = { detectionMs: 1_000, leaseMs: 8_000 };
/** On loopback the kernel always answers, so the failover of a silent owner waits for the lease. */
export const BRISK_TIMEOUTS: Timeouts = { detectionMs: 700, leaseMs: 2_400 };

export type EmbeddedOptions = {
  readonly timeouts?: Timeouts;
  /** It names cgroups, so no other cluster on this machine may have it. */
  readonly clusterId?: string;
  /** A bundle of `LEDGER`, to run in its place. */
  readonly ledger?: string;
  /** The group holds only the disk and an idle program. So a node that joins later can take it too. */
  readonly growing?: boolean;
};

/** Where Node keeps what it has compiled for the next start. */
export const compileCacheOf = (directory: string): string =>
  process.env['NODE_COMPILE_CACHE'] ?? join(directory, 'compiled');

export async function writeConfig(
  directory: string,
  {
    timeouts = BRISK_TIMEOUTS,
    growing = false,
    ledger: ledgerProgram = LEDGER,
    clusterId = `embedded-${process.pid}`,
  }: EmbeddedOptions = {},
): Promise<EmbeddedConfig> {
  const endpoints = await freeEndpoints(ALL_NODES.length * PORTS_PER_NODE + 1);
  const endpoint = (node: number, which: number): string =>
    endpoints[node * PORTS_PER_NODE + which] ?? '';
  const dataOf = (node: string): string => join(directory, node);
  const addresses = Object.fromEntries(
    ALL_NODES.map((node, i) => [node, { 'lan-a': endpoint(i, 0), 'lan-b': endpoint(i, 1) }]),
  );
  const members = await Promise.all(
    NODES.map(async (name, i) => {
      mkdirSync(dataOf(name), { recursive: true, mode: 0o700 });
      const { peerId } = await loadOrCreateIdentity(dataOf(name));
      return { name, number: i + 1, 'peer-id': peerId, addresses: addresses[name] };
    }),
  );
  const targets = Object.fromEntries(NODES.map((node, i) => [node, endpoint(i, 2)]));
  const floating = endpoints.at(-1) ?? '';
  const device = `emulated:${join(directory, 'disk.sock')}#0`;
  const commands = NODES.map((node) => [
    node,
    [process.execPath, ledgerProgram, targets[node], device, node],
  ]);
  const perNode = (entries: object): object => ({ 'per-node': entries });
  const disk = {
    name: 'disk',
    type: 'disk',
    identity: IDENTITY,
    device,
    adapter: 'emulated',
  };
  // A program inherits nothing from its daemon.
  const environment = { [MARK]: directory, NODE_COMPILE_CACHE: compileCacheOf(directory) };
  const idle = {
    name: 'idle',
    type: 'application',
    needs: ['disk'],
    command: IDLE,
    environment,
  };
  const ledger = [
    {
      name: 'server',
      type: 'application',
      needs: ['disk'],
      command: perNode(Object.fromEntries(commands)),
      environment,
      readiness: perNode(Object.fromEntries(NODES.map((node) => [node, { tcp: targets[node] }]))),
    },
    {
      name: 'address',
      type: 'emulated-address',
      needs: ['server'],
      segment: join(directory, 'segment.sock'),
      address: floating,
      target: perNode(targets),
    },
  ];
  const file = {
    cluster: clusterId,
    'data-directory': join(directory, 'unused'),
    timeouts: timeoutKeys(timeouts),
    interconnects: INTERCONNECTS,
    members,
    groups: [
      growing
        ? { name: GROUP, resources: [disk, idle] }
        : { name: GROUP, preferred: [NODES[0]], resources: [disk, ...ledger] },
    ],
  };
  const path = join(directory, 'holdfast.yaml');
  writeFileSync(path, stringify(file));
  return {
    path,
    clusterId,
    addresses,
    floating,
    identity: IDENTITY,
    targets,
    socketOf: (node) => join(directory, `${node}.sock`),
    dataOf,
  };
}
