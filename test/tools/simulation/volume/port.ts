/** The port of volumes on a simulated kernel. It follows `src/volume/gfs2`, with the real `SharedDisk`. */

import { IdleProof } from '../../../../src/fencing/idle-proof.ts';
import type { LeaseEnd } from '../../../../src/lease/node-lease.ts';
import { HoldfastError } from '../../../../src/lib/error.ts';
import type { Epoch, Millis } from '../../../../src/lib/ids.ts';
import { failure, success } from '../../../../src/lib/result.ts';
import { SharedDisk } from '../../../../src/resources/storage/shared-disk.ts';
import { demand, viewOf } from '../../../../src/volume/gfs2/kernel-volumes.ts';
import type {
  Generation,
  Mount,
  Notify,
  VolumePort,
  Warning,
} from '../../../../src/volume/port.ts';
import { SanDevice } from '../san-device.ts';
import type { Parts } from '../world.ts';
import { SharedMount } from './shared-mount.ts';

/** A write to sysfs or configfs. */
const CALL_MS: Millis = 1;
const POLL_MS: Millis = 5;
/** Linux 6.1 needs ten minutes to let go of an abandoned mount. */
const ABANDON_MS: Millis = 200;
/** The real port gives the users 16 s. */
const BUSY_MS: Millis = 200;
const BUSY: Warning = { code: 'VOLUME_BUSY', detail: 'a process waits for a flock' };

export class SimulatedVolumes implements VolumePort {
  readonly #parts: Parts;
  readonly #notify: Notify;
  readonly #disks = new Map<string, SharedDisk>();
  /** By volume: the deadline of the latest `register`. */
  readonly #serveUntilMs = new Map<string, Millis>();
  /** The epochs whose last unmount a user has outlasted. */
  readonly #outlasted = new Set<Epoch>();

  constructor(parts: Parts, notify: Notify) {
    this.#parts = parts;
    this.#notify = notify;
  }

