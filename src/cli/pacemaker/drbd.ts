/**
 * Turns DRBD into mirrors: one for each volume that a group uses.
 *
 * The CIB names only DRBD's resources. Their volumes, device numbers and disks are in /etc/drbd.d, so the volumes are
 * inferred from the devices that the group's other resources name, and the disks stay blank. A mirror cannot take over
 * DRBD's data, so the operator must copy them.
 */
import { ownMapName } from '../../linux/disk/map-names.ts';
import type { Primitive } from './cib.ts';
import { isBlockMount, logicalVolumeOf } from './stack.ts';
import { isDrbd, typeOf } from './unsupported.ts';
import { Blank, nameFor, type WrittenResource } from './written.ts';

/** The two nodes that keep the data, or a blank with a sample of them. */
export type LegNodes = readonly string[] | Blank<readonly string[]>;

export const WAY_FROM_DRBD =
  'A new mirror is empty, and `holdfast mirror create` starts all that its group has. ' +
  'So apply the group with its storage alone, copy the data from DRBD, and only then add the rest: ' +
  'see "Move onto a mirror" in docs/install/from-pacemaker.md.';

/** `resource` is known only for a link below `by-res`. */
type Volume = { readonly name: string; readonly resource?: string };

/** Returns null for a path that is no device of DRBD. */
export function drbdVolumeOf(path: string): Volume | null {
  const [, resource, number = '0'] =
    /^\/dev\/drbd\/by-res\/([^/]+)(?:\/(\d+))?\/?$/.exec(path) ?? [];
  if (resource !== undefined)
    return { name: number === '0' ? resource : `${resource}-${number}`, resource };
  const name = /^\/dev\/(drbd(?:\d+|_[^/]+)|drbd\/by-disk\/.+)$/.exec(path)?.[1];
  return name === undefined ? null : { name: name.replace('/by-disk', '').replaceAll('/', '-') };
}

/** Such a name leaves no room for DRBD between the disk and its user. */
const PLAIN_DISK =
  /^\/dev\/([shv]d[a-z]|xvd|nvme|disk\/by-path\/|disk\/by-id\/(?!dm-name|lvm)|mapper\/(mpath|3[0-9a-f]{16}))/;

/** `resource` is that of DRBD, if the user's device names it. */
type MirrorUse = { readonly mirror: WrittenResource; readonly resource: string | undefined };

/** The mirrors of one failover group. */
export class Mirrors {
  readonly #group: string;
  readonly #nodes: LegNodes;
  readonly #unit: readonly Primitive[];
  readonly #drbds: readonly Primitive[];
  readonly #made = new Map<string, WrittenResource>();
  #used: ReadonlyMap<string | undefined, readonly MirrorUse[]> | undefined;

  constructor(group: string, unit: readonly Primitive[], nodes: LegNodes) {
    this.#group = group;
    this.#nodes = nodes;
    this.#unit = unit;
    this.#drbds = unit.filter(isDrbd);
  }

  /** The mirror that replaces the device. Beside DRBD, a label or an unknown map is taken to lie on it. */
  forDevice(device: string): WrittenResource | null {
    const volume = drbdVolumeOf(device);
    if (volume !== null)
      return this.#mirror(
        volume.name,
        volume.resource ? device : `${device}${this.#ofResources()}`,
      );
    if (this.#drbds.length === 0 || PLAIN_DISK.test(device)) return null;
    const logical = logicalVolumeOf(device);
    if (logical !== null) return this.forVolumeGroup(logical.group);
    const name = device.split(/[/= ]/).at(-1) || 'data';
    return this.#mirror(
      name,
      `the device${this.#ofResources()} that ${device} is assumed to lie on`,
    );
  }

  forVolumeGroup(group: string): WrittenResource | null {
    if (this.#drbds.length === 0) return null;
    return this.#mirror(
      group,
      `the device${this.#ofResources()} that the volume group ${group} is assumed to lie on`,
    );
  }

  /** The path of the mirror on its owner, if `device` is one of DRBD. */
  pathFor(device: string): { readonly mirror: WrittenResource; readonly path: string } | null {
    const mirror = drbdVolumeOf(device) && this.forDevice(device);
    return mirror && { mirror, path: this.pathOf(mirror) };
  }

  pathOf({ name }: WrittenResource): string {
    return `/dev/mapper/${ownMapName(this.#group, name)}`;
  }

  /**
   * The mirrors that stand for a DRBD primitive; at least one. A device such as /dev/drbd0 does not name its resource,
   * so those devices are dealt out in the order of the file. The names of such mirrors are those of the devices.
   */
  forDrbd(drbd: Primitive): {
    readonly mirrors: readonly WrittenResource[];
    readonly isUsed: boolean;
  } {
    this.#used ??= Map.groupBy(this.#findUses(), ({ resource }) => resource);
    const used = this.#used;
    const mirrorsOf = (key: string | undefined) => [
      ...new Set(used.get(key)?.map(({ mirror }) => mirror)),
    ];
    const resource = resourceOf(drbd);
    if (used.has(resource)) return { mirrors: mirrorsOf(resource), isUsed: true };
    const others = this.#drbds.filter((other) => !used.has(resourceOf(other)));
    const dealt = mirrorsOf(undefined)[others.indexOf(drbd)];
    const mirror = dealt ?? this.#mirror(resource, `the DRBD resource ${resource}`);
    return { mirrors: [mirror], isUsed: dealt !== undefined };
  }

  #ofResources(): string {
    const names = this.#drbds.map(resourceOf).join(' or ');
    return names && ` of the DRBD resource ${names}`;
  }

  #findUses(): readonly MirrorUse[] {
    return this.#unit.flatMap((primitive) => {
      const { device, volgrpname, vgname = volgrpname } = primitive.parameters;
      const type = typeOf(primitive);
      const isMount = type === 'Filesystem' && isBlockMount(primitive.parameters);
      const devices = Object.values(primitive.parameters).filter(
        (value) => drbdVolumeOf(value) !== null || (isMount && value === device),
      );
      const found = devices.map((each) => ({
        mirror: this.forDevice(each),
        resource: drbdVolumeOf(each)?.resource,
      }));
      if (type.startsWith('LVM') && vgname !== undefined)
        found.push({ mirror: this.forVolumeGroup(vgname), resource: undefined });
      return found.flatMap(({ mirror, resource }) => (mirror ? [{ mirror, resource }] : []));
    });
  }

  #mirror(id: string, replaced: string): WrittenResource {
    return this.#made.getOrInsertComputed(id, () => {
      const name = nameFor(`mirror-${id}`);
      const nodes = this.#nodes;
      const sample = `/dev/${this.#group}/${name}`;
      const legsOn = (two: readonly string[], disk: (node: string) => unknown) =>
        Object.fromEntries(two.map((node) => [node, disk(node)]));
      const legs =
        nodes instanceof Blank
          ? new Blank(
              `two nodes, each with an empty disk in place of ${replaced}: { NODE: /dev/disk/by-id/…, NODE: … }`,
              legsOn(nodes.sample, () => sample),
            )
          : legsOn(
              nodes,
              (node) => new Blank(`an empty disk of ${node} in place of ${replaced}`, sample),
            );
      return { name, type: 'mirror', legs };
    });
  }
}

const resourceOf = ({ id, parameters }: Primitive): string => parameters['drbd_resource'] ?? id;
