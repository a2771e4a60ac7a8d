/**
 * The port of `volume/port.ts` on Linux. It joins the disk, the mount, the guardian and the
 * lock network of each volume. It decides nothing about membership.
 */
import { isIP } from 'node:net';
import { release } from 'node:os';
import { isDeepStrictEqual } from 'node:util';
import type { LeaseEnd } from '../../lease/node-lease.ts';
import { HoldfastError } from '../../lib/error.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import { abortable } from '../../linux/deadline.ts';
import { suspendMount } from '../../linux/disk/gfs2-suspend.ts';
import { initiatorNames } from '../../linux/disk/initiator-names.ts';
import { enterRealTime } from '../../linux/host/scheduling.ts';
import type { Logger } from '../../linux/logger/logger.ts';
import { type Daemons, daemonsOf } from '../../linux/network/endpoint.ts';
import { hasAddress } from '../../linux/network/network.ts';
import { SingleFlight } from '../../linux/single-flight.ts';
import type { Outcome } from '../../resources/agent.ts';
import { deviceOfDisk } from '../../resources/storage/disk/whereabouts.ts';
import { SharedDisk, type SharedView } from '../../resources/storage/shared-disk.ts';
import type { Generation, Mount, Notice, Notify, Peer, VolumePort, Warning } from '../port.ts';
import { Dlm, socketAddress } from './dlm.ts';
import { Gfs2Mount } from './gfs2-mount.ts';
import { LockEncryption, type LockEncryptionOptions, type LockPeer } from './lock-encryption.ts';
import { requireEncryption } from './lock-keys.ts';
import {
  type Detours,
  detoursTo,
  hostOn,
  type Reaches,
  setDetours,
  stalledHosts,
  waysTo,
} from './lock-network.ts';
import { checkFormat, prepareKernel, realTimeStarvesNetwork } from './preflight.ts';

export type KernelVolumesOptions = LockEncryptionOptions & {
  readonly logger: Pick<Logger, 'warn' | 'info'>;
  readonly notify: Notify;
  /** Resolves when the guardian has the deadline of this lock table. Null ends the guard. */
  readonly guard: (table: string, serveUntilMs: Millis | null) => Promise<void>;
  /** This node's committed addresses. */
  readonly addresses: () => Peer['addresses'];
  /** The committed members. */
  readonly membersOf: (volume: string) => readonly Peer[];
  readonly reaches: Reaches;
  /** Rejects with a HoldfastError. */
  readonly tryEncryption: (peer: NodeId, daemons: Daemons) => Promise<void>;
};

type Membership = {
  readonly filesystem: Gfs2Mount;
  /** Of the latest `register`. Until the first one, the guardian keeps the deadline of the earlier daemon. */
  serveUntilMs: Millis;
  /** No program can reach the mount any more, so it needs no lease. */
  isDetached?: true;
};

const WATCH_EVERY_MS: Millis = 100;
const SOCKETS_EVERY_MS: Millis = 10_000;
const DEGRADED = 190;

export class KernelVolumes implements VolumePort {
  readonly #options: KernelVolumesOptions;
  readonly #locks = new Dlm();
  readonly #encryption: LockEncryption;
  readonly #disks = new Map<string, { readonly definition: object; readonly disk: SharedDisk }>();
  readonly #memberships = new Map<string, Membership>();
  readonly #flights = new SingleFlight<void>();
  /** Null: an earlier daemon may have left some. */
  #detours: Detours | null = null;
  #family = 0;
  #stalled: readonly Buffer[] = [];
  #nextSocketsMs: Millis = 0;

  constructor(options: KernelVolumesOptions) {
    this.#options = options;
    this.#encryption = new LockEncryption(options);
  }

