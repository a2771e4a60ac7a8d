/**
 * Chooses the leader's next step to bring Raft's configuration in line with the committed roles. It keeps no state,
 * so a lost attempt is planned again.
 *
 * - A new member first becomes a learner. It votes when it has caught up (`catch-up.ts`).
 * - A leaving member goes out of the configuration when it holds no group. Then it is removed.
 * - A leader that must stop voting first hands over, if another voter is eligible to lead.
 * - Founders that vote but are not committed as members yet are left alone.
 *
 * A change without a live majority of the new voters can be neither finished nor undone, so none is begun. Voters
 * change one at a time, so each step can be judged alone.
 *
 * Reference: Raft §6; thesis §4.2 (availability), §3.10 (transfer).
 */

import { heldBy, memberOf, membersInOrder, whyLegKeepsMember } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { volumeHeldBy } from '../../cluster/volume-queries.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { ProblemCode } from '../../lib/problems.ts';
import type { ChangeTarget, Configuration } from '../../raft/types.ts';
import { votersText } from '../../raft/witness/voter.ts';
import type { Proposal } from '../bootstrap.ts';
import { planWitness, votersWithout, type WitnessFacts } from './plan-witness.ts';

export type VotersInput = {
  readonly state: ClusterState;
  readonly self: NodeId;
  /** Raft's configuration in force. */
  readonly configuration: Configuration;
  /** It is committed and not joint: another change may be begun. */
  readonly settled: boolean;
  readonly transferring: boolean;
  readonly witness?: WitnessFacts;
  /** With this node in it, and with a healthy witness. */
  readonly alive: ReadonlySet<NodeId>;
  /** Learners, from `CatchUp`. */
  readonly caughtUp: ReadonlySet<NodeId>;
  /** Voters that could lead at once: heard just now and next to nothing behind. */
  readonly eligibleToLead: ReadonlySet<NodeId>;
  /** Attempts of this leader to hand over that came to nothing. */
  readonly failedTransfers: number;
  readonly inFlight: ReadonlySet<string>;
};

export type VotersStep =
  | { readonly kind: 'nothing' }
  | { readonly kind: 'change'; readonly target: ChangeTarget }
  | { readonly kind: 'transfer'; readonly to: NodeId };

/** Why a member is not yet what it is wanted to be. */
export type MemberWaiting = {
  readonly node: NodeId;
  readonly code: ProblemCode;
  readonly why: string;
};

export type VotersOutput = {
  readonly step: VotersStep;
  /** `remove-member` for each member that is out and holds nothing. */
  readonly proposals: readonly Proposal[];
  readonly waiting: readonly MemberWaiting[];
};

/** After this many attempts a leader that is to go removes itself; it steps down when that is committed. */
const MAX_TRANSFERS = 3;

const NOTHING: VotersStep = { kind: 'nothing' };

/** Called on the leader only, when it has applied an entry of its own term. */
export function planMembership(input: VotersInput): VotersOutput {
  const { settled, transferring } = input;
  const attempts = settled && !transferring ? voterChanges(input) : [];
  const step =
    settled && !transferring
      ? (learnerChange(input) ?? witnessChange(input) ?? chosen(input, attempts))
      : NOTHING;
  return {
    step,
    proposals: settled ? removals(input) : [],
    waiting: [...behind(input), ...holding(input), ...unsafe(attempts)],
  };
}

/** Learners come and go in one step, since they do not count for any majority. */
function learnerChange({ state, configuration }: VotersInput): VotersStep | null {
  const { voters, learners } = configuration;
  const newcomers = membersInOrder(state)
    .filter(({ role }) => role !== 'leaving')
    .map(({ member }) => member.node)
    .filter((node) => !voters.includes(node) && !learners.includes(node));
  const staying = learners.filter((node) => !isToGo(state, node));
  if (newcomers.length === 0 && staying.length === learners.length) return null;
  return { kind: 'change', target: { voters, learners: [...staying, ...newcomers] } };
}

function witnessChange({ state, configuration, witness, alive }: VotersInput): VotersStep | null {
  if (witness === undefined) return null;
  const voters = planWitness(configuration.voters, state.witness ?? null, witness);
  if (voters === null || !isMajority(voters, alive)) return null;
  return { kind: 'change', target: { voters, learners: configuration.learners } };
}

type Attempt = { readonly node: NodeId; readonly target: ChangeTarget; readonly safe: boolean };

