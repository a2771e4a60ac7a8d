/**
 * The groups that have one common lease, and so one deadline. A renewal moves that deadline, and touches no group.
 * The guardian takes the groups back before it does anything else with one of them.
 */
import type { GroupId, Millis } from '../lib/ids.ts';
import type { ArmedGroup } from './messages.ts';

type Deadlines = Pick<ArmedGroup, 'serveUntilMs' | 'downByMs'>;

export class CommonGuard {
  readonly addresses: readonly string[];
  readonly #arms: ReadonlyMap<GroupId, ArmedGroup>;
  readonly #earliestMs: Millis;
  /** Null until the packet filter has accepted the first renewal. */
  #renewed: Deadlines | null = null;

  constructor(arms: readonly ArmedGroup[]) {
    this.addresses = arms.flatMap((arm) => arm.addresses);
    this.#arms = new Map(arms.map((arm) => [arm.group, arm]));
    this.#earliestMs = Math.min(...arms.map((arm) => arm.downByMs));
  }

  /** No group must be down before this time. */
  get downByMs(): Millis {
    return this.#renewed?.downByMs ?? this.#earliestMs;
  }

  /** Each group, with the deadlines that hold now. */
  get groups(): readonly ArmedGroup[] {
    return Array.from(this.#arms.values(), (arm) => ({ ...arm, ...this.#renewed }));
  }

  has(group: GroupId): boolean {
    return this.#arms.has(group);
  }

  renew({ serveUntilMs, downByMs }: Deadlines): void {
    this.#renewed = { serveUntilMs, downByMs };
  }
}
