/**
 * Turns a guardian's proof of a teardown into a `stopped` command. The next owner then need not wait for
 * the old lease.
 *
 * The proof is a secret whose hash the owner has committed, so the sender needs no authentication. The
 * proof arrives many times, and gives one command. Reference: src/lease/README.md, "Ownership and lease".
 */

import { groupOf } from '../../cluster/queries.ts';
import { hashOfSecret } from '../../cluster/teardown-hash.ts';
import type { GuardianEvidence } from '../../lease/guardian/messages.ts';
import type { Millis, NodeId } from '../../lib/ids.ts';
import { type Context, Part } from '../context.ts';
import type { Effect } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';

type EvidenceEvent =
  OfKind<NodeEvent, 'evidence'> | { readonly kind: 'settled'; readonly key: string };

export class TeardownEvidence extends Part<'config' | 'replica'> {
  /** At most one key for each unfinished epoch. */
  private readonly submitted = new Set<string>();

  step(event: EvidenceEvent, now: Millis): readonly Effect[] {
    if (event.kind === 'settled') {
      this.submitted.delete(event.key);
      return [];
    }
    const { group, epoch, secret } = event.evidence;
    const key = `${group}/${epoch}`;
    const node = provenOwner(this.node, event.evidence);
    if (node === null || this.submitted.has(key)) return [];
    this.submitted.add(key);
    const guard = { group, expectedEpoch: epoch, node };
    const command = { kind: 'stopped', ...guard, clean: false, proof: 'guardian', secret } as const;
    const deadlineMs = now + this.node.config.timeouts.leaseMs * 4;
    return [{ kind: 'submit', asker: { kind: 'evidence', key }, command, deadlineMs }];
  }
}

/** The owner of the unfinished epoch that this evidence ends. Null: it proves nothing new. */
export function provenOwner(
  { config, replica }: Context<'config' | 'replica'>,
  { clusterId, group, epoch, secret }: GuardianEvidence,
): NodeId | null {
  const unfinished = groupOf(replica.state, group)?.unfinished.find(
    (ownership) => ownership.epoch === epoch,
  );
  if (clusterId !== config.clusterId || unfinished === undefined) return null;
  return unfinished.secretHash === hashOfSecret(secret) ? unfinished.node : null;
}
