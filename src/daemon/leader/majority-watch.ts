/**
 * Notes when this node hears a majority of the voters again. After an outage of the whole network, the links return one
 * by one. An owner's silence during that outage says nothing against the owner, so the planner counts it from here.
 */
import type { Millis } from '../../lib/ids.ts';

/** `starting`: this daemon has not heard a majority yet. `kept`: it has never lost it since. */
type Contact =
  | { readonly kind: 'starting' | 'kept' | 'lost' }
  | { readonly kind: 'regained'; readonly atMs: Millis };

export class MajorityWatch {
  private contact: Contact = { kind: 'starting' };

  /** Null: the majority was never lost, or is lost now. */
  get regainedMs(): Millis | null {
    return this.contact.kind === 'regained' ? this.contact.atMs : null;
  }

  /** starting -> kept; kept | regained -> lost; lost -> regained */
  observe(hearsMajority: boolean, now: Millis): void {
    const { kind } = this.contact;
    if (!hearsMajority && kind !== 'starting') this.contact = { kind: 'lost' };
    if (hearsMajority && kind === 'starting') this.contact = { kind: 'kept' };
    if (hearsMajority && kind === 'lost') this.contact = { kind: 'regained', atMs: now };
  }
}
