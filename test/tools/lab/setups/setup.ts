/** A set-up is the machine room of a run: nodes, witness and storage. It puts its storage below each workload. */
import type { Timeouts } from '../../../../src/cluster/timing.ts';
import type { System } from '../../sandbox/systems.ts';
import type { FailoverLabOptions } from '../failover-lab.ts';
import type { LabOptions } from '../kernel/index.ts';
import type { Lab, Machine } from '../lab.ts';
import type { LabKind } from '../open-lab.ts';
import { AREA_AT, AREA_MB } from '../recording/stamp.ts';
import type { Place, Resource } from '../workloads/workload.ts';

/** The storage of one group. */
export type Storage = {
  /** The first resources of the group. They provide `Place.directory`. */
  readonly resources: readonly Resource[];
  /** The LUNs that only the owner may write. */
  readonly luns: readonly number[];
  /** Where only the owner mounts them. */
  readonly directories: readonly string[];
  /** One device for each LUN, the byte at which the stamps begin on each, and the resources that provide them. */
  readonly stamps: {
    readonly devices: readonly string[];
    readonly at: number;
    readonly needs: readonly string[];
  } | null;
  /** Its local disk on each node. */
  readonly mirror?: { readonly disk: number };
  /** The arguments of the `holdfast` command that creates its legs. */
  readonly create?: string;
};

export type Setup = {
  readonly name: string;
  readonly about: string;
  /** The back ends on which it runs. The first one is the default. */
  readonly labs: readonly [LabKind, ...LabKind[]];
  /** The system that it needs, if not any will do. */
  readonly system?: System;
  /** Only these faults are drawn. Without it, all are. */
  readonly faults?: readonly string[];
  /** These faults are not drawn, unless the command names them. */
  readonly except?: readonly string[];
  /** The default of `--workload`, if it is not PostgreSQL alone. */
  readonly workloads?: string;
  /** Its default, if that is not the one of the back end. */
  readonly timeouts?: Timeouts;
  /** Its disks are small. So after this many rounds, a run goes on with a new cluster. */
  readonly roundsOfACluster?: number;
  /** The set-ups of its clusters, which take turns. Default: itself. */
  readonly turns?: readonly Setup[];
  /** The default of `--rounds`, in place of a time. */
  readonly rounds?: number;
  /** Its group is a database with a running standby. */
  readonly isReplicated?: true;
  /** It has storage for only one group. */
  readonly hasOneGroup?: true;
  /** Where a workload has its data, if not in /srv/GROUP. */
  readonly directory?: string;
  /** Variables of the daemons. */
  readonly environment?: Readonly<Record<string, string>>;
  machines(groups: number, kind: LabKind): LabOptions;
  /** Called once, before any daemon runs. */
  prepare?(lab: Lab, groups: number): Promise<Pick<FailoverLabOptions, 'witness' | 'volumes'>>;
  /** Prepares a node after each boot. */
  afterBoot?(node: Machine): Promise<unknown>;
  /** Formats the storage of a group, on node1. */
  storage(place: Place, mountOptions: readonly string[]): Promise<Storage>;
};

export const LUN_MB = 1_024;
export const FORMAT_LIMIT_MS = 300_000;

/** Both end before the stamps. ext4 would otherwise write its inode tables after the mount, and delay the clients. */
const FORMAT = {
  ext4: (device: string) =>
    `mkfs.ext4 -qF -b 4096 -J size=16 -E lazy_itable_init=0 ${device} ${AREA_MB - 1}M`,
  xfs: (device: string) => `mkfs.xfs -qf -d size=${AREA_MB - 1}m ${device}`,
};

export type PlainDisks = {
  /** The first one gets the file system. */
  readonly luns: readonly [number, ...number[]];
  readonly fstype: keyof typeof FORMAT;
  /** Further parameters of each disk. */
  readonly parameters?: object;
};

/** A file system directly on a LUN. */
export async function plainStorage(
  { lab, directory }: Place,
  options: readonly string[],
  { luns, fstype, parameters }: PlainDisks,
): Promise<Storage> {
  // The host's kernel may refuse writes to a mounted device. The file below it belongs to the same iSCSI session.
  const devices = luns.map((lun) =>
    lab.kind === 'native' ? `/run/nexus/lun${lun}.file/disk` : `/dev/lab/lun${lun}`,
  );
  const first = `/dev/lab/lun${luns[0]}`;
  await lab
    .guest(1)
    .ok(`${FORMAT[fstype](first)} && blockdev --flushbufs ${first}`, FORMAT_LIMIT_MS);
  const disks = await Promise.all(
    luns.map(async (lun) => ({
      name: `lun${lun}`,
      type: 'disk',
      ...(await lab.diskParameters(lun)),
      ...parameters,
    })),
  );
  // Native hosts share a kernel, which would refuse the next owner's XFS as a duplicate of the old owner's.
  const allOptions = lab.kind === 'native' && fstype === 'xfs' ? [...options, 'nouuid'] : options;
  return {
    resources: [
      ...disks,
      { type: 'filesystem', disk: `lun${luns[0]}`, directory, options: allOptions },
    ],
    luns,
    directories: [directory],
    stamps: { devices, at: AREA_AT, needs: disks.map(({ name }) => name) },
  };
}
