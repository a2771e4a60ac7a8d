/**
 * The renewals of a node's lease that are under way. Each one waits first for the leader, and then for the guardian:
 *
 *     requested → granted → acknowledged
 *
 * Answers may be late, lost or repeated. But grants must count in the order of their requests, because an older one
 * may lack an epoch that a newer one covers. So a renewal that takes a step drops the older ones that it overtakes.
 *
 * It reads no clock and judges no answer: `node-lease.ts` does.
 */
import { assert } from '../lib/assert.ts';
import type { Epoch, LeaseSubject, Millis } from '../lib/ids.ts';
import { keepNewest } from '../lib/map.ts';

/** The soft and the hard expiry: silent after `serveUntilMs`, torn down by `downByMs`. */
export type LeaseEnd = { readonly serveUntilMs: Millis; readonly downByMs: Millis };

type Asked = { readonly requestId: number; readonly askedMs: Millis };
type Request = Asked & { readonly subjects: readonly LeaseSubject[] };
export type Grant = Asked & { readonly end: LeaseEnd; readonly epochs: Set<Epoch> };

/**
 * Beyond this, the oldest request is dropped, and its grant no longer counts. A lease in trouble asks every 200 ms, and
 * a lone server's grant may wait for two answers of its witness. So this allows for a witness that needs 6 s.
 */
const MAX_REQUESTS = 64;

export class OpenRenewals {
  nextRequestId = 1;
  /** Sent to the leader, by id and oldest first. Each one is newer than all `grants`. */
  private readonly requests = new Map<number, Request>();
  /** Sent to the guardian, by id and oldest first. */
  private readonly grants = new Map<number, Grant>();
  private lastGrantedId = 0;

  get awaitsLeader(): boolean {
    return this.requests.size > 0;
  }

  get awaitsGuardian(): boolean {
    return this.grants.size > 0;
  }

  get oldest(): Asked | undefined {
    return this.grants.values().next().value ?? this.requests.values().next().value;
  }

  get newestGrant(): Grant | undefined {
    return this.grants.get(this.lastGrantedId);
  }

  /** Undefined: the leader's answer to this request no longer counts. */
  requestOf(requestId: number): Request | undefined {
    return this.requests.get(requestId);
  }

  /** → requested. Returns the id of the request. */
  request(subjects: readonly LeaseSubject[], now: Millis): number {
    const requestId = this.nextRequestId++;
    keepNewest(this.requests.set(requestId, { requestId, askedMs: now, subjects }), MAX_REQUESTS);
    return requestId;
  }

  /** requested → granted. The caller has found the request with `requestOf`. */
  grant(grant: Grant): void {
    const { requestId } = grant;
    assert(this.requests.has(requestId), 'a grant without an open request');
    assert(requestId > this.lastGrantedId, 'a grant that a newer one has overtaken');
    this.lastGrantedId = requestId;
    dropThrough(this.requests, requestId);
    keepNewest(this.grants.set(requestId, grant), MAX_REQUESTS);
  }

  /** granted → acknowledged. Undefined: no such grant waits for the guardian. */
  acknowledge(requestId: number): Grant | undefined {
    const grant = this.grants.get(requestId);
    dropThrough(this.grants, requestId);
    return grant;
  }

  /** No grant that the guardian has got so far will cover this epoch. */
  uncover(epoch: Epoch): void {
    for (const { epochs } of this.grants.values()) epochs.delete(epoch);
  }

  dropAll(): void {
    this.requests.clear();
    this.grants.clear();
  }
}

function dropThrough(byId: Map<number, unknown>, lastId: number): void {
  for (const id of byId.keys()) if (id <= lastId) byId.delete(id);
}
