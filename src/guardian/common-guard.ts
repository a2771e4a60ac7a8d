/**
 * The groups that have one common lease, and so one deadline. A renewal moves that deadline, and touches no group.
 * The guardian takes a group back before it does anything else with it.
 */
import type { GroupId, Millis } from '../lib/ids.ts';
import type { PacketFilter } from '../system/network/packet-filter.ts';
import type { ArmedGroup } from './messages.ts';

type Deadlines = Pick<ArmedGroup, 'serveUntilMs' | 'downByMs'>;

export class CommonGuard {
  /** No group must be down before this time. */
  downByMs: Millis = Infinity;
  readonly #arms = new Map<GroupId, ArmedGroup>();
  readonly #addresses = new Set<string>();
  /** The addresses that have come or gone since the last renewal. */
  readonly #changed = new Set<string>();
  /** The groups that have joined since the last renewal. They still have their own deadlines. */
  readonly #newcomers = new Set<GroupId>();
  #renewed: Deadlines | null = null;

  /** Each group, with the deadlines that hold now. */
  get groups(): readonly ArmedGroup[] {
    return Array.from(this.#arms.values(), (arm) => this.#current(arm));
  }

  has(group: GroupId): boolean {
    return this.#arms.has(group);
  }

  add(arm: ArmedGroup): void {
    this.#arms.set(arm.group, arm);
    this.#newcomers.add(arm.group);
    this.downByMs = Math.min(this.downByMs, arm.downByMs);
    for (const address of arm.addresses) {
      this.#addresses.add(address);
      this.#changed.add(address);
    }
  }

  /** Returns the group with the deadlines that hold now, or null if it is not here. */
  remove(group: GroupId): ArmedGroup | null {
    const arm = this.#arms.get(group);
    if (arm === undefined) return null;
    this.#arms.delete(group);
    for (const address of arm.addresses) {
      this.#addresses.delete(address);
      this.#changed.add(address);
    }
    return this.#current(arm);
  }

  /**
   * Opens the packet filter, and then moves the deadlines. The caller adds and removes no group meanwhile.
   * @throws HoldfastError PACKET_FILTER_FAILED
   */
  async renew(
    filter: Pick<PacketFilter, 'openCommon'>,
    { serveUntilMs, downByMs }: Deadlines,
  ): Promise<void> {
    await filter.openCommon(this.#addresses, serveUntilMs, [...this.#changed]);
    this.#renewed = { serveUntilMs, downByMs };
    this.downByMs = downByMs;
    this.#changed.clear();
    this.#newcomers.clear();
  }

  #current(arm: ArmedGroup): ArmedGroup {
    return this.#newcomers.has(arm.group) ? arm : { ...arm, ...this.#renewed };
  }
}
