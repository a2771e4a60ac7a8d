/**
 * The membership as this node knows it now: its peers, its rank among the voters, and whether it was
 * removed. `admission.ts` has the rule for the list.
 */
import type { Member } from '../../cluster/definition.ts';
import { memberOf } from '../../cluster/queries.ts';
import type { ClusterState } from '../../cluster/state.ts';
import { isEqual } from '../../lib/equal.ts';
import type { NodeId } from '../../lib/ids.ts';
import type { Guests } from '../../mesh/mesh.ts';
import { isMember, membersOf, votersOf } from '../../raft/configuration.ts';
import type { Configuration } from '../../raft/types.ts';
import { type Context, Part } from '../context.ts';
import { type Effect, log } from '../effects.ts';
import type { NodeEvent, OfKind } from '../events.ts';
import { admitted, isNewcomer } from './admission.ts';

type Node = Context<'config' | 'replica' | 'raft'>;

const OWN_FAULTS = ['PORT_IN_USE', 'ADDRESS_NOT_LOCAL', 'LISTEN_FAILED'];

export class Members extends Part<keyof Node> {
  all: readonly Member[] = [];
  peers: readonly NodeId[] = [];
  /** What the replica says about this node's name is about an earlier machine, if about any. */
  isNewcomer = false;
  /** The members that the log on the disk admits, committed or not. */
  private readonly logged: readonly Member[];
  /** The inputs from which `all` was computed. */
  private seenState: Pick<ClusterState, 'members' | 'invitations'> | null = null;
  private seenConfiguration: Configuration | null = null;
  /** A peer has refused this node as removed, and no leader has contacted it since. */
  private isRefused = false;

  constructor(node: Node, logged: readonly Member[]) {
    super(node);
    this.logged = logged;
  }

  step(event: OfKind<NodeEvent, 'start' | 'turn-ended' | 'refusal'>): readonly Effect[] {
    const isRefusedNow = event.kind === 'refusal' && event.code === 'REMOVED';
    this.isRefused = (this.isRefused || isRefusedNow) && this.node.raft.leader === null;
    if (event.kind !== 'refusal') return this.refresh();
    const text = OWN_FAULTS.includes(event.code)
      ? 'this node cannot listen'
      : 'this node refused a peer';
    return [log('warn', text, { code: event.code, detail: event.detail })];
  }

  /** This node has seen its own removal committed, or a peer has reported it. */
  get isRemoved(): boolean {
    if (this.isRefused) return true;
    if (this.isNewcomer) return false;
    const { config, raft, replica } = this.node;
    const { configuration, configurationIndex, commitIndex } = raft.membership();
    if (isMember(configuration, config.node) || membersOf(configuration).length === 0) return false;
    const member = memberOf(replica.state, config.node);
    const hasLeft =
      member === null ? replica.state.usedNames.includes(config.node) : member.role === 'leaving';
    return hasLeft && configurationIndex <= commitIndex;
  }

  rank(): number {
    const names = votersOf(this.node.raft.membership().configuration);
    const voters = this.all.filter(({ node }) => names.includes(node));
    return rankOf(this.node.config.node, voters);
  }

  private refresh(): readonly Effect[] {
    const { config, raft, replica } = this.node;
    const { state } = replica;
    const { members, invitations } = state;
    const { configuration } = raft.membership();
    // By value, because an event in a replay carries a copy of the original object.
    const isReconfigured = !isEqual(this.seenConfiguration, configuration);
    const isSame =
      this.seenState?.members === members && this.seenState.invitations === invitations;
    this.seenConfiguration = configuration;
    if (isSame && !isReconfigured) return [];
    this.seenState = { members, invitations };
    const { node: self, members: bootstrap } = config;
    this.isNewcomer = isNewcomer(config, state, this.logged);
    this.all = admitted({
      self,
      state,
      configuration,
      bootstrap,
      logged: this.logged,
      isNewcomer: this.isNewcomer,
    });
    this.peers = this.all.map(({ node }) => node).filter((node) => node !== self);
    const admit = { kind: 'admit', members: this.all, guests: guestsOf(state) } as const;
    return isReconfigured ? [admit, { kind: 'configuration', configuration }] : [admit];
  }
}

/** The place of `self` among the voters, in the order of their numbers. 0 if it does not vote. */
export function rankOf(self: NodeId, voters: readonly Member[]): number {
  const own = voters.find(({ node }) => node === self)?.number ?? 0;
  return voters.filter(({ number }) => number < own).length;
}

/** The keys that get an answer from the mesh, although they belong to no member. */
export function guestsOf({ invitations, removed }: ClusterState): Guests {
  return {
    invited: invitations.map(({ peerId }) => peerId),
    removed: removed.map(({ peerId }) => peerId),
  };
}
