/** Derives the layers of storage from the name of a device. The CIB holds no more about them than that name. */
import { hash } from 'node:crypto';
import { usualIdentity } from '../../lib/identity-spelling.ts';
import type { Primitive } from './cib.ts';
import type { Mirrors } from './drbd.ts';
import type { Values } from './element.ts';
import { Blank, nameFor, type WrittenResource } from './written.ts';

/** In /dev/mapper, a doubled dash belongs to a name, and a single dash separates group and volume. */
const MAPPED_VOLUME = /^\/dev\/mapper\/((?:[^-]|--)+)-(?!part\d+$)((?:[^-]|--)+)$/;
const VOLUME = /^\/dev\/(?!mapper\/|drbd\/)([^/]+)\/([^/]+)$/;
const PARTITION =
  /^(.*)-part(\d+)$|^(\/dev\/.*(?:[shv]d[a-z]+|mpath[a-z]+))(\d+)$|^(\/dev\/.*\d)p(\d+)$/;

export function logicalVolumeOf(
  device: string,
): { readonly group: string; readonly volume: string } | null {
  const mapped = MAPPED_VOLUME.exec(device)?.map((part) => part.replaceAll('--', '-'));
  const [, group, volume] = mapped ?? VOLUME.exec(device) ?? [];
  return group === undefined || volume === undefined ? null : { group, volume };
}

/** Whether these parameters of a `Filesystem` mount a device, as opposed to a share or another directory. */
export function isBlockMount({ device = '', fstype = '' }: Values): boolean {
  if (/^(\/dev\/|(PART)?(LABEL|UUID)=|-[LU])/.test(device)) return true;
  return device === '' && !/^(nfs4?|cifs|smbfs|glusterfs|ceph|tmpfs|none)$/.test(fstype);
}

/** The resources that a device name stands for, the lowest first. */
export function stackOf(
  device: string,
  mirrors?: Mirrors,
): {
  stack: readonly WrittenResource[];
  volume?: string | undefined;
} {
  const logical = logicalVolumeOf(device);
  if (logical !== null)
    return { stack: volumeGroup(logical.group, mirrors), volume: logical.volume };
  const mirror = mirrors?.forDevice(device);
  if (mirror) return { stack: [mirror] };
  const [, whole = device, number] = PARTITION.exec(device)?.filter(Boolean) ?? [];
  const name = nameFor(`disk-${whole.split('/').at(-1)}`);
  const identity =
    usualIdentity(whole) ??
    new Blank(`the identity of ${whole}, from \`holdfast disk list\``, sampleIdentity(name));
  const disk = diskOf(name, identity);
  if (number === undefined) return { stack: [disk] };
  const parameters = { disk: name, number: Number(number) };
  return {
    stack: [disk, { name: nameFor(`${name}-part${number}`), type: 'partition', ...parameters }],
  };
}

export function volumeGroup(
  group: string,
  mirrors?: Mirrors,
): readonly [disk: WrittenResource, group: WrittenResource] {
  const name = nameFor(`disk-${group}`);
  const identity = new Blank(
    `the identity of the disk of ${group}; add a disk for each further line of \`pvs\``,
    sampleIdentity(name),
  );
  const disk = mirrors?.forVolumeGroup(group) ?? diskOf(name, identity);
  return [
    disk,
    { name: nameFor(`vg-${group}`), type: 'volume-group', vgname: group, disks: [disk.name] },
  ];
}

/** A well-formed identity that differs for each `seed`. */
export const sampleIdentity = (seed: string): string => `naa.6${hash('sha256', seed).slice(0, 31)}`;

export function diskOf(name: string, identity: string | Blank): WrittenResource {
  return { name, type: 'disk', identity };
}

/** The disks that a `fence_scsi` or a `fence_mpath` names. */
export function disksOf({ parameters }: Primitive): readonly WrittenResource[] {
  const devices = parameters['devices']?.match(/[^\s,]+/g) ?? [];
  return devices.flatMap((device) => stackOf(device).stack.slice(0, 1));
}
