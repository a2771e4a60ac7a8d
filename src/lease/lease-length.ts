/**
 * Says whether the grants of a node's lease are ordinary or extended (`owner-extension.ts`).
 *
 * A change applies only to later requests. Until the guardian has acknowledged the grant of such a request, it still
 * enforces a deadline of the earlier length. So the lease counts as extended, or as ordinary, as it did before.
 *
 * Reference: src/lease/README.md, "Restart and disarm".
 */
import { assert } from '../lib/assert.ts';
import type { Millis } from '../lib/ids.ts';

type Length =
  | { readonly kind: 'ordinary' }
  /** No grant ends before `downByMs`. */
  | { readonly kind: 'extended'; readonly downByMs: Millis };

type State =
  | { readonly kind: 'settled'; readonly length: Length }
  /** New grants have `length`, but the guardian has not acknowledged one yet. */
  | { readonly kind: 'changing'; readonly length: Length; readonly wasExtended: boolean };

export class LeaseLength {
  /** The id of the first request after the last change. */
  settlingId = 1;
  private state: State = { kind: 'settled', length: { kind: 'ordinary' } };

  /** The last grant that the guardian has acknowledged was extended. */
  get isExtended(): boolean {
    const { state } = this;
    return state.kind === 'settled' ? state.length.kind === 'extended' : state.wasExtended;
  }

  get isSettled(): boolean {
    return this.state.kind === 'settled';
  }

  /** The hard expiry of a grant. The caller has dropped the requests from before the last change. */
  downByMs(request: { readonly requestId: number; readonly ordinaryMs: Millis }): Millis {
    assert(request.requestId >= this.settlingId, 'a grant for a request from before the change');
    const { length } = this.state;
    if (length.kind === 'ordinary') return request.ordinaryMs;
    return Math.max(request.ordinaryMs, length.downByMs);
  }

  /** → changing. `downByMs` is null for the ordinary length. */
  change(change: { readonly downByMs: Millis | null; readonly nextRequestId: number }): void {
    const length = lengthOf(change.downByMs);
    this.state = { kind: 'changing', length, wasExtended: this.isExtended };
    this.settlingId = change.nextRequestId;
  }

  /** → settled */
  settle(): void {
    if (this.state.kind === 'changing') this.state = { kind: 'settled', length: this.state.length };
  }

  /** The guardian holds a deadline of this length already, so nothing needs to settle that did not before. */
  inherit(downByMs: Millis | null): void {
    const length = lengthOf(downByMs);
    this.state = this.isSettled
      ? { kind: 'settled', length }
      : { kind: 'changing', length, wasExtended: length.kind === 'extended' };
  }
}

function lengthOf(downByMs: Millis | null): Length {
  return downByMs === null ? { kind: 'ordinary' } : { kind: 'extended', downByMs };
}
