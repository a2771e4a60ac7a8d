/** All that one plan depends on: the committed state, the leader's view, its grants, and the configured timeouts. */

import type {
  GroupDefinition,
  Member,
  ResourceClass,
  ResourceDefinition,
  VolumeDefinition,
} from '../cluster/definition.ts';
import { groupCount, groupOf } from '../cluster/queries.ts';
import type { ClusterState, GroupState } from '../cluster/state.ts';
import type { DerivedTimeouts, Timeouts } from '../cluster/timing.ts';
import { piecesFor } from '../detector/group-status.ts';
import type { View } from '../detector/view.ts';
import type { LeaseLedger } from '../lease/lease-ledger.ts';
import type { GroupId, Millis, NodeId } from '../lib/ids.ts';
import type { GroupAge, GroupAgesAt } from './group-ages.ts';
import type { NodeAgesAt } from './node-ages.ts';

/** The configured timeouts that placement depends on. */
export type PlannerTimeouts = Pick<
  DerivedTimeouts,
  'heartbeatMs' | 'silenceMs' | 'preflightIntervalMs'
> & {
  /** A long lease gives kills more time. Missing: a short one. */
  readonly leaseMs?: Millis;
};

/** A time in which this node heard no majority of the voters. Without `regainedMs`, it lasts. */
export type MajorityOutage = { readonly lostMs: Millis; readonly regainedMs?: Millis };

export type PlannerInput = {
  readonly state: ClusterState;
  /** The plan looks only at these groups, and the view may leave the others out (`focus.ts`). Missing: all. */
  readonly focus?: readonly GroupId[] | undefined;
  readonly self: NodeId;
  readonly incarnation: number;
  readonly now: Millis;
  /** With this node in it (`withSelf`): a leader must not forget itself when it places a group. */
  readonly view: View;
  readonly ledger: Pick<LeaseLedger, 'remainderMs' | 'shortWaitOfMs'>;
  readonly classOf: (resource: ResourceDefinition) => ResourceClass;
  /** Whether the node's kernel answers the pulse now. Only the timeline uses it. Missing: none does. */
  readonly answersPings?: (node: NodeId) => boolean;
  readonly leaderSinceMs: Millis;
  /** Until an entry of this term is applied, the state may lack what earlier leaders committed. */
  readonly appliedOwnTerm: boolean;
  readonly clusterId: string;
  readonly bootstrapMembers: readonly Member[];
  readonly bootstrapTimeouts?: Timeouts;
  readonly bootstrapWitness?: string | undefined;
  readonly bootstrapVolumes?: readonly VolumeDefinition[] | undefined;
  readonly bootstrapGroups: readonly GroupDefinition[];
  /** Keys of proposals that are neither applied nor refused yet. */
  readonly inFlight: ReadonlySet<string>;
  readonly timeouts: PlannerTimeouts;
  /** How long the election took that made this node leader; null: unknown. */
  readonly electionMs: Millis | null;
  /** The last one. Null or missing: there was none. */
  readonly majorityOutage?: MajorityOutage | null;
  /** From `GroupAges`. */
  readonly ages: GroupAgesAt;
  /** From `NodeAges`; missing: nothing was lost. */
  readonly nodeAges?: NodeAgesAt;
  /** Wall clock, milliseconds since 1970, for what operators say in times of the day; null: unknown. */
  readonly wallMs?: Millis | null;
};

export function groupsInFocus({
  state,
  focus,
}: Pick<PlannerInput, 'state' | 'focus'>): readonly GroupState[] {
  return focus?.flatMap((name) => groupOf(state, name) ?? []) ?? Object.values(state.groups);
}

/** After this long, a leader stops waiting for nodes that it has never heard. */
export function unheardGraceMs({ silenceMs }: PlannerTimeouts): Millis {
  return Math.min(10 * silenceMs, Math.max(10_000, silenceMs));
}

/** A node checks its eligibility each interval, and one check may take five of them. */
const PREFLIGHT_INTERVALS = 6;

export function maxPreflightAgeMs({ timeouts }: { readonly timeouts: PlannerTimeouts }): Millis {
  return PREFLIGHT_INTERVALS * timeouts.preflightIntervalMs + timeouts.silenceMs;
}

/** How long a live node may take to report a change in its heartbeats. It first ends the round that it has begun. */
export function toAppearMs({ timeouts, state }: PlannerInput): Millis {
  const beats = 2 * piecesFor(groupCount(state)) - 1;
  return 2 * timeouts.silenceMs + beats * timeouts.heartbeatMs;
}

const UNOBSERVED = {
  idleSinceMs: null,
  lostSinceMs: null,
  wantedSinceMs: null,
  failuresSinceMs: [],
  wellEpoch: 0,
  awayIn: {},
} as const;

/** A group that was not observed yet has changed just now. */
export function ageOf({ ages, now }: PlannerInput, group: GroupId): GroupAge {
  return ages.get(group) ?? { changedMs: now, ...UNOBSERVED };
}
