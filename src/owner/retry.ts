/** When something that has failed in place gets its next try. Compare the kubelet's CrashLoopBackOff. */
import type { ResourceFailure } from '../cluster/command.ts';
import type { Millis } from '../lib/ids.ts';

export const FIRST_PAUSE_MS: Millis = 1_000;
export const LONGEST_PAUSE_MS: Millis = 60_000;

/** `due`: the next try may begin, or has begun and has not succeeded yet. */
type State =
  | { readonly kind: 'none' }
  | { readonly kind: 'pausing'; readonly failure: ResourceFailure; readonly untilMs: Millis }
  | { readonly kind: 'due' | 'awaits-operator'; readonly failure: ResourceFailure };

export class Retry {
  private state: State = { kind: 'none' };
  private series = 0;

  /** Null: the last try has succeeded, or an operator has acted since. */
  get failure(): ResourceFailure | null {
    return this.state.kind === 'none' ? null : this.state.failure;
  }

  get failuresInARow(): number {
    return this.series;
  }

  get mayTry(): boolean {
    return this.state.kind === 'none' || this.state.kind === 'due';
  }

  get nextDeadlineMs(): Millis {
    return this.state.kind === 'pausing' ? this.state.untilMs : Infinity;
  }

  /** none | due -> pausing, for twice as long as the last time. A further failure is a consequence of the first. */
  fail(failure: ResourceFailure, now: Millis): void {
    if (!this.mayTry) return;
    const pauseMs = Math.min(FIRST_PAUSE_MS * 2 ** this.series, LONGEST_PAUSE_MS);
    this.state = { kind: 'pausing', failure, untilMs: now + pauseMs };
    this.series += 1;
  }

  /** any state -> awaits-operator */
  awaitOperator(failure: ResourceFailure): void {
    this.state = { kind: 'awaits-operator', failure };
  }

  /** pausing -> due, when the pause is over. */
  passTime(now: Millis): void {
    const { state } = this;
    if (state.kind === 'pausing' && now >= state.untilMs)
      this.state = { kind: 'due', failure: state.failure };
  }

  /** due -> none. The series goes on, because the success may not last. */
  succeed(): void {
    if (this.state.kind === 'due') this.state = { kind: 'none' };
  }

  /** any state -> none, and the next pause is the first one again. */
  reset(): void {
    this.state = { kind: 'none' };
    this.series = 0;
  }
}
