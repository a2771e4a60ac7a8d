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
 * An extension (`owner-extension.ts`) is a least end for the grants of later requests.
 *
 * References: src/README.md, "Ownership and lease"; Gray and Cheriton, "Leases" (SOSP 1989).
 */
import type { Epoch, LeaseSubject, Millis } from '../lib/ids.ts';
import { keepNewest } from '../lib/map.ts';

/** The leader names L and W in each grant, because the owner's replica may lack a change of the timeouts. */
export type LeaseTerms = { readonly leaseMs: Millis; readonly teardownMs: Millis };
/** The soft and the hard expiry: silent after `serveUntilMs`, torn down by `downByMs`. */
export type LeaseEnd = { readonly serveUntilMs: Millis; readonly downByMs: Millis };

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
  /** This node may have been paused, so earlier requests no longer count. */
  | { readonly kind: 'void' }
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

type Request = { readonly askedMs: Millis; readonly subjects: readonly LeaseSubject[] };
type Grant = { readonly askedMs: Millis; readonly end: LeaseEnd; readonly epochs: Set<Epoch> };

/** More requests than this are never under way; the oldest is worth least. */
const MAX_REQUESTS = 16;
/** In place of a request's id, for deadlines that the guardian has acknowledged before. */
const REPEATED = 0;

export class NodeLease {
  /** The last grant that the guardian has acknowledged was extended. */
  isExtended = false;
  /** The guardian has acknowledged a grant that follows the last `extend`. */
  isSettled = true;
  /** The id of the first request after the last `extend`. */
  settlingId = 1;
  /** The name of each epoch that runs here. */
  private readonly names = new Map<Epoch, string>();
  /** Sent to the leader, by id. */
  private readonly requests = new Map<number, Request>();
  /** Sent to the guardian, by the id of the request. */
  private readonly renewals = new Map<number, Grant>();
  /** The newest grant that counts. Null: the node has no lease. */
  private held: Grant | null = null;
  private extendedToMs: Millis | null = null;
  private lastRequestId = 0;
  private nextRequestMs: Millis = 0;
  private readonly effects: LeaseEffect[] = [];

  /** Every step looks at the clock first, so an expiry is reported before the event's own effects. */
  step(event: LeaseEvent, now: Millis): readonly LeaseEffect[] {
    if (now >= (this.held?.end.serveUntilMs ?? Infinity)) this.hold(null);
    this.take(event, now);
    return this.effects.splice(0);
  }

  /** When `ask` or `deadline` can change something. */
  get nextDeadlineMs(): Millis {
    if (!this.isWanted) return Infinity;
    return Math.min(this.nextRequestMs, this.held?.end.serveUntilMs ?? Infinity);
  }

  /** When the oldest request was made that counts or may still count. Infinity: there is none. */
  get askedMs(): Millis {
    const all = [this.held ?? [], ...this.renewals.values(), ...this.requests.values()].flat();
    return Math.min(...all.map(({ askedMs }) => askedMs));
  }

  /** An epoch runs on this node. */
  private get isWanted(): boolean {
    return this.names.size > 0;
  }

  /** Whether the epoch may be seen now. Answers by the clock, whether or not `step` was called. */
  covers(epoch: Epoch, now: Millis): boolean {
    return this.remainingMs(now) > 0 && this.held?.epochs.has(epoch) === true;
  }

  /** The time until the soft expiry; 0 without a lease. */
  remainingMs(now: Millis): Millis {
    return Math.max(0, (this.held?.end.serveUntilMs ?? now) - now);
  }

  /** What a request has named. Empty if its answer no longer counts. */
  subjectsOf(requestId: number): readonly LeaseSubject[] {
    return this.requests.get(requestId)?.subjects ?? [];
  }

  private take(event: LeaseEvent, now: Millis): void {
    switch (event.kind) {
      case 'add':
        this.names.set(event.subject[1], event.subject[0]);
        this.nextRequestMs = now;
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
        if (this.isWanted && now >= this.nextRequestMs) this.ask(now, event.againInMs);
        break;
      case 'due':
        this.nextRequestMs = now;
        break;
      case 'granted':
        this.granted(event, event.terms, now);
        break;
      case 'renewed':
        this.renewed(event, now);
        break;
      case 'frozen':
        // Only a grant that the guardian gets later ends the grace there. So only such a grant may thaw the group.
        if (this.renewals.size > 0) this.nextRequestMs = now;
        this.uncover(event.epoch);
        break;
      case 'extend':
        this.extendedToMs = event.downByMs;
        this.isSettled = false;
        this.settlingId = this.lastRequestId + 1;
        this.askAnew(now);
        this.settleIfUnwanted();
        this.changed(this.held?.epochs ?? []);
        break;
      case 'void':
        this.askAnew(now);
        this.held = null;
        this.changed(this.names.keys());
        break;
      case 'deadline':
        break;
    }
  }

