/**
 * Follows what an operator has changed among the critical resources: an edit, or the restart of one resource.
 *
 * If a resource fails right after such a change, the cause is likely its new definition or its own configuration.
 * Another node would fail too, and a configuration can only be corrected while its file system is mounted. So the run
 * keeps the group, and tries the change again in place. The log rolls a failed edit back (`cluster/rollback.ts`).
 *
 * A run has one change at a time. A further one joins it.
 */
import type { ResourceFailure } from '../cluster/command.ts';
import { assert } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';
import { Retry } from './retry.ts';

/** A change has succeeded when its resources have run for this long. */
export const SETTLE_MS: Millis = 5_000;

type Stage =
  | { readonly kind: 'none' | 'stopping' | 'starting' }
  | { readonly kind: 'settling'; readonly untilMs: Millis };

const NEXT_STAGES: Readonly<Record<Stage['kind'], readonly Stage['kind'][]>> = {
  none: ['stopping'],
  stopping: ['stopping', 'starting', 'none'],
  starting: ['stopping', 'settling'],
  settling: ['stopping', 'starting', 'none'],
};

/** The part of an edit that concerns the run. Both lists have names of critical resources. */
export type CriticalEdit = {
  /** They stop, and do not start by their present definition again. */
  readonly outgoing: readonly string[];
  readonly incoming: readonly string[];
  /** It starts a resource, perhaps only an optional one, by a definition that is not proven. */
  readonly mustSettle: boolean;
  /** It leads to a definition that has served, or that the log has taken for good. */
  readonly isProven: boolean;
};

export class Change {
  private stage: Stage = { kind: 'none' };
  private readonly retry = new Retry();
  private edited: readonly string[] = [];
  private restarted: readonly string[] = [];
  private outgoing: readonly string[] = [];
  private mustSettle = false;
  /** False: it only adds or only removes resources, so the group serves throughout. */
  private interrupts = false;

  get isOpen(): boolean {
    return this.stage.kind !== 'none';
  }

  /** Of the last try. Null: it has not failed, or its resources have started again. */
  get failure(): ResourceFailure | null {
    return this.retry.failure;
  }

  get failuresInARow(): number {
    return this.retry.failuresInARow;
  }

  get isPausing(): boolean {
    return !this.retry.mayTry;
  }

  get nextDeadlineMs(): Millis {
    const settledMs = this.stage.kind === 'settling' ? this.stage.untilMs : Infinity;
    return Math.min(settledMs, this.retry.nextDeadlineMs);
  }

  /** A failure of this resource is a failure of the change, and not of the group. */
  touches(resource: string): boolean {
    return this.edited.includes(resource) || this.restarted.includes(resource);
  }

  /** The group serves while this resource comes or goes. */
  servesWithout(resource: string): boolean {
    return !this.interrupts && this.touches(resource);
  }

  retires(resource: string): boolean {
    return this.outgoing.includes(resource);
  }

  /** It may overtake an earlier edit, or take it back. */
  edit({ outgoing, incoming, mustSettle, isProven }: CriticalEdit): void {
    this.edited = [...new Set([...this.edited, ...outgoing, ...incoming])];
    this.outgoing = outgoing;
    this.mustSettle = mustSettle || (this.mustSettle && !isProven);
    this.interrupts ||= outgoing.length > 0 && incoming.length > 0;
    this.tryAtOnce();
  }

  restart(resources: readonly string[]): void {
    this.restarted = [...new Set([...this.restarted, ...resources])];
    this.interrupts = true;
    this.tryAtOnce();
  }

  /** Goes on with a change that an earlier daemon has begun. */
  inherit(dispensable: readonly string[], changed: readonly string[]): void {
    const added = { outgoing: [], incoming: dispensable, mustSettle: true, isProven: false };
    if (dispensable.length > 0) this.edit(added);
    if (changed.length > 0) this.restart(changed);
  }

  /** The incoming resources have taken the place of the outgoing ones. */
  noteReplaced(): void {
    this.outgoing = [];
  }

  fail(failure: ResourceFailure, now: Millis): void {
    this.retry.fail(failure, now);
    this.enter({ kind: 'stopping' });
  }

  /** `haveStopped`: none of its resources still has to stop. `areUp`: all of them run. */
  advance(now: Millis, { haveStopped, areUp }: Record<'haveStopped' | 'areUp', boolean>): void {
    this.retry.passTime(now);
    if (this.stage.kind === 'stopping' && haveStopped && this.outgoing.length === 0) {
      // A definition that has served gets no allowance. If it fails now, the node is at fault.
      if (!this.mustSettle) this.edited = [];
      if (this.mustSettle || this.restarted.length > 0) this.enter({ kind: 'starting' });
      else this.end();
    }
    const { stage } = this;
    if (stage.kind === 'starting' && areUp) {
      this.retry.succeed();
      this.enter({ kind: 'settling', untilMs: now + SETTLE_MS });
    } else if (stage.kind === 'settling' && !areUp) this.enter({ kind: 'starting' });
    else if (stage.kind === 'settling' && now >= stage.untilMs) this.end();
  }

  private tryAtOnce(): void {
    this.retry.reset();
    this.enter({ kind: 'stopping' });
  }

  private end(): void {
    this.enter({ kind: 'none' });
    this.retry.reset();
    this.edited = [];
    this.restarted = [];
    this.mustSettle = false;
    this.interrupts = false;
  }

  private enter(next: Stage): void {
    const { kind } = this.stage;
    assert(
      NEXT_STAGES[kind].includes(next.kind),
      `a change cannot go from ${kind} to ${next.kind}`,
    );
    this.stage = next;
  }
}
