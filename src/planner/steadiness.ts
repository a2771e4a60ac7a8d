/**
 * A failback interrupts a service that works. So the preferred node must first have been alive and eligible for a
 * minute. Otherwise a node that reboots again and again, or whose paths flap, would draw the group back each time.
 */
import { policyOf } from '../cluster/policy.ts';
import type { GroupState } from '../cluster/state.ts';
import { preflightFor, type View } from '../detector/view.ts';
import type { Millis, NodeId } from '../lib/ids.ts';

export const STEADY_MS: Millis = 60_000;

type Trouble = { readonly kind: 'lasts' } | { readonly kind: 'over'; readonly atMs: Millis };

/** The last trouble of each node that this leader has seen in trouble. */
export type Troubles = ReadonlyMap<NodeId, Trouble>;

const LASTS: Trouble = { kind: 'lasts' };

/** Undefined: the group never fails back, so nothing is noted. */
export function troublesAfter(
  before: Troubles | undefined,
  { definition }: GroupState,
  view: View,
  now: Millis,
): Troubles | undefined {
  if (policyOf(definition).failback === 'never') return undefined;
  const troubles = new Map(before);
  for (const seen of Object.values(view.nodes)) {
    const isUnfit = preflightFor(seen, definition.group)?.eligible === false;
    if (seen.state !== 'alive' || isUnfit) troubles.set(seen.node, LASTS);
    else if (troubles.get(seen.node)?.kind === 'lasts')
      troubles.set(seen.node, { kind: 'over', atMs: now });
  }
  return troubles;
}

/** A new leader does not know what happened before its election, so it counts from there. */
export function steadyFromMs(
  troubles: Troubles | undefined,
  node: NodeId,
  { now, leaderSinceMs }: { readonly now: Millis; readonly leaderSinceMs: Millis },
): Millis {
  const trouble = troubles?.get(node);
  if (trouble === undefined) return leaderSinceMs + STEADY_MS;
  return (trouble.kind === 'over' ? trouble.atMs : now) + STEADY_MS;
}