  private ask(now: Millis, againInMs: Millis): void {
    // Each renewal rebuilds a flushed packet filter. An extension lasts without grants, so it repeats its deadlines.
    if (this.held !== null && this.isExtended && this.requests.size > 0) {
      const [lastId, last] = [...this.renewals].at(-1) ?? [REPEATED, this.held];
      this.renew(lastId, last);
    }
    const isWell = this.requests.size === 0 && this.held?.epochs.size === this.names.size;
    const requestId = ++this.lastRequestId;
    const subjects = this.named(this.names.keys());
    keepNewest(this.requests.set(requestId, { askedMs: now, subjects }), MAX_REQUESTS);
    this.nextRequestMs = isWell ? Infinity : now + againInMs;
    this.effects.push({ kind: 'request', requestId, subjects });
  }

  private askAnew(now: Millis): void {
    this.requests.clear();
    this.renewals.clear();
    this.nextRequestMs = now;
  }

  private granted({ requestId, refused }: Answer, terms: LeaseTerms, now: Millis): void {
    const request = this.requests.get(requestId);
    if (request === undefined) return;
    const asked = request.subjects.map(([, epoch]) => epoch);
    const downByMs = Math.max(request.askedMs + terms.leaseMs, this.extendedToMs ?? -Infinity);
    const end = { serveUntilMs: downByMs - terms.teardownMs, downByMs };
    const grant = { askedMs: request.askedMs, end, epochs: this.without(asked, refused) };
    if (grant.epochs.size === 0 || end.serveUntilMs <= now) return;
    // Grants count in the order of the requests, because an older one may lack an epoch that this one covers.
    dropThrough(this.requests, requestId);
    keepNewest(this.renewals.set(requestId, grant), MAX_REQUESTS);
    this.renew(requestId, grant);
  }

  private renew(requestId: number, { end, epochs }: Grant): void {
    this.effects.push({ kind: 'renew', requestId, ...end, subjects: this.named(epochs) });
  }

  private renewed({ requestId, refused }: Answer, now: Millis): void {
    const grant = this.renewals.get(requestId);
    dropThrough(this.renewals, requestId);
    if (grant === undefined || grant.end.serveUntilMs <= now) return;
    const epochs = this.without(grant.epochs, refused);
    if (!this.isSettled) this.changed(epochs);
    this.isExtended = this.extendedToMs !== null;
    this.isSettled = true;
    this.hold({ ...grant, epochs });
    this.effects.push({ kind: 'lease-renewed', requestId, end: grant.end });
  }

  /** The earliest of the inherited deadlines holds for all. */
  private inherit(event: Extract<LeaseEvent, { kind: 'inherit' }>): void {
    const { epoch, serveUntilMs, downByMs, isExtended } = event;
    if (this.held === null || serveUntilMs < this.held.end.serveUntilMs) {
      const epochs = this.held?.epochs ?? new Set();
      this.held = { askedMs: -Infinity, end: { serveUntilMs, downByMs }, epochs };
      this.extendedToMs = isExtended ? downByMs : null;
      this.isExtended = isExtended;
    }
    this.held.epochs.add(epoch);
    this.changed([epoch]);
  }

  private hold(grant: Grant | null): void {
    const before = this.held?.epochs;
    this.held = grant;
    const differs = (epoch: Epoch) => !before?.has(epoch) !== !grant?.epochs.has(epoch);
    this.changed([...this.names.keys()].filter(differs));
  }

  private uncover(epoch: Epoch): void {
    for (const grant of [this.held, ...this.renewals.values()]) grant?.epochs.delete(epoch);
  }

  /** A node without an epoch gets no grant, and has no deadline that a grant would have to change. */
  private settleIfUnwanted(): void {
    if (this.isWanted) return;
    this.held = null;
    this.isExtended = this.extendedToMs !== null;
    this.isSettled = true;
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

function dropThrough(byId: Map<number, unknown>, lastId: number): void {
  for (const id of byId.keys()) if (id <= lastId) byId.delete(id);
}
