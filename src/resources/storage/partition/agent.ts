/**
 * Agent `partition`: maps one partition of a fenced disk. It reads the table from the disk at each start.
 *
 * It does not use `/dev/sdb1`. The kernel made that device from the table that it saw at the login, and a multipath
 * map has no such device. Reference: partx(8), kpartx(8).
 */

import { HoldfastError } from '../../../lib/error.ts';
import type { Action } from '../../base-agent.ts';
import type { StackHost } from '../host.ts';
import { LayerAgent, type Limit, mustRun } from '../layer.ts';
import { partitionSchema } from './manifest.ts';

type PartitionAction = Action<typeof partitionSchema>;
/** `start` and `sectors` count 512 bytes, on every disk. */
type Partition = { number: number; start: number; sectors: number; uuid: string };

export class PartitionAgent extends LayerAgent<typeof partitionSchema> {
  protected readonly schema = partitionSchema;
  protected readonly programs = ['partx'];

  protected placesOf({ parameters }: PartitionAction) {
    return [parameters];
  }

  protected async open(action: PartitionAction, limit: Limit): Promise<void> {
    if (this.isOpen(action)) return;
    const { disk, number, start, sectors } = await this.#find(action, limit);
    // LVM and blkid would see the contents twice. A failure is harmless: the map's claim keeps mounts away.
    if (this.host.partitions(this.host.kernelName(disk)).length > 0) {
      await this.host.run(['partx', '--delete', '--nr', String(number), disk], limit);
    }
    const table = `0 ${sectors} linear ${disk} ${start}`;
    const argv = ['dmsetup', 'create', this.stemOf(action), '--table', table];
    await mustRun(this.host, 'MAPPING_FAILED', argv, limit);
  }

  protected override async inspect(action: PartitionAction, limit: Limit): Promise<void> {
    const { disk, number, start, sectors } = await this.#find(action, limit);
    const argv = ['dmsetup', 'table', this.stemOf(action)];
    const table = await mustRun(this.host, 'MAPPING_FAILED', argv, limit);
    const [, mappedSectors = 0, , , mappedStart] = table.split(' ').map(Number);
    if (start === mappedStart && sectors >= mappedSectors) return;
    const detail = `it had ${mappedSectors} sectors from ${mappedStart}, and has ${sectors} from ${start}`;
    throw new HoldfastError('PARTITION_CHANGED', { disk, number, detail });
  }

  async #find(action: PartitionAction, limit: Limit) {
    const { number, uuid } = action.parameters;
    const disk = await this.deviceAt(action.parameters, action);
    const table = await readPartitions(this.host, disk, limit);
    const found = table.find((partition) => partition.number === number);
    if (found && (uuid === undefined || found.uuid === uuid.toLowerCase())) {
      return { ...found, disk };
    }
    const detail = `the disk has ${table.map((row) => `${row.number} (${row.uuid})`).join(', ') || 'none'}`;
    throw new HoldfastError('PARTITION_CHANGED', { disk, number, ...(uuid && { uuid }), detail });
  }
}

/** @throws HoldfastError PARTITION_CHANGED if the disk has no readable table */
export async function readPartitions(
  host: StackHost,
  disk: string,
  limit: Limit,
): Promise<readonly Partition[]> {
  const argv = ['partx', '--raw', '--noheadings', '--output', 'NR,START,SECTORS,UUID', '-', disk];
  const lines = (await mustRun(host, 'PARTITION_CHANGED', argv, limit)).split('\n').filter(Boolean);
  return lines.map((line) => {
    const [number, start, sectors, uuid = ''] = line.split(' ');
    return { number: Number(number), start: Number(start), sectors: Number(sectors), uuid };
  });
}