  async check(mount: Mount, signal: AbortSignal) {
    const { volume, disk, interconnect } = mount.definition;
    await this.#flights.ask('modules', prepareKernel);
    const { isThere, gfs2 } = this.#filesystemOf(mount);
    if (isThere) throw new HoldfastError('VOLUME_LEFT_OVER', { volume });
    // The lock manager binds to this address. A join without it would stall the locks of all members.
    const address = hostOn({ addresses: this.#options.addresses() }, interconnect);
    if (isIP(address) !== 0 && !(await hasAddress(address)))
      throw new HoldfastError('ADDRESS_NOT_LOCAL', { interconnect, address });
    if (isIP(address) !== 0 && this.#options.encrypts()) await requireEncryption(address);
    await abortable(this.#tryMembers(mount, this.#options.membersOf(volume)), signal);
    demand(await this.#disk(mount).preflight(mount.uniqueName ?? mount.clusterId, signal));
    const wanted = { table: gfs2.table, journals: this.#options.membersOf(volume).length + 1 };
    const read = async () => await checkFormat(await deviceOfDisk(disk), wanted);
    await abortable(this.#flights.ask(gfs2.table, read), signal);
    return { initiators: initiatorNames() };
  }

  async join(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void> {
    const disk = this.#disk(mount);
    const { filesystem } = this.#membership(mount);
    this.#outrankReaders();
    this.#stalled = [];
    // Again, because another node may have joined since the check.
    await abortable(this.#tryMembers(mount, generation.members), signal);
    demand(await disk.join(viewOf(mount, generation), signal));
    // Again, because a GFS2 that was changed to `lock_nolock` would mount at once.
    // Another node may also have taken the last journal since the check.
    const wanted = { table: filesystem.gfs2.table, journals: generation.members.length };
    await abortable(checkFormat(disk.device, wanted), signal);
    await abortable(this.#follow(mount, generation), signal);
    await filesystem.begin(disk.device, generation, signal);
  }

  async adopt(mount: Mount, signal: AbortSignal) {
    const disk = this.#disk(mount);
    const { filesystem } = this.#membership(mount);
    if (!filesystem.isThere)
      throw new HoldfastError('VOLUME_MOUNT_BROKEN', {
        detail: 'the mount is gone, as after a reboot',
      });
    this.#outrankReaders();
    const members = this.#options.membersOf(mount.definition.volume);
    // With epoch 0 as the newest, the check preempts no key.
    demand(await disk.adopt(viewOf(mount, { members, newestEpoch: 0 }), signal));
    const adopted = filesystem.adopt(disk.device);
    this.#encryption.inherit(mount.definition.volume, this.#lockPeers(mount, members));
    return adopted;
  }

  async stop(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void> {
    // The last look may date from the silence of a node that now joins again.
    this.#stalled = [];
    await abortable(this.#follow(mount, generation), signal);
    await abortable(this.#membership(mount).filesystem.stop(generation), signal);
  }

  async fence(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void> {
    demand(await this.#disk(mount).fence(viewOf(mount, generation), signal));
  }

  start(mount: Mount, generation: Generation, signal: AbortSignal): Promise<void> {
    return abortable(this.#membership(mount).filesystem.start(generation), signal);
  }

  async unblock(mount: Mount, generation: Generation): Promise<void> {
    this.#membership(mount).filesystem.unblock(generation);
  }

  async defend(mount: Mount, generation: Generation, signal: AbortSignal): Promise<Warning | null> {
    const outcome = await this.#disk(mount).defend(viewOf(mount, generation), signal);
    demand(outcome);
    const { code, detail, status } = outcome;
    const degraded = status === DEGRADED && code ? { code, detail } : null;
    if (code === 'FENCED_NODE_CAN_WRITE' || code === 'DISK_SLOW') return degraded;
    const busy = this.#memberships.get(mount.definition.volume)?.filesystem.busyWarning;
    const exposed = this.#encryption.warningOf(mount.definition.volume);
    return this.#blockedLocks(mount, generation) ?? busy ?? degraded ?? exposed;
  }

  async register(mount: Mount, { serveUntilMs }: LeaseEnd): Promise<void> {
    const { clock, guard } = this.#options;
    const membership = this.#membership(mount);
    const { filesystem } = membership;
    if (membership.isDetached) return;
    membership.serveUntilMs = serveUntilMs;
    const guarded = guard(filesystem.gfs2.table, Math.max(0, serveUntilMs));
    await Promise.all([guarded, serveUntilMs <= clock.now() && suspendMount(filesystem.gfs2)]);
    if (clock.now() < Math.min(serveUntilMs, membership.serveUntilMs)) filesystem.resume();
  }

  unmount(mount: Mount, signal: AbortSignal): Promise<Warning | null> {
    const membership = this.#membership(mount);
    const { filesystem } = membership;
    const endGuard = () => {
      membership.isDetached = true;
      return this.#options.guard(filesystem.gfs2.table, null);
    };
    return filesystem.unmount(this.#disk(mount).device, endGuard, signal);
  }

  async clear(
    mount: Mount,
    known: { readonly isFenced: boolean },
    signal: AbortSignal,
  ): Promise<void> {
    const { filesystem } = this.#membership(mount);
    await filesystem.end(known.isFenced, signal);
    await this.#options.guard(filesystem.gfs2.table, null);
    await filesystem.vanish(signal);
    await this.#disk(mount).leave();
    this.#memberships.delete(mount.definition.volume);
    await this.#route();
    await this.#encryption.leave(mount.definition.volume);
  }

  close(): void {
    this.#encryption.close();
    for (const { filesystem } of this.#memberships.values()) filesystem.close();
    this.#memberships.clear();
    for (const { disk } of this.#disks.values()) disk.close();
  }

  /**
   * A join stops the locks of all members until each can reach the new one. So a node that cannot exchange encrypted
   * packets with one of them stays out. A member that is not heard is the leader's business.
   */
  async #tryMembers({ node: self, definition }: Mount, members: readonly Peer[]): Promise<void> {
    const { encrypts, reaches } = this.#options;
    const peers = encrypts() ? members.filter(({ node }) => node !== self) : [];
    await Promise.all(
      peers.map((peer) =>
        this.#tryWays(
          peer,
          waysTo(peer, definition.interconnect).filter((way) => reaches(peer.node, way)),
        ),
      ),
    );
  }

  async #tryWays(peer: Peer, interconnects: readonly string[]): Promise<void> {
    const { addresses, tryEncryption } = this.#options;
    const own = { addresses: addresses() };
    const ways = interconnects.flatMap((name) => daemonsOf({ own, peer }, name) ?? []);
    await Promise.all(ways.map((daemons) => tryEncryption(peer.node, daemons)));
  }

  /** The lock manager cannot reach a member without an address on its interconnect, so that one needs no keys. */
  #lockPeers({ node: self, definition }: Mount, members: readonly Peer[]): readonly LockPeer[] {
    const { interconnect } = definition;
    const own = members.find(({ node }) => node === self);
    return members.flatMap((peer) => {
      const daemons = peer === own ? null : daemonsOf({ own, peer }, interconnect);
      const isTried = (way: string) =>
        way === interconnect || this.#options.reaches(peer.node, way);
      const tryEncryption = () => this.#tryWays(peer, waysTo(peer, interconnect).filter(isTried));
      return daemons ? { node: peer.node, epoch: peer.epoch, daemons, tryEncryption } : [];
    });
  }

  #follow(mount: Mount, { members }: Generation): Promise<void> {
    return this.#encryption.follow(mount.definition.volume, this.#lockPeers(mount, members));
  }

  #membership(mount: Mount): Membership {
    const { volume } = mount.definition;
    const known = this.#memberships.get(volume);
    if (known?.filesystem.mount.epoch === mount.epoch) return known;
    const membership = { filesystem: this.#filesystemOf(mount), serveUntilMs: Infinity };
    this.#memberships.set(volume, membership);
    this.#watch(membership).catch((error: unknown) => membership.filesystem.fail(error));
    return membership;
  }

  #filesystemOf(mount: Mount): Gfs2Mount {
    const notify = (notice: Notice) =>
      this.#options.notify(mount.definition.volume, mount.epoch, notice);
    return new Gfs2Mount({ mount, locks: this.#locks, clock: this.#options.clock, notify });
  }

  #disk({ definition: { volume, disk: definition }, node }: Mount): SharedDisk {
    const known = this.#disks.get(volume);
    if (known !== undefined && isDeepStrictEqual(known.definition, definition)) return known.disk;
    known?.disk.close();
    const { clock, logger } = this.#options;
    const log = (line: string) => logger.info(line, { volume });
    const disk = new SharedDisk(definition, { initiator: node, clock, log });
    this.#disks.set(volume, { definition, disk });
    return disk;
  }

  async #watch(membership: Membership): Promise<void> {
    const { clock } = this.#options;
    const { filesystem } = membership;
    while (this.#memberships.get(filesystem.mount.definition.volume) === membership) {
      filesystem.inspect();
      void this.#route();
      await clock.after(WATCH_EVERY_MS);
    }
  }

  /** As of the last look at the sockets, because a late defence would end the membership. */
  #blockedLocks({ definition }: Mount, { members }: Generation): Warning | null {
    const { clock, reaches } = this.#options;
    if (members.length > 1 && clock.now() >= this.#nextSocketsMs) void this.#lookAtSockets();
    const blocked = members.find(
      (peer) =>
        this.#stalled.some((host) =>
          host.equals(socketAddress(hostOn(peer, definition.interconnect))),
        ) && Object.keys(peer.addresses).some((name) => reaches(peer.node, name)),
    );
    if (blocked === undefined) return null;
    return { code: 'VOLUME_LOCKS_BLOCKED', detail: `its locks do not reach ${blocked.node}` };
  }

  /**
   * After a thaw, the suspension should run before the programs that read from the cache. But programs can keep the
   * daemon busy, for example with `fcntl` locks, and that must not make the node look dead.
   */
  #outrankReaders(): void {
    if (realTimeStarvesNetwork(release())) return;
    const { allowed, reason } = enterRealTime();
    if (!allowed)
      this.#options.logger.warn('a suspension may be late without real-time priority', {
        detail: reason,
      });
  }

  async #lookAtSockets(): Promise<void> {
    const { clock, logger } = this.#options;
    const isFirst = this.#nextSocketsMs === 0;
    this.#nextSocketsMs = clock.now() + SOCKETS_EVERY_MS;
    try {
      this.#stalled = (await stalledHosts()).map(socketAddress);
    } catch (error) {
      this.#stalled = [];
      if (isFirst) logger.warn('the lock traffic cannot be monitored', { detail: String(error) });
    }
  }

  /** Never rejects. Without a detour the locks wait for their interconnect. */
  #route(): Promise<void> {
    const { membersOf, reaches, logger } = this.#options;
    return this.#flights.ask('routes', async () => {
      const detours = {};
      const daemons: Daemons[] = [];
      for (const [volume, { filesystem }] of this.#memberships) {
        const { interconnect } = filesystem.mount.definition;
        const peers = membersOf(volume).filter(({ node }) => node !== filesystem.mount.node);
        for (const peer of peers) this.#family = isIP(hostOn(peer, interconnect));
        daemons.push(
          ...this.#lockPeers(filesystem.mount, membersOf(volume)).map((peer) => peer.daemons),
        );
        Object.assign(detours, detoursTo(peers, interconnect, reaches));
      }
      if (this.#family === 0 || isDeepStrictEqual(detours, this.#detours)) return;
      if (Object.keys(detours).length > 0)
        logger.warn('the lock traffic was rerouted over another interconnect', detours);
      else if (this.#detours !== null)
        logger.info('the lock traffic is back on its own interconnect', {});
      this.#detours = detours;
      await setDetours(this.#family, detours, daemons).catch((error: unknown) =>
        logger.warn('the lock traffic cannot be rerouted', { detail: String(error) }),
      );
    });
  }
}

export function viewOf(
  { clusterId, uniqueName = clusterId, nodeNumber, epoch }: Mount,
  { members, newestEpoch }: Pick<Generation, 'members' | 'newestEpoch'>,
): SharedView {
  return {
    clusterId: uniqueName,
    self: { node: nodeNumber, epoch },
    members: members.map((member) => ({ node: member.number, epoch: member.epoch })),
    lastEpoch: newestEpoch,
  };
}

export function demand({ status, code, detail }: Outcome): void {
  if (status !== 0 && status !== DEGRADED) throw new HoldfastError(code as ProblemCode, { detail });
}
