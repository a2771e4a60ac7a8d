/**
 * How long the kills of a run may take, and what follows when they fail.
 *
 * The kill of an application may be its agent's own stop. So its attempts share the resource's whole stop timeout.
 * What outlives three kills gets the gentlest answer that is safe:
 *
 * - It is left behind if it can do no harm: storage, a route, or an application whose disk the next owner fences.
 * - Another application blocks the group. The owner keeps its lease, so no other node starts the group.
 *   The machine resets only if the owner loses that lease.
 * - An address resets the machine, because it may still answer (P4).
 *
 * Compare Pacemaker's `on-fail=block` and `on-fail=fence`.
 */
import type { Millis } from '../lib/ids.ts';
import { MAX_KILLS } from '../planner/stop-budget.ts';
import type { Slot, Slots } from './run-slots.ts';

/** The pause between two kills of an application that blocks its group. */
export const BLOCKED_RETRY_MS: Millis = 10_000;

/** They are of the class `address`, but answer no client. */
const MUTE: readonly string[] = ['route', 'routing-rule'];

const FATES = {
  left: 'it is left behind, and the next owner fences its disk',
  mute: 'it is left behind',
  blocks: 'the group stays blocked on this node',
  resets: 'the machine is reset',
} as const;

export class Kills {
  /** Another node may start the group, even if this run reports a block. */
  private isLeaseLost = false;
  /** The time for an action that waits for no program. */
  readonly briefMs: Millis;
  private readonly slots: Slots;
  /** By resource: when the attempts have used up its stop timeout. */
  private readonly untilMs = new Map<Slot, Millis>();
  /** Until then, a group that is being killed waits for the applications that a fence makes harmless. */
  private waitsUntilMs: Millis = Infinity;
  private retryMs: Millis = Infinity;

  constructor(slots: Slots, briefMs: Millis) {
    this.slots = slots;
    this.briefMs = briefMs;
  }

  get nextDeadlineMs(): Millis {
    return Math.min(this.waitsUntilMs, this.retryMs);
  }

  /** An application that keeps the group on this node. */
  get blocker(): Slot | undefined {
    return this.givenUp('blocks')[0];
  }

  /** The resources that only a reset makes safe. */
  get dangers(): readonly Slot[] {
    return this.givenUp('resets');
  }

  /** Notes that the lease is lost. Returns an application that only a reset makes safe from now on. */
  loseLease(): Slot | undefined {
    const before = this.dangers;
    this.isLeaseLost = true;
    return this.dangers.find((slot) => !before.includes(slot));
  }

  /** The timeout of the attempt that begins now. */
  begin(slot: Slot, now: Millis): Millis {
    if (slot.class !== 'application') return this.briefMs;
    if (slot.action.facts.failedKills === 0 || slot.action.isGivenUp) {
      this.untilMs.set(slot, now + slot.definition.stopTimeoutMs);
    }
    return Math.max(0, (this.untilMs.get(slot) ?? now) - now) + this.briefMs;
  }

  /** Follows a failed attempt. Returns a line for the log, or null for a repetition while the group is blocked. */
  failed(slot: Slot, now: Millis): string | null {
    const { failedKills } = slot.action.facts;
    if (this.blocker !== undefined) this.retryMs = Math.min(this.retryMs, now + BLOCKED_RETRY_MS);
    if (failedKills > MAX_KILLS) return null;
    const next = slot.action.isGivenUp ? FATES[this.fateOf(slot)] : 'it is tried again';
    return `kill ${failedKills} of ${MAX_KILLS} of ${slot.definition.name} failed, ${next}`;
  }

  /** The whole group is killed from now on. */
  hurry(now: Millis): void {
    this.waitsUntilMs = now + MAX_KILLS * this.briefMs;
  }

  /**
   * Gives up the applications for which the failover need not wait any longer, and returns them. A process may hang
   * on its lost disk. The agent goes on with its kill.
   */
  leaveBehind(now: Millis): readonly Slot[] {
    if (now < this.waitsUntilMs) return [];
    this.waitsUntilMs = Infinity;
    if (this.slots.sparesAFence) return [];
    const slow = this.slots.all.filter(
      (slot) =>
        slot.class === 'application' && slot.action.is('killing') && this.slots.isFenced(slot),
    );
    for (const slot of slow) slot.action.giveUp();
    return slow;
  }

  /** The blockers whose next kill is due. An operator may have removed the cause. */
  retries(now: Millis): readonly Slot[] {
    if (now < this.retryMs) return [];
    this.retryMs = Infinity;
    return this.givenUp('blocks').filter(({ action }) => action.is('failed'));
  }

  private givenUp(fate: keyof typeof FATES): readonly Slot[] {
    return this.slots.all.filter((slot) => slot.action.isGivenUp && this.fateOf(slot) === fate);
  }

  private fateOf(slot: Slot): keyof typeof FATES {
    if (slot.class === 'address') return MUTE.includes(slot.definition.type) ? 'mute' : 'resets';
    if (slot.class !== 'application' || this.slots.isFenced(slot)) return 'left';
    return this.isLeaseLost ? 'resets' : 'blocks';
  }
}
