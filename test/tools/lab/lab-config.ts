/** The configuration of the laboratory's cluster: one group with everything in it. */
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Timeouts } from '../../../src/cluster/timing.ts';
import { writtenTimeouts } from '../../../src/config/timeouts.ts';
import { loadOrCreateIdentity } from '../../../src/mesh/identity.ts';
import { buildServer } from '../ledger/build-server.ts';
import { daemonFiles } from './daemon-command.ts';
import { guestAddress } from './kernel/index.ts';
import type { Lab } from './lab.ts';
import { ownAddress } from './routed/addresses.ts';

export const GROUP = 'ledger';
export const VOLUME = 'shared';
/** A free address of the clients' network, which is a /24 on `eth3`. `n` is 0 to 99. */
export const floatingAddress = (n: number): string => `10.99.3.${100 + n}`;
export const FLOATING_IP: string = floatingAddress(0);
export const FLOATING_MAC = '02:00:5e:10:00:01';
export const LEDGER_PORT = 7000;
/** Where a node finds the ledger after `installLedger`. */
export const LEDGER_PROGRAM = '/lab/ledger/server';
export const MESH_PORT = 7400;
export const MOUNT_POINT = '/srv/ledger';

/** Four guests share two CPUs. A guest that does not run for a second is not dead. */
export const GUEST_TIMEOUTS: Timeouts = { detectionMs: 2_000, leaseMs: 6_000 };

/** The value of the key `timeouts` in a file. */
export type LabConfigOptions = {
  readonly lab: Lab;
  /** By default, the cluster is named after the laboratory. */
  readonly clusterName?: string;
  /** Parameters of the group's resource `disk`. */
  readonly disk: object;
  readonly timeouts: Timeouts;
  /** The application's resource; without: the ledger. */
  readonly application?: object | undefined;
  /** Further resources of the group. */
  readonly more?: readonly object[] | undefined;
  /** Further keys of the group, such as `restarts`. */
  readonly policy?: object | undefined;
  readonly witness?: string | undefined;
  /** The host of a node on an interconnect's network. The default is its IP address. */
  readonly hostOf?: typeof guestAddress | undefined;
  /** The machine's watchdog, which the guardian feeds. */
  readonly watchdog?: { readonly device: string; readonly timeout: string } | undefined;
  /** With volumes, the group keeps its data on VOLUME. */
  readonly volumes?: readonly object[] | undefined;
  /** All groups; without: one with a disk, a mount, an address and the application. */
  readonly groups?: readonly object[] | undefined;
  /** So many groups without resources follow the usual one. */
  readonly emptyGroups?: number | undefined;
};

/** Makes a key for each node on the host and lays it where the guest finds it; answers the peer ids. */
export async function makeIdentities(lab: Lab): Promise<readonly string[]> {
  return await Promise.all(
    lab.nodes.map(async (guest) => {
      const directory = join(guest.share, 'identity');
      mkdirSync(directory, { recursive: true, mode: 0o700 });
      const { peerId } = await loadOrCreateIdentity(directory);
      const target = `${daemonFiles.state}/identity.key`;
      await guest.ok(
        `cp /lab/identity/identity.key ${target} && chmod 600 ${target} && sync ${target}`,
      );
      return peerId;
    }),
  );
}

export async function installLedger(lab: Lab): Promise<void> {
  const program = await buildServer(lab.directory);
  for (const { share } of lab.nodes) cpSync(program, join(share, 'ledger/server'));
}

function addressesOf(
  { router }: Lab,
  node: number,
  hostOf = guestAddress,
): Readonly<Record<string, string>> {
  if (router !== undefined) return { vpc: `${ownAddress(node)}:${MESH_PORT}` };
  return {
    'lan-a': `${hostOf(node, 1)}:${MESH_PORT}`,
    'lan-b': `${hostOf(node, 2)}:${MESH_PORT}`,
  };
}

/** The file of one node: the same for all but for `node`. */
export function labConfig(
  options: LabConfigOptions,
  peerIds: readonly string[],
): (node: number) => string {
  const { lab, timeouts, watchdog } = options;
  const members = lab.nodes.map((guest, i) => ({
    name: `node${guest.id}`,
    number: guest.id,
    'peer-id': peerIds[i],
    addresses: addressesOf(lab, guest.id, options.hostOf),
  }));
  const file = {
    cluster: options.clusterName ?? `lab-${lab.namespace}`,
    'data-directory': daemonFiles.state,
    socket: daemonFiles.socket,
    timeouts: writtenTimeouts(timeouts),
    ...(watchdog === undefined ? {} : { watchdog }),
    // In the share, so that the host can read it.
    log: { trace: '/lab/trace' },
    interconnects: Object.keys(addressesOf(lab, 1)),
    members,
    witness: options.witness,
    volumes: options.volumes,
    groups: options.groups ?? [
      ledgerGroup(options),
      ...Array.from({ length: options.emptyGroups ?? 0 }, (_, i) => ({
        name: `spare${i}`,
        resources: [],
      })),
    ],
  };
  return (node) => stringify({ node: `node${node}`, ...file });
}

type GroupOptions = Pick<LabConfigOptions, 'disk' | 'volumes' | 'application' | 'more' | 'policy'>;

/** The usual group. */
export function ledgerGroup(options: GroupOptions): object {
  return { name: GROUP, preferred: ['node1'], ...options.policy, resources: resources(options) };
}

function resources({ disk, volumes, application, more = [] }: GroupOptions): readonly object[] {
  const ownDisk = [
    { name: 'lun', type: 'disk', ...disk },
    { name: 'data', type: 'filesystem', disk: 'lun', fstype: 'ext4', directory: MOUNT_POINT },
  ];
  const onVolume = [{ name: 'data', type: 'volume', volume: VOLUME }];
  const directory = volumes === undefined ? MOUNT_POINT : `/srv/${VOLUME}`;
  return [
    ...(volumes === undefined ? ownDisk : onVolume),
    { name: 'mac', type: 'virtual-mac', parent: 'eth3', mac: FLOATING_MAC },
    { name: 'address', type: 'floating-ip', address: `${FLOATING_IP}/24`, on: 'mac' },
    application ?? { ...ledgerApplication(FLOATING_IP, directory), needs: ['data', 'address'] },
    ...more,
  ];
}

/** The resource of a ledger that listens at `address`, and has its file in `directory`. */
export function ledgerApplication(address: string, directory: string): object {
  return {
    name: 'server',
    type: 'application',
    'start-timeout': '90s',
    command: [LEDGER_PROGRAM, `${address}:${LEDGER_PORT}`, directory],
    readiness: { tcp: `${address}:${LEDGER_PORT}` },
  };
}

/** Groups that have only a floating address. All prefer node1. */
export function addressGroups(count: number) {
  return Array.from({ length: count }, (_, i) => {
    const address =
      i < 100 ? `10.99.3.${100 + i}/24` : `10.98.${Math.floor(i / 250)}.${1 + (i % 250)}/16`;
    return {
      name: i === 0 ? GROUP : `group${i}`,
      preferred: ['node1'],
      resources: [{ name: 'ip', type: 'floating-ip', address, device: 'eth3' }],
    };
  });
}
