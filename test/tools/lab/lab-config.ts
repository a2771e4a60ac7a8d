/** The configuration of the laboratory's cluster: one group with everything in it. */
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Timeouts } from '../../../src/cluster/timing.ts';
import { writtenDuration } from '../../../src/lib/duration.ts';
import { loadOrCreateIdentity } from '../../../src/mesh/identity.ts';
import { buildServer } from '../ledger/build-server.ts';
import { daemonFiles } from './daemon-command.ts';
import { guestAddress, repositoryRoot } from './kernel/index.ts';
import type { Lab } from './lab.ts';

export const GROUP = 'ledger';
export const VOLUME = 'shared';
export const FLOATING_IP = '10.99.3.100';
export const FLOATING_MAC = '02:00:5e:10:00:01';
export const LEDGER_PORT = 7000;
/** Where a node finds the ledger after `installLedger`. */
export const LEDGER_PROGRAM = '/lab/ledger/server';
export const MESH_PORT = 7400;
export const MOUNT_POINT = '/srv/ledger';

/** Four guests share two processors. A guest that does not run for a second is not dead. */
export const GUEST_TIMEOUTS: Timeouts = { detectionMs: 2_000, leaseMs: 6_000 };

/** The value of the key `timeouts` in a file. */
export function timeoutKeys({ detectionMs, leaseMs }: Timeouts) {
  return { detection: writtenDuration(detectionMs), lease: writtenDuration(leaseMs) };
}

export type MountPlace = { readonly directory: string; readonly options?: readonly string[] };

export type LabConfigOptions = {
  readonly lab: Lab;
  /** Parameters of the resource `disk` of each LUN of the group; the first has the file system. */
  readonly disks: readonly Readonly<Record<string, string | number | boolean>>[];
  readonly filesystem: 'ext4' | 'xfs';
  readonly sabotage: string | undefined;
  readonly timeouts: Timeouts;
  /** The application's resource; without: the ledger. */
  readonly application?: object | undefined;
  /** Where the file system lies, and options of its mount; without: MOUNT_POINT, none. */
  readonly mount?: MountPlace | undefined;
  /** Further resources of the group. */
  readonly more?: readonly object[] | undefined;
  /** Further keys of the group, such as `restarts`. */
  readonly policy?: object | undefined;
  /** The owner writes stamps to every LUN. */
  readonly stamps: boolean;
  readonly witness?: string | undefined;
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
    addresses: {
      'lan-a': `${guestAddress(guest.id, 1)}:${MESH_PORT}`,
      'lan-b': `${guestAddress(guest.id, 2)}:${MESH_PORT}`,
    },
  }));
  const file = {
    cluster: `lab-${lab.namespace}`,
    'data-directory': daemonFiles.state,
    socket: daemonFiles.socket,
    timeouts: timeoutKeys(timeouts),
    ...(watchdog === undefined ? {} : { watchdog }),
    // In the share, so that the host can read it.
    log: { trace: '/lab/trace' },
    interconnects: ['lan-a', 'lan-b'],
    members,
    witness: options.witness,
    volumes: options.volumes,
    groups: options.groups ?? [
      { name: GROUP, preferred: ['node1'], ...options.policy, resources: resources(options) },
      ...Array.from({ length: options.emptyGroups ?? 0 }, (_, i) => ({
        name: `spare${i}`,
        resources: [],
      })),
    ],
  };
  return (node) => stringify({ node: `node${node}`, ...file });
}

function resources(options: LabConfigOptions): readonly object[] {
  const { disks, filesystem, application, sabotage, stamps } = options;
  const mount = options.mount ?? { directory: MOUNT_POINT };
  const nameOf = (lun: number): string => (lun === 0 ? 'lun' : `lun${lun}`);
  const ownDisk = [
    ...disks.map((parameters, lun) => ({ name: nameOf(lun), type: 'disk', ...parameters })),
    {
      name: 'data',
      type: 'filesystem',
      disk: 'lun',
      fstype: filesystem,
      ...mount,
    },
  ];
  const onVolume = [{ name: 'data', type: 'volume', volume: VOLUME }];
  return [
    ...(options.volumes === undefined ? ownDisk : onVolume),
    { name: 'mac', type: 'virtual-mac', parent: 'eth3', mac: FLOATING_MAC },
    {
      name: 'address',
      type: 'floating-ip',
      address: `${FLOATING_IP}/24`,
      on: 'mac',
    },
    application ?? ledger(sabotage, options.volumes === undefined ? MOUNT_POINT : `/srv/${VOLUME}`),
    ...(options.more ?? []),
    ...(stamps ? [stamper(disks.map((_, lun) => [nameOf(lun), `/dev/lab/lun${lun}`]))] : []),
  ];
}

function ledger(sabotage: string | undefined, directory: string): object {
  return {
    name: 'server',
    type: 'application',
    needs: ['data', 'address'],
    'start-timeout': '90s',
    command: [LEDGER_PROGRAM, `${FLOATING_IP}:${LEDGER_PORT}`, directory],
    ...(sabotage === 'fsync' ? { environment: { LEDGER_SABOTAGE: 'no-fsync' } } : {}),
    readiness: { tcp: `${FLOATING_IP}:${LEDGER_PORT}` },
  };
}

/** @param disks name of the resource and device of each */
export function stamper(disks: readonly (readonly [string, string])[]): object {
  const program = `${repositoryRoot}/test/tools/lab/campaign/stamper.ts`;
  return {
    name: 'stamper',
    type: 'application',
    needs: disks.map(([name]) => name),
    command: [process.execPath, program, ...disks.map(([, device]) => device)],
  };
}

/** Groups that have only a floating address. All prefer node1. */
export function addressGroups(count: number): readonly object[] {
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
