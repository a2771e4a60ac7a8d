/**
 * The one lease of a node. It says until when clients may see the node's groups, and processes may use its volumes.
 *
 * A request names every epoch that runs on the node. A grant gives one deadline, and *covers* the named epochs that
 * the leader has not refused. An epoch has a lease only while the newest grant covers it.
 *
 * The node counts the lease from the moment of its request, on its own clock. So any delay only shortens it. After
 * a request at t, an epoch may be visible until t + L − W and is down by t + L. A grant counts only when the
 * guardian has acknowledged that deadline, because the guardian enforces it if this process hangs.
 *
 * This file holds the grant that counts, and decides when to ask. `open-renewals.ts` keeps the requests and grants
 * that are under way, and `lease-length.ts` says whether an extension lengthens them.
 *
 * References: src/lease/README.md, "Ownership and lease"; Gray and Cheriton, "Leases" (SOSP 1989).
 */
import { assert, unreachable } from '../lib/assert.ts';
import type { Epoch, LeaseSubject, Millis } from '../lib/ids.ts';
import { LeaseLength } from './lease-length.ts';
import { type Grant, type LeaseEnd, OpenRenewals } from './open-renewals.ts';

export type { LeaseEnd };

/** The leader names L and W in each grant, because the owner's replica may lack a change of the timeouts. */
export type LeaseTerms = { readonly leaseMs: Millis; readonly teardownMs: Millis };

/** The oldest request that counts or may still count. Whatever has happened since then can void the lease. */
export type OldestRequest =
  | { readonly kind: 'none' }
  /** An earlier daemon has made it, so it is older than anything that this daemon has seen. */
  | { readonly kind: 'inherited' }
  | { readonly kind: 'made'; readonly atMs: Millis };

/** `refused`: the names of the subjects that it leaves out. */
type Answer = { readonly requestId: number; readonly refused: readonly string[] };

export type LeaseEvent =
  | { readonly kind: 'add'; readonly subject: LeaseSubject }
  | { readonly kind: 'remove'; readonly epoch: Epoch }
  /** The guardian holds these deadlines for an added epoch, from an earlier daemon. */
  | (LeaseEnd & { readonly kind: 'inherit'; readonly epoch: Epoch; readonly isExtended: boolean })
  /** Makes a request if one is due. While the lease is in trouble, the next one is due after `againInMs`. */
  | { readonly kind: 'ask'; readonly againInMs: Millis }
  /** A request is due: this node's heartbeat leaves, a connection has opened, or the leader has changed. */
  | { readonly kind: 'due' }
  | (Answer & { readonly kind: 'granted'; readonly terms: LeaseTerms })
  /** The guardian's answer to `renew`. */
  | (Answer & { readonly kind: 'renewed' })
  /** The guardian gets the later deadline of a frozen group now. */
  | { readonly kind: 'frozen'; readonly epoch: Epoch }
  /** No grant of a later request ends before `downByMs`. Null: grants have their ordinary length again. */
  | { readonly kind: 'extend'; readonly downByMs: Millis | null }
  /** This node may have been paused, so earlier requests no longer count. `hasLostTime`: its clock has stood still. */
  | { readonly kind: 'void'; readonly hasLostTime?: boolean }
  | { readonly kind: 'deadline' };

type Named = { readonly requestId: number; readonly subjects: readonly LeaseSubject[] };

export type LeaseEffect =
  /** For the leader. */
  | (Named & { readonly kind: 'request' })
  /** For the guardian. */
  | (Named & LeaseEnd & { readonly kind: 'renew' })
  /** A grant counts from now on. */
  | { readonly kind: 'lease-renewed'; readonly requestId: number; readonly end: LeaseEnd }
  /** `covers`, `isExtended` or `isSettled` may have changed for these. */
  | { readonly kind: 'lease-changed'; readonly subjects: readonly LeaseSubject[] };

/** What the guardian has acknowledged. */
type Held =
  | { readonly kind: 'none' }
  | (Grant & { readonly kind: 'granted' })
  /** The deadlines that the guardian holds from an earlier daemon. */
  | (Pick<Grant, 'end' | 'epochs'> & { readonly kind: 'inherited' });

type NextRequest =
  | { readonly kind: 'at'; readonly atMs: Millis }
  /** The lease was well at the last request, so the next one waits for an event such as `due`. */
  | { readonly kind: 'when-due' };

const NO_LEASE: Held = { kind: 'none' };
/** In place of a request's id, for deadlines that the guardian has acknowledged before. */
const REPEATED = 0;

export class NodeLease {
  /** The name of each epoch that runs here. */
  private readonly names = new Map<Epoch, string>();
  private readonly renewals = new OpenRenewals();
  private readonly length = new LeaseLength();
  private held: Held = NO_LEASE;
  /** The last lease that this node has given up before its end. */
  private voided: Held = NO_LEASE;
  private nextRequest: NextRequest = { kind: 'at', atMs: 0 };
  private readonly effects: LeaseEffect[] = [];
  /** `lastValidMs` at the last step. */
  private heldUntilMs: Millis = 0;

