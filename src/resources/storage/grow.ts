/**
 * Grows the running storage stack of a group into its enlarged disks, from the bottom up, for `holdfast disk grow`.
 *
 * Each step compares a layer with the device below it, and keeps no state. So a growth that was interrupted anywhere
 * leaves a stack that starts, and the next growth completes it. No step can shrink or move anything.
 *
 * New space goes to the last partition of a disk, and to the one logical volume that has no `size`. The operator must
 * name any other taker, because XFS can never give space back.
 *
 * Reference: sfdisk(8), pvresize(8), lvextend(8), cryptsetup(8), resize2fs(8), xfs_growfs(8), btrfs(8).
 */
import { isSharedDisk, type ResourceDefinition } from '../../cluster/definition.ts';
import { isMirror } from '../../cluster/mirror.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis } from '../../lib/ids.ts';
import { sizeText } from '../../lib/size.ts';
import { ownMapName } from '../../linux/disk/map-names.ts';
import type { ActionContext } from '../agent.ts';
import { parametersOf } from '../parameters.ts';
import { namesBelow } from './below.ts';
import { deviceAt, type Place, type StackOptions } from './devices.ts';
import { filesystemSchema } from './filesystem/manifest.ts';
import { LINUX, type StackHost } from './host.ts';
import { type Limit, mustRun } from './layer.ts';
import { cryptsetup } from './luks/agent.ts';
import { luksSchema } from './luks/manifest.ts';
import { readPartitions } from './partition/agent.ts';
import { partitionSchema } from './partition/manifest.ts';

export type GrowthWish = {
  /** Grows only what lies below and above this resource, even if it has a `size`. Null: the whole group. */
  readonly resource: string | null;
  /** The new size of the logical volume, such as `20GiB`. Null: all free space of its volume group. */
  readonly size: string | null;
};

/** The sizes are equal if the layer had nothing to grow into. */
export type GrowthStep = {
  readonly resource: string;
  readonly layer: string;
  readonly fromBytes: number;
  readonly toBytes: number;
};

export type GrowthCaller = {
  /** Called before each command that changes something. It throws if this node may no longer write. */
  readonly requireOwnership: () => void;
  readonly report: (step: GrowthStep) => void;
};

/** A command is killed only this late, because a killed `lvextend` may leave its volume suspended. */
const STEP_TIMEOUT_MS: Millis = 3_600_000;
const SECTOR_BYTES = 512;
/** A partition grows by whole MiB, which suits LUKS with large sectors. It leaves one for the backup of a GPT. */
const MIB_SECTORS = 2_048;
const UNIT_BYTES = { MiB: 2 ** 20, GiB: 2 ** 30, TiB: 2 ** 40 } as const;

/**
 * The storage resources that a growth touches, from the bottom up.
 *
 * @throws HoldfastError GROW_IMPOSSIBLE
 */
export function resourcesToGrow(
  resources: readonly ResourceDefinition[],
  wish: GrowthWish,
): readonly ResourceDefinition[] {
  const ordered = new Set<ResourceDefinition>();
  const addWithLower = (resource: ResourceDefinition): void => {
    for (const lower of below(resource)) addWithLower(lower);
    ordered.add(resource);
  };
  const below = (upper: ResourceDefinition) =>
    resources.filter(({ name }) => namesBelow(upper).includes(name));
  const isWanted = (resource: ResourceDefinition): boolean =>
    wish.resource === null || resource.name === wish.resource || below(resource).some(isWanted);
  for (const resource of resources)
    if (below(resource).length > 0 && isWanted(resource)) addWithLower(resource);
  const stack = [...ordered];
  const refuse = (detail: string) => new HoldfastError('GROW_IMPOSSIBLE', { detail });
  if (stack.length === 0) {
    throw refuse(
      wish.resource === null
        ? 'the group has no file system or layer on a disk of its own'
        : `${wish.resource} is no disk, layer or file system of the group`,
    );
  }
  if (wish.size !== null && stack.filter(({ type }) => type === 'volume-group').length !== 1)
    throw refuse('a size needs exactly one volume group below the resource that grows');
  return stack;
}

