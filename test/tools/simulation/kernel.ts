/**
 * What the kernel of one machine holds beside its daemon: mounts, applications in cgroups,
 * addresses, and the packet filter whose entries run out by themselves. It is what clients and disks
 * meet; daemons and guardians come and go above it.
 */

import type { Guardian } from '../../../src/lease/guardian/guardian.ts';
import type { VolumeGuard } from '../../../src/lease/guardian/volume-guard.ts';
import type { Epoch, Millis } from '../../../src/lib/ids.ts';
import { LockKernel } from '../../volume/lock-kernel.ts';
import type { FreezableClock } from './freezable-clock.ts';
import type { HostClock } from './host-clock.ts';
import type { Ledger } from './ledger.ts';
import type { GroupMount } from './mount.ts';
import type { SharedMount } from './volume/shared-mount.ts';

export type KernelOptions = {
  readonly host: string;
  readonly clock: HostClock;
  /** Stands still with the machine and ends with its power. */
  readonly frozen: FreezableClock;
};

export class Kernel {
  readonly clock: FreezableClock;
  readonly #options: KernelOptions;
  /** By group, the newest one. */
  readonly mounts = new Map<string, GroupMount>();
  /** By group: taken off the tree, and not gone before the last page is written. */
  readonly #lingering = new Map<string, readonly GroupMount[]>();
  /** By group/resource. */
  readonly applications = new Map<string, Ledger>();
  /** By group/resource: the command of its last start. */
  readonly commands = new Map<string, string>();
  /** Those that are up, by the epoch that made them. */
  readonly addresses = new Map<string, Epoch>();
  /** Each is called when the clients' link loses its carrier, as netlink tells it. */
  readonly linkWatchers = new Set<() => void>();
  /** The guardian that waits for the next daemon. */
  staying: Guardian | null = null;
  /** The guardian that was started last. */
  newestGuardian: Guardian | null = null;
  /** One guardian hands it to the next. A killed guardian leaves it empty. */
  volumeGuard: VolumeGuard | null = null;
  readonly volumes = new Map<string, SharedMount>();
  /** By node. All volumes share them. */
  readonly lockConnections = new Map<string, symbol>();
  readonly fileLocks = new LockKernel();
  lastPid = 0;
  readonly #unguarded = new Set<string>();
  /** These pass while the gate is open. */
  #open = new Set<string>();
  #gateUntilMs: Millis = 0;

  constructor(options: KernelOptions) {
    this.#options = options;
    this.clock = options.frozen;
  }

  later(delayMs: Millis, action: () => void): void {
    this.#options.clock.schedule(delayMs, () => this.clock.run(action));
  }

  /** As `PacketFilter.open`. `untilMs` is on the machine's clock. */
  open(addresses: readonly string[], untilMs: Millis): void {
    if (addresses.length === 0) return;
    for (const address of addresses) this.#unguarded.delete(address);
    this.#open = new Set(addresses);
    this.#gateUntilMs = untilMs;
  }

  block(address: string): void {
    this.#unguarded.delete(address);
    this.#open.delete(address);
  }

  /** No rule silences the address any more. */
  forget(address: string): void {
    this.#unguarded.add(address);
  }

  /** `nft flush ruleset`. An address is guarded again when the guardian next opens or blocks it. */
  flushFilter(): void {
    for (const address of this.addresses.keys()) this.forget(address);
  }

  isGuarded(address: string): boolean {
    return !this.#unguarded.has(address);
  }

  /** Clients get an answer from here: it is up, let through, and somebody is awake to give it. */
  answers(address: string): boolean {
    if (this.clock.frozen || !this.addresses.has(address)) return false;
    const isLive = this.#open.has(address) && this.#options.clock.now() < this.#gateUntilMs;
    return isLive || !this.isGuarded(address);
  }

  mount(group: string, mount: GroupMount): void {
    const before = this.mounts.get(group);
    this.#lingering.set(group, before === undefined ? [] : [...this.unwritten(group), before]);
    this.mounts.set(group, mount);
  }

  /** Mounts that still keep the disk busy, whether or not anybody sees them. */
  unwritten(group: string): readonly GroupMount[] {
    const newest = this.mounts.get(group);
    const all = [...(this.#lingering.get(group) ?? []), ...(newest === undefined ? [] : [newest])];
    return all.filter(({ isGone }) => !isGone);
  }

  /** Something of the group can be seen here: a node that holds something takes nothing. */
  holds(group: string, except: readonly string[] = []): boolean {
    if (this.mounts.get(group)?.isInTree === true) return true;
    for (const [key, application] of this.applications) {
      const counts = key.startsWith(`${group}/`) && !except.includes(key.slice(group.length + 1));
      if (counts && application.isAlive) return true;
    }
    return false;
  }

  /** By group/resource: the living applications with their commands, and the addresses that are up. */
  running(): ReadonlyMap<string, string> {
    const alive = [...this.applications].flatMap(([key, { isAlive }]) => (isAlive ? key : []));
    const keys = [...alive, ...this.addresses.keys()];
    return new Map(keys.map((key) => [key, this.commands.get(key) ?? '']));
  }

  kill(application: string): void {
    this.applications.get(application)?.kill();
  }

  /** Taken off the tree; it is gone when its last command has come back. */
  detach(group: string): Promise<void> {
    const mount = this.mounts.get(group);
    if (mount === undefined || mount.isGone) return Promise.resolve();
    return new Promise((resolve) => mount.detach(resolve));
  }

  setSuspended(volume: string, isSuspended: boolean): void {
    const mount = this.volumes.get(volume);
    if (mount !== undefined) mount.isSuspended = isSuspended;
  }

  /** Everything that a daemon made. The lock manager stops, because no process holds its monitor open. */
  takeDown(): void {
    for (const mount of this.volumes.values()) {
      mount.isSuspended = true;
      mount.stop();
    }
    for (const application of this.applications.values()) application.kill();
    for (const address of this.addresses.keys()) this.block(address);
    this.addresses.clear();
    for (const group of this.mounts.keys()) void this.detach(group);
  }
}