  /** Every step looks at the clock first, so an expiry is reported before the event's own effects. */
  step(event: LeaseEvent, now: Millis): readonly LeaseEffect[] {
    this.heldUntilMs = this.lastValidMs(now);
    if (this.held.kind !== 'none' && now >= this.held.end.serveUntilMs) this.hold(NO_LEASE);
    this.take(event, now);
    return this.effects.splice(0);
  }

  /** When `ask` or `deadline` can change something. As for every part of a driver, Infinity asks for no timer. */
  get nextDeadlineMs(): Millis {
    const { held, nextRequest } = this;
    if (!this.isWanted) return Infinity;
    const requestMs = nextRequest.kind === 'at' ? nextRequest.atMs : Infinity;
    return held.kind === 'none' ? requestMs : Math.min(requestMs, held.end.serveUntilMs);
  }

  get oldestRequest(): OldestRequest {
    if (this.held.kind === 'inherited') return { kind: 'inherited' };
    const oldest = this.held.kind === 'granted' ? this.held : this.renewals.oldest;
    return oldest === undefined ? { kind: 'none' } : { kind: 'made', atMs: oldest.askedMs };
  }

  /** The last grant that the guardian has acknowledged was extended. */
  get isExtended(): boolean {
    return this.length.isExtended;
  }

  /** The guardian has acknowledged a grant that follows the last `extend`. */
  get isSettled(): boolean {
    return this.length.isSettled;
  }

  /** The id of the first request after the last `extend`. */
  get settlingId(): number {
    return this.length.settlingId;
  }

  /** An epoch runs on this node. */
  private get isWanted(): boolean {
    return this.names.size > 0;
  }

  /** Whether the epoch may be seen now. Answers by the clock, whether or not `step` was called. */
  covers(epoch: Epoch, now: Millis): boolean {
    return this.remainingMs(now) > 0 && holds(this.held, epoch);
  }

  /** The time until the soft expiry; 0 without a lease. */
  remainingMs(now: Millis): Millis {
    return this.held.kind === 'none' ? 0 : Math.max(0, this.held.end.serveUntilMs - now);
  }

  /**
   * The soft expiry that a voided lease would have had; 0 if none has covered the epoch. The leader still counts that
   * grant, so a successor that waits for the whole lease starts later.
   */
  voidedUntilMs(epoch: Epoch): Millis {
    const { voided } = this;
    return voided.kind !== 'none' && voided.epochs.has(epoch) ? voided.end.serveUntilMs : 0;
  }

  /** Only for the history: the last moment at which this node could serve. 0: it has had no lease. */
  lastValidMs(now: Millis): Millis {
    return this.held.kind === 'none' ? this.heldUntilMs : Math.min(now, this.held.end.serveUntilMs);
  }

  /** What a request has named. Empty if its answer no longer counts. */
  subjectsOf(requestId: number): readonly LeaseSubject[] {
    return this.renewals.requestOf(requestId)?.subjects ?? [];
  }

  private take(event: LeaseEvent, now: Millis): void {
    switch (event.kind) {
      case 'add':
        this.names.set(event.subject[1], event.subject[0]);
        this.askAt(now);
        break;
      case 'remove':
        this.names.delete(event.epoch);
        this.uncover(event.epoch);
        this.settleIfUnwanted();
        break;
      case 'inherit':
        this.inherit(event);
        break;
      case 'ask':
        if (this.isWanted && this.isRequestDue(now)) this.ask(now, event.againInMs);
        break;
      case 'due':
        this.askAt(now);
        break;
      case 'granted':
        this.granted(event, event.terms, now);
        break;
      case 'renewed':
        this.renewed(event, now);
        break;
      case 'frozen':
        // The guardian blocks the addresses now. Only a grant that it gets later opens them, and may thaw the group.
        if (this.renewals.awaitsGuardian) this.askAt(now);
        this.uncover(event.epoch);
        break;
      case 'extend':
        this.length.change({
          downByMs: event.downByMs,
          nextRequestId: this.renewals.nextRequestId,
        });
        this.askAnew(now);
        this.settleIfUnwanted();
        if (this.held.kind !== 'none') this.changed(this.held.epochs);
        break;
      case 'void':
        this.askAnew(now);
        if (event.hasLostTime) this.voided = NO_LEASE;
        else if (this.held.kind !== 'none') this.voided = this.held;
        this.held = NO_LEASE;
        this.changed(this.names.keys());
        break;
      case 'deadline':
        break;
      default:
        unreachable(event);
    }
  }

  private isRequestDue(now: Millis): boolean {
    return this.nextRequest.kind === 'at' && now >= this.nextRequest.atMs;
  }

  private askAt(atMs: Millis): void {
    this.nextRequest = { kind: 'at', atMs };
  }

  /** The answers to all earlier requests no longer count. */
  private askAnew(now: Millis): void {
    this.renewals.dropAll();
    this.askAt(now);
  }