  async check(mount: Mount, signal: AbortSignal) {
    if (this.#found(mount) !== undefined) throw new HoldfastError('VOLUME_LEFT_OVER');
    demand(await this.#disk(mount).preflight(mount.uniqueName ?? mount.clusterId, signal));
    return { initiators: [] };
  }

  async join(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void> {
    const { machine, kernel, clock } = this.#parts;
    const { volume } = mount.definition;
    demand(await this.#disk(mount).join(viewOf(mount, generation), signal));
    const made = new SharedMount(machine.cluster.volume(volume), machine, kernel, mount);
    kernel.volumes.set(volume, made);
    this.#listen(made, mount);
    await clock.after(machine.illness.startDelayMs, signal);
  }

  async adopt(mount: Mount, signal: AbortSignal) {
    const found = this.#found(mount);
    const view = viewOf(mount, { members: [], newestEpoch: 0 });
    if (found !== undefined) demand(await this.#disk(mount).adopt(view, signal));
    if (found?.state !== 'mounted') throw new HoldfastError('VOLUME_MOUNT_BROKEN');
    this.#listen(found, mount);
    return { isStopped: found.isBlocked };
  }

  async stop(mount: Mount, { members, dead }: Generation, signal: AbortSignal): Promise<void> {
    const { kernel, clock } = this.#parts;
    const connections = kernel.lockConnections;
    await clock.after(CALL_MS, signal);
    if (this.#found(mount)?.state === 'gone') return;
    this.#found(mount)?.stop();
    for (const { node } of dead) {
      for (const other of kernel.volumes.values())
        if (other.locks.members.includes(node)) other.stop();
      connections.delete(node);
    }
    for (const { node } of members) connections.set(node, connections.get(node) ?? Symbol(node));
  }

  async fence(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void> {
    demand(await this.#disk(mount).fence(viewOf(mount, generation), signal));
  }

  async start(mount: Mount, { members, number }: Generation, signal: AbortSignal): Promise<void> {
    const nodes = members.map(({ node }) => node);
    await this.#parts.clock.after(CALL_MS, signal);
    this.#found(mount)?.start(nodes, number);
  }

  async unblock(mount: Mount): Promise<void> {
    this.#found(mount)?.skipReplays();
  }

  async defend(mount: Mount, generation: Generation, signal: AbortSignal) {
    const outcome = await this.#disk(mount).defend(viewOf(mount, generation), signal);
    demand(outcome);
    const { code, detail } = outcome;
    return code === null ? this.#busy(mount) : { code, detail };
  }

  async register(mount: Mount, { serveUntilMs }: LeaseEnd): Promise<void> {
    const { kernel, clock, guardian } = this.#parts;
    const { volume } = mount.definition;
    this.#serveUntilMs.set(volume, serveUntilMs);
    if (serveUntilMs <= clock.now()) kernel.setSuspended(volume, true);
    await guardian.volumes.set(volume, serveUntilMs);
    if (clock.now() < Math.min(serveUntilMs, this.#serveUntilMs.get(volume) ?? 0))
      kernel.setSuspended(volume, false);
  }

  async unmount(mount: Mount, signal: AbortSignal): Promise<Warning | null> {
    const found = this.#found(mount);
    this.#killUsers(mount);
    this.#outlasted.delete(mount.epoch);
    if (this.#parts.machine.illness.hasStuckUser) {
      await this.#parts.clock.after(BUSY_MS, signal);
      this.#outlasted.add(mount.epoch);
      return BUSY;
    }
    if (found?.state === 'mounted') void found.unmount();
    while (found?.state === 'unmounting') await this.#parts.clock.after(POLL_MS, signal);
    if (found?.state !== 'gone') throw new HoldfastError('VOLUME_MOUNT_BROKEN');
    return null;
  }

  async clear(mount: Mount, known: { isFenced: boolean }, signal: AbortSignal): Promise<void> {
    const { kernel, guardian } = this.#parts;
    const { volume } = mount.definition;
    const found = this.#found(mount);
    this.#serveUntilMs.delete(volume);
    kernel.setSuspended(volume, true);
    this.#killUsers(mount);
    if (found !== undefined && found.state !== 'gone')
      await this.#abandon(found, known.isFenced, signal);
    await guardian.volumes.set(volume, null);
    kernel.volumes.delete(volume);
    await this.#disk(mount).leave();
  }

  close(): void {}

  /** The kernel cannot withdraw a mount or an unmount that is under way. */
  async #abandon(found: SharedMount, isFenced: boolean, signal: AbortSignal): Promise<void> {
    const { kernel, clock } = this.#parts;
    const { members } = found.locks;
    found.tell = () => undefined;
    for (const node of members) kernel.lockConnections.delete(node);
    const isUnderWay = found.state === 'mounting' || found.state === 'unmounting';
    if (isUnderWay && members.length > 0 && !isFenced) {
      await clock.after(ABANDON_MS, signal);
      throw new HoldfastError('VOLUME_NOT_FENCED');
    }
    found.withdraw();
    do await clock.after(ABANDON_MS, signal);
    while (found.disk.inFlight > 0);
  }

  #busy({ epoch }: Mount): Warning | null {
    if (!this.#parts.machine.illness.hasStuckUser) this.#outlasted.delete(epoch);
    return this.#outlasted.has(epoch) ? BUSY : null;
  }

  #killUsers({ definition }: Mount): void {
    const { machine, kernel } = this.#parts;
    kernel.volumes.get(definition.volume)?.locker.kill();
    for (const { name, volume } of machine.cluster.options.groups)
      if (volume === definition.volume) kernel.kill(`${name}/app`);
  }

  #listen(found: SharedMount, { definition, epoch }: Mount): void {
    found.tell = (notice) =>
      this.#parts.clock.run(() => this.#notify(definition.volume, epoch, notice));
  }

  #found({ definition }: Mount): SharedMount | undefined {
    return this.#parts.kernel.volumes.get(definition.volume);
  }

  #disk({ definition: { volume, disk }, node: host }: Mount): SharedDisk {
    const known = this.#disks.get(volume);
    if (known !== undefined) return known;
    const { machine, kernel, clock, random } = this.#parts;
    const { san } = machine.cluster;
    const { lun } = machine.cluster.volume(volume);
    const made = new SharedDisk(disk, {
      initiator: host,
      clock,
      open: async () => new SanDevice({ san, lun, host, kernel: clock, random }),
      proveIdle: async () =>
        kernel.volumes.has(volume)
          ? failure({ code: 'DISK_MOUNTED', device: volume, users: [] })
          : success(new IdleProof([])),
    });
    this.#disks.set(volume, made);
    return made;
  }
}
