/**
 * The owner's side of an extension: one long lease, which a commit grants.
 *
 *   none -> asked -> granted -> held -> ending -> ended -> none
 *
 * - The owner counts the extension from the moment at which it asked. Every other node learns of it later.
 * - The owner reports the end only after its guardian has acknowledged an ordinary lease again.
 * - The owner uses only an extension that it has asked for. It ends any other one, such as an earlier daemon's.
 * - A new daemon does so only when its peers hear it. Until then, the leader may still believe that it is dead.
 *
 * Reference: src/lease/README.md, "Restart and disarm".
 */
import type { ClusterState, Extension } from '../cluster/state.ts';
import type { Millis } from '../lib/ids.ts';

/** `key` tells requests apart. An extension for another key ends before the owner asks again. */
type Request = Pick<Extension, 'purpose' | 'forMs'> & { readonly key: number };

type Facts = {
  readonly committed: Extension | null;
  readonly request: Request | null;
  readonly lease: { readonly isExtended: boolean; readonly isSettled: boolean };
  /** This daemon is new, a peer does not hear it yet, and the lease leaves time to wait. */
  readonly isUnheard: boolean;
};

export type ExtensionEffect =
  /** For `NodeLease`. */
  | { readonly kind: 'extend-lease'; readonly downByMs: Millis | null }
  /** These three become commands. */
  | ({ readonly kind: 'extend' } & Omit<Extension, 'isHeld' | 'isSilent'>)
  | { readonly kind: 'extension-held'; readonly id: string }
  | { readonly kind: 'end-extension'; readonly id: string; readonly detail: string };

type Own = { readonly id: string; readonly key: number; readonly downByMs: Millis };

type State =
  | { readonly kind: 'none' }
  | ({ readonly kind: 'asked' | 'granted' | 'held' } & Own)
  | { readonly kind: 'ending' }
  | { readonly kind: 'ended'; readonly id: string };

export class OwnerExtension {
  private readonly incarnation: number;
  private state: State = { kind: 'none' };
  private asked = 0;

  constructor(incarnation: number) {
    this.incarnation = incarnation;
  }

  /** Takes at most one step towards the request. */
  step({ committed, request, lease, isUnheard }: Facts, now: Millis): ExtensionEffect | null {
    const { state } = this;
    switch (state.kind) {
      case 'none':
        if (committed !== null && isUnheard && request?.purpose !== 'restart') return null;
        if (committed !== null || lease.isExtended) return this.giveUp();
        return request === null ? null : this.ask(request, now);
      case 'asked':
        if (request?.key !== state.key || now >= state.downByMs) return this.giveUp();
        if (committed === null) return null;
        if (committed.id !== state.id) return this.giveUp();
        this.state = { ...state, kind: 'granted' };
        return { kind: 'extend-lease', downByMs: state.downByMs };
      case 'granted':
      case 'held':
        if (request?.key !== state.key || committed?.id !== state.id) return this.giveUp();
        if (state.kind === 'held' || !lease.isSettled) return null;
        this.state = { ...state, kind: 'held' };
        return { kind: 'extension-held', id: state.id };
      case 'ending':
        if (!lease.isSettled) return null;
        this.state = committed === null ? { kind: 'none' } : { kind: 'ended', id: committed.id };
        return (
          committed && {
            kind: 'end-extension',
            id: committed.id,
            detail: 'it no longer needs the lease',
          }
        );
      case 'ended':
        if (committed?.id !== state.id) this.state = { kind: 'none' };
        return null;
    }
  }

  /** Any state -> ending. */
  giveUp(): ExtensionEffect {
    this.state = { kind: 'ending' };
    return { kind: 'extend-lease', downByMs: null };
  }

  /** It waits for the guardian. Only then does `isSettled` matter. */
  get isChanging(): boolean {
    return this.state.kind === 'granted' || this.state.kind === 'ending';
  }

  private ask({ purpose, forMs, key }: Request, now: Millis): ExtensionEffect {
    const id = `${this.incarnation}-${++this.asked}`;
    this.state = { kind: 'asked', id, key, downByMs: now + forMs };
    return { kind: 'extend', id, purpose, forMs };
  }
}

type RequestTimeouts = {
  readonly disarmed: ClusterState['disarmed'];
  /** Null: the daemon does not restart. */
  readonly restartWithinMs: Millis | null;
  readonly leaseMs: Millis;
  readonly wallMs: Millis;
};

/** The longer one of a disarm and a restart. A wrong wall clock changes only how much the owner asks for. */
export function requestFor({ disarmed, ...timeouts }: RequestTimeouts): Request | null {
  const leastMs = timeouts.leaseMs + (timeouts.restartWithinMs ?? 0);
  if (disarmed !== undefined) {
    const forMs = Math.min(disarmed.forMs, disarmed.expiresAtMs - timeouts.wallMs);
    if (forMs > leastMs) return { purpose: 'disarm', forMs, key: disarmed.expiresAtMs };
  }
  return timeouts.restartWithinMs === null ? null : { purpose: 'restart', forMs: leastMs, key: 0 };
}