export class StackGrower {
  readonly #options: StackOptions;
  readonly #host: StackHost;
  readonly #context: ActionContext;
  readonly #wish: GrowthWish;
  readonly #caller: GrowthCaller;
  readonly #limit: Limit;

  constructor(
    options: StackOptions,
    context: ActionContext,
    wish: GrowthWish,
    caller: GrowthCaller,
  ) {
    this.#options = options;
    this.#host = options.host ?? LINUX;
    this.#context = context;
    this.#wish = wish;
    this.#caller = caller;
    this.#limit = { signal: context.signal, timeoutMs: STEP_TIMEOUT_MS };
  }

  /** @throws HoldfastError GROW_*, PARTITION_CHANGED, LUKS_KEY_*, COMMAND_*; what `requireOwnership` throws */
  async grow(): Promise<void> {
    const stack = resourcesToGrow(this.#context.resources, this.#wish);
    // A mirror has grown at the start of its group.
    for (const resource of stack.filter((each) => !isMirror(each))) {
      this.#caller.requireOwnership();
      if (isSharedDisk(resource)) await this.#rescan(resource);
      else if (resource.type === 'partition') await this.#growPartition(resource);
      else if (resource.type === 'volume-group') await this.#growVolumeGroup(resource, stack);
      else if (resource.type === 'luks') await this.#growLuks(resource);
      else await this.#growFilesystem(resource);
    }
  }

  async #rescan(disk: ResourceDefinition): Promise<void> {
    await this.#measure(disk, 'disk', { disk: disk.name }, (device) =>
      this.#host.refreshCapacity(device, this.#limit),
    );
  }

  async #growPartition(resource: ResourceDefinition): Promise<void> {
    const wanted = parametersOf(resource, partitionSchema);
    const { number } = wanted;
    const disk = await this.#deviceAt(wanted, resource);
    const map = ownMapName(this.#context.group, resource.name);
    const table = (await this.#ask('dmsetup', 'table', map)).split(' ');
    const [mappedSectors, start] = [Number(table[1]), Number(table[4])];
    const read = async () => {
      const all = await readPartitions(this.#host, disk, this.#limit);
      const own = all.find((partition) => partition.number === number);
      if (own?.start === start && own.sectors >= mappedSectors)
        return { ...own, isLast: all.every((other) => other.start <= start) };
      throw new HoldfastError('PARTITION_CHANGED', { disk, number });
    };
    const { sectors, isLast } = await read();
    const diskSectors = (await this.#bytesOf(disk)) / SECTOR_BYTES;
    const mostMib = Math.floor((diskSectors - start) / MIB_SECTORS) - 1;
    const freeBytes = (mostMib * MIB_SECTORS - sectors) * SECTOR_BYTES;
    const layer = `partition ${number}${isLast ? '' : ', which is not the last one'}`;
    await this.#measure(resource, layer, { disk: resource.name }, async () => {
      if (isLast && freeBytes >= UNIT_BYTES.MiB) {
        if (wanted.size !== undefined && this.#wish.resource === null)
          throw ambiguous(wanted.disk, freeBytes, [resource]);
        const quiet = ['--quiet', '--no-reread', '--no-tell-kernel'];
        const keep = ['--wipe', 'never', '--wipe-partitions', 'never'];
        await this.#change(
          ['sfdisk', ...quiet, ...keep, '-N', `${number}`, disk],
          `,${mostMib}MiB\n`,
        );
      }
      const grown = await read();
      if (grown.sectors === mappedSectors) return;
      const longer = table.with(1, `${grown.sectors}`).join(' ');
      await this.#change(['dmsetup', 'load', map, '--table', longer]);
      await this.#change(['dmsetup', 'resume', '--nolockfs', map]);
    });
  }

  async #growVolumeGroup(pool: ResourceDefinition, stack: readonly ResourceDefinition[]) {
    const name = String(pool.parameters['vgname']);
    const devices = await Promise.all(
      namesBelow(pool).map((disk) => this.#deviceAt({ disk }, pool)),
    );
    const lvm = (command: string) => ['lvm', command, '--devices', devices.join()];
    await this.#change([...lvm('pvresize'), ...devices]);
    const inBytes = ['--noheadings', '--nosuffix', '--units', 'b'];
    const freeBytes = Number(
      await this.#ask(...lvm('vgs'), ...inBytes, '--options', 'vg_free', name),
    );
    const users = stack.filter((resource) => namesBelow(resource).includes(pool.name));
    const isNamed = this.#wish.resource !== null && users.length === 1;
    const [taker, rival] = users.filter(({ parameters }) => isNamed || !parameters['size']);
    const { size } = this.#wish;
    if (taker === undefined || rival !== undefined) {
      if (users.length > 0 && (freeBytes > 0 || size !== null))
        throw ambiguous(name, freeBytes, users);
      return;
    }
    const volume = String(taker.parameters['volume']);
    const layer = `logical volume ${name}/${volume}`;
    await this.#measure(pool, layer, { disk: pool.name, volume }, async (_, bytes) => {
      if (size === null ? freeBytes === 0 : bytesIn(size) <= bytes) return;
      const space = size === null ? ['--extents', '+100%FREE'] : ['--size', `${bytesIn(size)}b`];
      await this.#change([...lvm('lvextend'), ...space, `${name}/${volume}`]);
    });
  }

  async #growLuks(resource: ResourceDefinition): Promise<void> {
    const argv = ['resize', ownMapName(this.#context.group, resource.name)];
    await this.#measure(resource, 'LUKS', { disk: resource.name }, () => {
      this.#caller.requireOwnership();
      return cryptsetup(this.#host, argv, parametersOf(resource, luksSchema), this.#limit);
    });
  }

  async #growFilesystem(resource: ResourceDefinition): Promise<void> {
    const wanted = parametersOf(resource, filesystemSchema);
    const device = await this.#deviceAt(wanted, resource);
    const look = async () => {
      const mount = await this.#host.mountOf(device, wanted.directory);
      if (mount !== null) return mount;
      const detail = `${device} is not mounted on ${wanted.directory}`;
      throw new HoldfastError('GROW_NOT_RUNNING', { detail });
    };
    const { type, directory, bytes: fromBytes } = await look();
    if (type === 'xfs') await this.#change(['xfs_growfs', '-d', directory]);
    else if (type === 'btrfs')
      await this.#change(['btrfs', 'filesystem', 'resize', 'max', directory]);
    else await this.#change(['resize2fs', device]);
    const { bytes: toBytes } = await look();
    this.#caller.report({
      resource: resource.name,
      layer: `${type} on ${directory}`,
      fromBytes,
      toBytes,
    });
  }

  /** Reports the size of the device at `place` before and after the work. */
  async #measure(
    resource: ResourceDefinition,
    layer: string,
    place: Place,
    work: (device: string, bytes: number) => Promise<void>,
  ): Promise<void> {
    const device = await this.#deviceAt(place, resource);
    const fromBytes = await this.#bytesOf(device);
    await work(device, fromBytes);
    const toBytes = await this.#bytesOf(device);
    this.#caller.report({ resource: resource.name, layer, fromBytes, toBytes });
  }

  #deviceAt(place: Place, resource: ResourceDefinition): Promise<string> {
    return deviceAt(place, { ...this.#context, ...resource }, this.#options);
  }

  async #bytesOf(device: string): Promise<number> {
    return Number(await this.#ask('blockdev', '--getsize64', device));
  }

  async #ask(...argv: readonly string[]): Promise<string> {
    return (await mustRun(this.#host, 'GROW_FAILED', argv, this.#limit)).trim();
  }

  async #change(argv: readonly string[], input = ''): Promise<void> {
    this.#caller.requireOwnership();
    await mustRun(this.#host, 'GROW_FAILED', argv, { ...this.#limit, input });
  }
}

function ambiguous(whole: string, freeBytes: number, takers: readonly ResourceDefinition[]) {
  const names = takers.map(({ name }) => name).join(' or ');
  const detail = `${whole} has ${sizeText(freeBytes)} free, which could go to ${names}`;
  return new HoldfastError('GROW_AMBIGUOUS', { detail });
}

function bytesIn(size: string): number {
  return Number.parseInt(size, 10) * UNIT_BYTES[size.slice(-3) as keyof typeof UNIT_BYTES];
}
