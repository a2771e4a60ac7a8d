/**
 * What the leader reads of Raft, as the scenario states it: who leads, who votes, whether a change is under way, and
 * how far the others are behind. It changes its configuration only when the scenario says `do it`.
 */
import type { Millis, NodeId } from '../../../../src/lib/ids.ts';
import type { VotersStep } from '../../../../src/planner/voters/plan-membership.ts';
import type { Configuration, RaftStatus } from '../../../../src/raft/types.ts';
import type { Network } from './network.ts';

const LAST_INDEX = 10_000;

/** `asked`: the leader asks for a transfer only once, so each plan shows it until the scenario says `do it`. */
type Transfer = { readonly state: 'asked' | 'accepted'; readonly to: NodeId };

export class ScriptedRaft {
  leader: NodeId = 'n1';
  term = 1;
  configuration: Configuration = { voters: [], outgoing: [], learners: [] };
  /** False: the latest change is not committed. */
  settled = true;
  transfer: Transfer | null = null;
  /** Entries that a node lacks. */
  readonly lacks = new Map<NodeId, number>();
  readonly #network: Network;

  constructor(network: Network) {
    this.#network = network;
  }

  elect(node: NodeId): void {
    this.leader = node;
    this.term += 1;
    this.transfer = null;
  }

  perform(step: VotersStep): void {
    if (step.kind === 'change') this.configuration = { ...step.target, outgoing: [] };
    if (step.kind === 'transfer') this.transfer = { state: 'accepted', to: step.to };
  }

  /** As the leader sees it. */
  status(now: Millis): RaftStatus {
    const { leader, term, configuration } = this;
    const { machines, wire } = this.#network;
    const others = [...configuration.voters, ...configuration.learners].filter(
      (node) => node !== leader,
    );
    const answers = (node: NodeId): boolean =>
      machines.get(node)?.power === 'up' &&
      wire.reaches(leader, node) &&
      wire.reaches(node, leader);
    return {
      role: 'leader',
      term,
      leader,
      votedFor: leader,
      commitIndex: LAST_INDEX,
      appliedIndex: LAST_INDEX,
      lastIndex: LAST_INDEX,
      lastTerm: term,
      firstIndex: 1,
      configuration,
      configurationIndex: this.settled ? 1 : LAST_INDEX + 1,
      diskStalled: false,
      followers: others.map((node) => ({
        node,
        state: 'replicate',
        matchIndex: LAST_INDEX - (this.lacks.get(node) ?? 0),
        contactMs: answers(node) ? now : 0,
      })),
      transferringTo: this.transfer?.to ?? null,
    };
  }
}