  private ask(now: Millis, againInMs: Millis): void {
    const { held, renewals } = this;
    // Each renewal rebuilds a flushed packet filter. An extension lasts without grants, so it repeats its deadlines.
    if (held.kind !== 'none' && this.isExtended && renewals.awaitsLeader) {
      const { newestGrant } = renewals;
      this.renew(newestGrant?.requestId ?? REPEATED, newestGrant ?? held);
    }
    const coversAll = held.kind !== 'none' && held.epochs.size === this.names.size;
    if (coversAll && !renewals.awaitsLeader) this.nextRequest = { kind: 'when-due' };
    else this.askAt(now + againInMs);
    const subjects = this.named(this.names.keys());
    this.effects.push({ kind: 'request', requestId: renewals.request(subjects, now), subjects });
  }

  /** The leader has answered. The grant goes to the guardian, and does not count yet. */
  private granted({ requestId, refused }: Answer, terms: LeaseTerms, now: Millis): void {
    const request = this.renewals.requestOf(requestId);
    if (request === undefined) return;
    const { askedMs, subjects } = request;
    const downByMs = this.length.downByMs({ requestId, ordinaryMs: askedMs + terms.leaseMs });
    const end = { serveUntilMs: downByMs - terms.teardownMs, downByMs };
    const asked = subjects.map(([, epoch]) => epoch);
    const grant = { requestId, askedMs, end, epochs: this.without(asked, refused) };
    if (grant.epochs.size === 0 || end.serveUntilMs <= now) return;
    this.renewals.grant(grant);
    this.renew(requestId, grant);
  }

  private renew(requestId: number, { end, epochs }: Pick<Grant, 'end' | 'epochs'>): void {
    this.effects.push({ kind: 'renew', requestId, ...end, subjects: this.named(epochs) });
  }

  /** → granted: the guardian has answered. */
  private renewed({ requestId, refused }: Answer, now: Millis): void {
    const grant = this.renewals.acknowledge(requestId);
    if (grant === undefined || grant.end.serveUntilMs <= now) return;
    // Neither depends on the answer: `renewals` has dropped each grant that was overtaken, or is older than `extend`.
    const isNewest = this.held.kind !== 'granted' || requestId > this.held.requestId;
    assert(isNewest, 'an older grant replaces a newer one');
    assert(requestId >= this.settlingId, 'a grant of the earlier length settles the lease');
    const epochs = this.without(grant.epochs, refused);
    if (!this.isSettled) this.changed(epochs);
    this.length.settle();
    this.hold({ ...grant, kind: 'granted', epochs });
    this.effects.push({ kind: 'lease-renewed', requestId, end: grant.end });
  }

  /** → inherited, unless the lease ends earlier already. The earliest deadline holds for all epochs. */
  private inherit(event: Extract<LeaseEvent, { kind: 'inherit' }>): void {
    const { epoch, serveUntilMs, downByMs, isExtended } = event;
    const { held } = this;
    const epochs = held.kind === 'none' ? new Set<Epoch>() : held.epochs;
    epochs.add(epoch);
    if (held.kind === 'none' || serveUntilMs < held.end.serveUntilMs) {
      this.held = { kind: 'inherited', end: { serveUntilMs, downByMs }, epochs };
      this.length.inherit(isExtended ? downByMs : null);
    }
    this.changed([epoch]);
  }

  private hold(held: Held): void {
    const before = this.held;
    this.held = held;
    const differs = (epoch: Epoch) => holds(before, epoch) !== holds(held, epoch);
    this.changed([...this.names.keys()].filter(differs));
  }

  private uncover(epoch: Epoch): void {
    if (this.held.kind !== 'none') this.held.epochs.delete(epoch);
    this.renewals.uncover(epoch);
  }

  /** A node without an epoch gets no grant, and has no deadline that a grant would have to change. */
  private settleIfUnwanted(): void {
    if (this.isWanted) return;
    this.held = NO_LEASE;
    this.length.settle();
  }

  private changed(epochs: Iterable<Epoch>): void {
    const subjects = this.named(epochs);
    if (subjects.length > 0) this.effects.push({ kind: 'lease-changed', subjects });
  }

  private without(epochs: Iterable<Epoch>, refused: readonly string[]): Set<Epoch> {
    const names = new Set(refused);
    const kept = this.named(epochs).filter(([name]) => !names.has(name));
    return new Set(kept.map(([, epoch]) => epoch));
  }

  /** Leaves out the epochs that no longer run here. */
  private named(epochs: Iterable<Epoch>): readonly LeaseSubject[] {
    const subjects: LeaseSubject[] = [];
    for (const epoch of epochs) {
      const name = this.names.get(epoch);
      if (name !== undefined) subjects.push([name, epoch]);
    }
    return subjects;
  }
}

function holds(held: Held, epoch: Epoch): boolean {
  return held.kind !== 'none' && held.epochs.has(epoch);
}
