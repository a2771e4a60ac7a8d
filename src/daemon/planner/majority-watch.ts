/**
 * Notes when this node loses a majority of the voters, and regains it. After an outage of the whole network, the links
 * return one by one. An owner's silence in that outage says nothing against it, so the planner waits for it a while.
 */
import type { Millis } from '../../lib/ids.ts';
import type { MajorityOutage } from '../../planner/planner-input.ts';

/** `starting`: this daemon has not heard a majority yet. `kept`: it has never lost it since. */
type Contact =
  | { readonly kind: 'starting' | 'kept' }
  | { readonly kind: 'lost'; readonly lostMs: Millis }
  | { readonly kind: 'regained'; readonly lostMs: Millis; readonly regainedMs: Millis };

export class MajorityWatch {
  private contact: Contact = { kind: 'starting' };

  /** Null: the majority was never lost. */
  get lastOutage(): MajorityOutage | null {
    return 'lostMs' in this.contact ? this.contact : null;
  }

  /** starting -> kept; kept | regained -> lost; lost -> regained */
  observe(hearsMajority: boolean, now: Millis): void {
    const { contact } = this;
    switch (contact.kind) {
      case 'starting':
        if (hearsMajority) this.contact = { kind: 'kept' };
        break;
      case 'kept':
      case 'regained':
        if (!hearsMajority) this.contact = { kind: 'lost', lostMs: now };
        break;
      case 'lost':
        if (hearsMajority)
          this.contact = { kind: 'regained', lostMs: contact.lostMs, regainedMs: now };
    }
  }
}
