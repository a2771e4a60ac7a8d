/** The context of one part under test. The test sets what the part reads, and may change it between steps. */
import { type ClusterState, emptyState } from '../../src/cluster/state.ts';
import { deriveTimeouts } from '../../src/cluster/timing.ts';
import type { NodeContext } from '../../src/daemon/context.ts';
import type { Effect } from '../../src/daemon/effects.ts';
import type { OfKind } from '../../src/daemon/events.ts';
import type { DriverMessage } from '../../src/mesh/control.ts';

type Parts = { readonly [Name in keyof NodeContext]?: Partial<NodeContext[Name]> };
type Changeable = {
  readonly raft: { leader: string | null; term: number };
  readonly replica: { state: ClusterState; appliedIndex: number };
};

export const CONFIGURED = { detectionMs: 100, leaseMs: 300 };
export const TIMEOUTS = deriveTimeouts(CONFIGURED);
export const TURN_ENDED = { kind: 'turn-ended', wallMs: 1_000_000 } as const;
export const OPERATOR = { kind: 'operator', requestId: 1 } as const;

/** node1 in incarnation 7, unless `parts` says otherwise. */
export function aNode(parts: Parts = {}): NodeContext & Changeable {
  return {
    incarnation: 7,
    ...parts,
    config: { node: 'node1', clusterId: 'lab', timeouts: TIMEOUTS, members: [], ...parts.config },
    detection: { stallsFor: () => ({}), ...parts.detection },
    leader: { waitTimes: () => [], ...parts.leader },
    pulse: { isCutOff: false, promise: {}, ...parts.pulse },
    raft: { leader: null, term: 1, entriesAfter: () => [], ...parts.raft },
    replica: { state: emptyState, appliedIndex: 0, ...parts.replica },
  } as NodeContext & Changeable;
}

/** Gives the node a new leader in the next term. Returns the event that tells a part so. */
export function elect(
  node: NodeContext & Changeable,
  leader: string,
): OfKind<Effect, 'leadership'> {
  node.raft.leader = leader;
  const term = ++node.raft.term;
  const role = leader === node.config.node ? 'leader' : 'follower';
  return { kind: 'leadership', role, leader, term, horizonMs: role === 'leader' ? 0 : null };
}

export function ofKind<Kind extends Effect['kind']>(effects: readonly Effect[], kind: Kind) {
  return effects.filter((effect): effect is OfKind<Effect, Kind> => effect.kind === kind);
}

export function messages(effects: readonly Effect[]): readonly DriverMessage[] {
  return ofKind(effects, 'send').map(({ message }) => message);
}

/** An applied entry about the group `g`. */
export function applied(changes: Partial<OfKind<Effect, 'applied'>>): OfKind<Effect, 'applied'> {
  const command = { kind: 'clear-location-preference', group: 'g', by: 'test' } as const;
  return {
    kind: 'applied',
    index: 1,
    envelope: { origin: 'node9', incarnation: 1, requestId: 1, command },
    outcome: { ok: true, epoch: null },
    history: [],
    before: emptyState,
    after: emptyState,
    ...changes,
  };
}