/** Every change of one voter that is wanted, promotions first, this node itself last. */
function voterChanges(input: VotersInput): readonly Attempt[] {
  const { state, self, configuration, alive, caughtUp } = input;
  const { voters, learners } = configuration;
  const attempt = (node: NodeId, target: ChangeTarget): Attempt => {
    return { node, target, safe: isMajority(target.voters, alive) };
  };
  const promotions = learners
    .filter((node) => memberOf(state, node)?.role === 'voter')
    .filter((node) => alive.has(node) && caughtUp.has(node))
    .map((node) =>
      attempt(node, {
        voters: [...voters, node],
        learners: learners.filter((learner) => learner !== node),
      }),
    );
  const departures = voters
    .filter((node) => isToGo(state, node) || memberOf(state, node)?.role === 'learner')
    .map((node) =>
      attempt(node, {
        voters: votersWithout(voters, node),
        learners: isToGo(state, node) ? learners : [...learners, node],
      }),
    );
  // Dead voters go first: that makes the others safer. The leader goes last.
  const place = ({ node }: Attempt): number => (node === self ? 2 : alive.has(node) ? 1 : 0);
  return [...promotions, ...departures.toSorted((a, b) => place(a) - place(b))];
}

function chosen(input: VotersInput, attempts: readonly Attempt[]): VotersStep {
  const { self, eligibleToLead, failedTransfers } = input;
  const first = attempts.find(({ safe }) => safe);
  if (first === undefined) return NOTHING;
  const { node, target } = first;
  if (node !== self || failedTransfers >= MAX_TRANSFERS) return { kind: 'change', target };
  const to = target.voters.find((voter) => eligibleToLead.has(voter));
  return to === undefined ? { kind: 'change', target } : { kind: 'transfer', to };
}

/** Leaving, or removed behind our back, and nothing counts on it any more. */
function isToGo(state: ClusterState, node: NodeId): boolean {
  const member = memberOf(state, node);
  if (member === null) return state.usedNames.includes(node);
  return member.role === 'leaving' && holdsNothing(state, node);
}

function holdsNothing(state: ClusterState, node: NodeId): boolean {
  return (
    heldBy(state, node) === null &&
    volumeHeldBy(state, node) === null &&
    whyLegKeepsMember(state, node) === null
  );
}

/** Whether those alive are more than half of the voters. */
export function isMajority(voters: readonly NodeId[], alive: ReadonlySet<NodeId>): boolean {
  return voters.filter((node) => alive.has(node)).length * 2 > voters.length;
}

function removals({ state, configuration, inFlight }: VotersInput): readonly Proposal[] {
  const { voters, learners } = configuration;
  return leavers(state)
    .filter((node) => !voters.includes(node) && !learners.includes(node))
    .filter((node) => holdsNothing(state, node))
    .map((node) => ({ key: `remove:${node}`, command: { kind: 'remove-member', node } as const }))
    .filter(({ key }) => !inFlight.has(key));
}

function leavers(state: ClusterState): readonly NodeId[] {
  return membersInOrder(state)
    .filter(({ role }) => role === 'leaving')
    .map(({ member }) => member.node);
}

function holding({ state }: VotersInput): readonly MemberWaiting[] {
  return leavers(state).flatMap((node): MemberWaiting[] => {
    const held = heldBy(state, node)?.definition.group;
    const volume = volumeHeldBy(state, node)?.definition.volume;
    const leg = whyLegKeepsMember(state, node);
    if (leg !== null) return [{ node, code: 'MIRROR_LAST_LEG', why: leg }];
    if (held === undefined && volume === undefined) return [];
    const what =
      held === undefined ? `has mounted volume ${volume}` : `may still run group ${held}`;
    return [{ node, code: 'MEMBER_IN_USE', why: `${node} ${what}` }];
  });
}

function behind(input: VotersInput): readonly MemberWaiting[] {
  const { state, configuration, alive, caughtUp } = input;
  return configuration.learners
    .filter((node) => memberOf(state, node)?.role === 'voter')
    .filter((node) => !alive.has(node) || !caughtUp.has(node))
    .map((node) => ({
      node,
      code: 'CATCHING_UP',
      why: alive.has(node)
        ? `${node} does not have the whole log yet`
        : `${node} sends no heartbeats`,
    }));
}

function unsafe(attempts: readonly Attempt[]): readonly MemberWaiting[] {
  return attempts
    .filter(({ safe }) => !safe)
    .map(({ node, target }) => ({
      node,
      code: 'WOULD_LOSE_QUORUM',
      why: `no majority of ${votersText(target.voters)} is alive`,
    }));
}
