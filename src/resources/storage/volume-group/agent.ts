/**
 * Agent `volume-group`: activates the logical volumes of an LVM volume group.
 *
 * LVM sees only the devices of the definition (`--devices`), so it cannot use a disk that is not fenced. The group's
 * metadata lists its physical volumes by UUID. If LVM misses one, the agent names that disk and activates nothing.
 *
 * Reference: lvm(8), vgchange(8), lvmdevices(8).
 */

import { HoldfastError } from '../../../lib/error.ts';
import { abortable } from '../../../linux/deadline.ts';
import { mapName } from '../../../linux/disk/map-names.ts';
import { mapsOf } from '../../../linux/disk/maps.ts';
import { SingleFlight } from '../../../linux/single-flight.ts';
import type { Action } from '../../base-agent.ts';
import type { StackHost } from '../host.ts';
import { LayerAgent, type Limit, mustRun } from '../layer.ts';
import { volumeGroupSchema } from './manifest.ts';

type GroupAction = Action<typeof volumeGroupSchema>;

export class VolumeGroupAgent extends LayerAgent<typeof volumeGroupSchema> {
  protected readonly schema = volumeGroupSchema;
  protected readonly programs = ['lvm'];
  /** An operator may add such a volume at any time, and LVM activates nothing if one module is missing. */
  protected override readonly modules = ['dm_snapshot', 'dm_thin_pool', 'dm_raid', 'dm_cache'];
  protected override readonly leftOver = 'VOLUME_GROUP_ACTIVE';
  readonly #searches = new SingleFlight<string>();

  protected placesOf({ parameters }: GroupAction) {
    return parameters.disks.map((disk) => ({ disk }));
  }

  protected override stemOf({ parameters }: GroupAction): string {
    return mapName(parameters.vgname);
  }

  protected async open(action: GroupAction, limit: Limit): Promise<void> {
    await this.#checkDisks(action, limit);
    const argv = ['--activate', 'y', '--activationmode', 'complete'];
    await mustRun(this.host, 'MAPPING_FAILED', await this.#lvm(action, 'vgchange', argv), limit);
    this.#checkVolumes(action);
  }

  protected override async inspect(action: GroupAction, limit: Limit): Promise<void> {
    await this.#checkDisks(action, limit);
    this.#checkVolumes(action);
  }

  protected override closeCommand(action: GroupAction) {
    // LVM's own retries take five seconds for each busy volume.
    const argv = ['--activate', 'n', '--config', 'activation/retry_deactivation=0'];
    return this.#lvm(action, 'vgchange', argv);
  }

  async #checkDisks(action: GroupAction, limit: Limit): Promise<void> {
    // It takes no lock, so an operator's lvextend does not delay it.
    const args = ['--readonly', '--noheadings', '--options', 'pv_uuid,pv_missing'];
    const argv = await this.#lvm(action, 'vgs', args);
    const report = await mustRun(this.host, 'VOLUME_GROUP_NOT_FOUND', argv, limit);
    const uuids = report.match(/\S+(?= +missing)/g);
    if (uuids === null) return;
    const signal = AbortSignal.timeout(Math.ceil(limit.timeoutMs / 4));
    const describe = async (uuid: string) => {
      const search = this.#searches.ask(uuid, () => whereIs(this.host, uuid));
      return `physical volume ${uuid} ${await abortable(search, signal).catch(() => NOT_SEEN)}`;
    };
    const detail = (await Promise.all(uuids.map(describe))).join('; ');
    throw new HoldfastError('VOLUME_GROUP_INCOMPLETE', { name: action.parameters.vgname, detail });
  }

  #checkVolumes(action: GroupAction): void {
    const { vgname: name } = action.parameters;
    const active = mapsOf(this.stemOf(action), this.host).map((map) => map.name);
    const missing = action.resources
      .filter(({ parameters }) => parameters['disk'] === action.name)
      .map(({ parameters }) => String(parameters['volume']))
      .filter((volume) => !active.includes(mapName(name, volume)));
    if (missing.length === 0 && active.length > 0) return;
    throw new HoldfastError('VOLUME_MISSING', { name, missing, active });
  }

  async #lvm(action: GroupAction, command: string, argv: readonly string[]) {
    const devices = await Promise.all(this.placesOf(action).map((at) => this.deviceAt(at, action)));
    return ['lvm', command, '--devices', devices.join(), ...argv, action.parameters.vgname];
  }
}

const NOT_SEEN = 'is on no disk that this node can read';

/** Looks for the label of a physical volume, which holds its UUID within the first four sectors. */
async function whereIs(host: StackHost, uuid: string): Promise<string> {
  for (const [identity, [disk = '']] of await host.knownDisks()) {
    for (const name of [disk, ...host.partitions(disk)]) {
      const block = await host.readBlock(`/dev/${name}`, 0).catch(() => null);
      if (block?.includes(uuid.replaceAll('-', ''))) return `is /dev/${name}, on disk ${identity}`;
    }
  }
  return NOT_SEEN;
}
